cluster "c" {}

kube_master "m1" {
  address = "10.90.0.11"
}

apiserver {
  extra_args = { oidc-issuer-url = "https://sso.example.net" }
}
