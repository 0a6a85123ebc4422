# A further control loop gets roles of its own. If it changed these, an older drover would change them back.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover:controller:kubelet-serving
rules:
- {apiGroups: [certificates.k8s.io], resources: [certificatesigningrequests], verbs: [list, watch]}
- {apiGroups: [certificates.k8s.io], resources: [certificatesigningrequests/approval], verbs: [update]}
- {apiGroups: [certificates.k8s.io], resources: [signers], resourceNames: [kubernetes.io/kubelet-serving], verbs: [approve]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover:controller:kubelet-serving
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "drover:controller:kubelet-serving"}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "{{.User}}"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover:controller
  namespace: kube-system
rules:
# RBAC cannot limit "create" to a name.
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: ["{{.Lease}}", "{{.Renewal}}"], verbs: [get, update]}
- {apiGroups: [""], resources: [configmaps], resourceNames: ["{{.Addresses}}"], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover:controller
  namespace: kube-system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "drover:controller"}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "{{.User}}"}
---
# Events about objects without a namespace are kept in "default".
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover:controller
  namespace: default
rules:
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover:controller
  namespace: default
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "drover:controller"}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "{{.User}}"}
