cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

kubelet {
  extra_args = { global-housekeeping-interval = "2m" }
}
