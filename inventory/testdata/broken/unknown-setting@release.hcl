cluster "c" {
  kubernetes = "1.35.4"
}

kube_master "m1" {
  address = "10.90.0.11"
}

apiserver {
  extra_args = { max-request-inflight = 800 }
}
