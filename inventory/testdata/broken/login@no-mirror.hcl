cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

artifacts {
  mirror_token = "not-shown"
}
