# Prometheus and prometheus-adapter for TestAutoscaleExample, which fills in the image and the master's address.
apiVersion: v1
kind: ServiceAccount
metadata: {name: monitoring, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: monitoring-delegates}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:auth-delegator"}
subjects: [{kind: ServiceAccount, name: monitoring, namespace: kube-system}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: monitoring-views}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: monitoring, namespace: kube-system}]
---
apiVersion: v1
kind: Pod
metadata: {name: monitoring, namespace: kube-system, labels: {app: monitoring}}
spec:
  serviceAccountName: monitoring
  hostAliases: [{ip: $MASTER, hostnames: [kube-master-1]}]
  containers:
  - name: prometheus
    image: $IMAGE
    command:
    - /monitoring/prometheus
    - --config.file=/monitoring/prometheus.yml
    - --storage.tsdb.path=/data/prometheus
    - --web.listen-address=127.0.0.1:9090
    resources: {requests: {cpu: 100m}}
    volumeMounts:
    - {name: monitoring, mountPath: /monitoring, readOnly: true}
    - {name: data, mountPath: /data}
    # Debian's build needs the C library.
    - {name: lib, mountPath: /lib/x86_64-linux-gnu, readOnly: true}
    - {name: lib, mountPath: /lib64, readOnly: true}
  - name: adapter
    image: $IMAGE
    command:
    - /monitoring/prometheus-adapter
    - --config=/monitoring/adapter.yml
    - --prometheus-url=http://127.0.0.1:9090
    - --metrics-relist-interval=10s
    - --metrics-max-age=1m
    - --cert-dir=/data/adapter
    - --secure-port=6443
    resources: {requests: {cpu: 100m}}
    volumeMounts:
    - {name: monitoring, mountPath: /monitoring, readOnly: true}
    - {name: data, mountPath: /data}
  volumes:
  - {name: monitoring, hostPath: {path: /opt/monitoring}}
  - {name: lib, hostPath: {path: /usr/lib/x86_64-linux-gnu}}
  - {name: data, emptyDir: {}}
---
apiVersion: v1
kind: Service
metadata: {name: monitoring, namespace: kube-system}
spec:
  selector: {app: monitoring}
  ports: [{port: 443, targetPort: 6443}]
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1beta1.custom.metrics.k8s.io}
spec:
  group: custom.metrics.k8s.io
  version: v1beta1
  service: {name: monitoring, namespace: kube-system}
  insecureSkipTLSVerify: true
  groupPriorityMinimum: 100
  versionPriority: 100
