cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

coredns {
  zone "svc.cluster.local" {
    servers = ["10.20.0.53"]
  }
}
