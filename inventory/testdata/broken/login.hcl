cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

registry "docker.io" {
  mirror   = "https://harbor.example.net/hub"
  fallback = true
}

registry "harbor.example.net" {
  token = "not-shown"
}
