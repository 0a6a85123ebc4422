cluster "c" {
  pod_cidr = "10.100.0.0/16"
}

kube_master "m1" {
  address = "10.90.0.11"
}

bigip "f5-a" {
  peer_address = "10.90.0.5"

  services {
    partition = "c"
    user      = "drover"
    password  = file("../full.secret")
    addresses = ["192.0.2.50-192.0.2.59"]
    ca        = file("../bigip.crt")
  }
}

namespace "shop" {
  addresses = ["192.0.2.58-192.0.2.61"]
}
