cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

oidc "corp" {
  issuer    = "http://sso.example.net"
  client_id = "k"
}
