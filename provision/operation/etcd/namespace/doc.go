// Package namespace implements `drover backup restore --namespace`: it makes the objects of a namespace that a backup
// has and the cluster lacks, through the API. It changes no object that exists.
package namespace
