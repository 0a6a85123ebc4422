cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

coredns {
  forwarders = ["10.101.0.10:53"]
}
