# A namespace with one of each object that a restore has to treat in a way of its own. IMAGE is replaced.
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: default}, imagePullSecrets: [{name: registry}]}
- {apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {word: from-the-backup}}
- apiVersion: v1
  kind: Secret
  metadata: {name: token, annotations: {kubernetes.io/service-account.name: default}}
  type: kubernetes.io/service-account-token
- {apiVersion: v1, kind: ResourceQuota, metadata: {name: limits}, spec: {hard: {pods: "10", secrets: "10", services: "10"}}}
- {apiVersion: v1, kind: Service, metadata: {name: shop}, spec: {type: LoadBalancer, selector: {app: shop}, ports: [{port: 80, targetPort: 8080}]}}
- {apiVersion: v1, kind: Service, metadata: {name: headless}, spec: {clusterIP: None, selector: {app: shop}}}
- {apiVersion: v1, kind: Service, metadata: {name: port}, spec: {type: NodePort, ports: [{port: 80, nodePort: 30080}]}}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: "team:view"}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
  subjects: [{kind: Group, name: team}]
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: shop}
  spec:
    selector: {matchLabels: {app: shop}}
    template:
      metadata: {labels: {app: shop}}
      spec:
        terminationGracePeriodSeconds: 1
        containers: [{name: c, image: IMAGE, args: [netexec, --http-port=8080], envFrom: [{secretRef: {name: password}}]}]
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: shop}
  spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}, maxReplicas: 2}
- apiVersion: batch/v1
  kind: Job
  metadata: {name: migrated}
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: IMAGE, args: [entrypoint-tester]}]}}}
- apiVersion: batch/v1
  kind: Job
  metadata: {name: waiting}
  spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: c, image: IMAGE}]}}}
- {apiVersion: v1, kind: Pod, metadata: {name: bare}, spec: {terminationGracePeriodSeconds: 1, containers: [{name: c, image: IMAGE}]}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: retained}
  spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Retain, hostPath: {path: /srv/retained}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: databases.example.com}
  spec:
    group: example.com
    scope: Namespaced
    names: {plural: databases, kind: Database}
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
