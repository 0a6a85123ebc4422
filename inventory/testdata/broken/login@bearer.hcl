cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

registry "harbor.example.net" {
  token = "Bearer not-shown"
}
