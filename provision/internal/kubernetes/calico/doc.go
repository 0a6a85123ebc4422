// Package calico creates the API objects of the pod network: Calico's release manifest with
// drover's patches, and the BGP and IPAM objects that the inventory asks for.
//
// [Patch] changes fields of the manifest by name. It fails if one does not exist: a new release may
// have moved it, and a silent default would be wrong. The other objects are made from Calico's Go
// types and converted to crd.projectcalico.org/v1, which the manifest's CRDs store. (File
// references in comments are to projectcalico/calico v3.30.1.)
//
// The package is pure.
package calico
