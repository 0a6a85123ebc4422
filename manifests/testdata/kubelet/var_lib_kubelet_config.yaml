# Written by drover from the inventory; changes made here are undone.
apiVersion: kubelet.config.k8s.io/v1beta1
authentication:
  anonymous:
    enabled: false
  webhook:
    enabled: true
  x509:
    clientCAFile: /etc/kubernetes/pki/ca.crt
authorization:
  mode: Webhook
cgroupDriver: systemd
clusterDNS:
- 10.101.0.10
clusterDomain: cluster.local
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
evictionHard:
  imagefs.available: 15%
  imagefs.inodesFree: 5%
  memory.available: 100Mi
  nodefs.available: 10%
  nodefs.inodesFree: 5%
failCgroupV1: true
failSwapOn: false
healthzBindAddress: 127.0.0.1
kind: KubeletConfiguration
maxParallelImagePulls: 5
maxPods: 110
memorySwap:
  swapBehavior: NoSwap
podPidsLimit: 4096
protectKernelDefaults: true
readOnlyPort: 0
registerNode: false
rotateCertificates: true
seccompDefault: true
serializeImagePulls: false
serverTLSBootstrap: true
shutdownGracePeriod: 40s
shutdownGracePeriodCriticalPods: 10s
streamingConnectionIdleTimeout: 4h0m0s
tlsCipherSuites:
- TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
- TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
- TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
- TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
- TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256
- TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256
tlsMinVersion: VersionTLS12
