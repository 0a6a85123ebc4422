// Package oci assembles container images from files, without a container engine, and stores each image in its
// own OCI layout directory. The same input files produce the same image digest.
package oci
