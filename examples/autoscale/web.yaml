# A web server with 2 to 4 pods, by the requests that the BIG-IPs count for its Service.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  # No replicas here: each `kubectl apply` would undo what the autoscaler has set.
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: web
        image: registry.k8s.io/e2e-test-images/agnhost:2.66.1
        args: [netexec, --http-port=8080]
        resources:
          requests: {cpu: 100m, memory: 32Mi}
        readinessProbe:
          httpGet: {path: /healthz, port: 8080}
          periodSeconds: 2
        lifecycle:
          preStop: # a pod that is scaled away serves on until the BIG-IPs know
            sleep: {seconds: 5}
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  type: LoadBalancer
  selector: {app: web}
  ports:
  - port: 80
    targetPort: 8080
    appProtocol: http # the BIG-IPs count its requests
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: web
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 2
  maxReplicas: 4
  metrics:
  - type: Object
    object:
      describedObject: {apiVersion: v1, kind: Service, name: web}
      metric: {name: bigip_requests_per_second} # or bigip_connections_per_second
      target:
        type: AverageValue
        averageValue: "5" # for each pod; low, so that one client can show it
  behavior:
    scaleDown:
      stabilizationWindowSeconds: 30 # short, to show it; leave it out for the default of 5 minutes
