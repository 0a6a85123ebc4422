cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

bigip "f5-a" {
  peer_address = "10.90.0.5"
  subnets      = ["10.91.0.0/24"]
}
