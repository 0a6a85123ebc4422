cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

calico {
  encapsulation = "vxlan"
  keep_source   = ["10.0.0.0/8"]
}
