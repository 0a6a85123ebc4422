cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

oidc "a" {
  issuer    = "https://sso.example.net"
  client_id = "k"
}

oidc "b" {
  issuer    = "https://sso.example.net"
  client_id = "l"
}
