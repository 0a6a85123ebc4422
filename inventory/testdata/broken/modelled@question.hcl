cluster "c" {
  pod_cidr = "10.100.0.0/16"
}

kube_master "m1" {
  address = "10.90.0.11"
}

bigip "f5-a" {
  peer_address = "10.90.0.5"
  password     = "why-not?"
}
