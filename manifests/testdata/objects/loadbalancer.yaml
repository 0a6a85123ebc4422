apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover:controller:load-balancer
rules:
- apiGroups:
  - ""
  resources:
  - services
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - ""
  resources:
  - services/status
  - pods/status
  verbs:
  - patch
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - nodes
  verbs:
  - list
  - watch
- apiGroups:
  - discovery.k8s.io
  resources:
  - endpointslices
  verbs:
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - create
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover:controller:load-balancer
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover:controller:load-balancer
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: drover:controller
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover:controller:load-balancer
  namespace: kube-system
rules:
- apiGroups:
  - ""
  resourceNames:
  - drover-bigip-services
  resources:
  - secrets
  verbs:
  - list
  - watch
- apiGroups:
  - ""
  resourceNames:
  - drover-bigip-freed-addresses
  resources:
  - configmaps
  verbs:
  - get
  - patch
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - drover-bigip-services
  resources:
  - leases
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover:controller:load-balancer
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover:controller:load-balancer
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: drover:controller
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: drover-bigip-freed-addresses
  namespace: kube-system
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: drover-bigip-readiness-gate
spec:
  failurePolicy: Ignore
  matchConditions:
  - expression: '!has(object.metadata.annotations) || !(''kubernetes.io/config.mirror''
      in object.metadata.annotations)'
    name: not-a-static-pod
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        drover.io/bigip-readiness-gate: "true"
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - CREATE
      resources:
      - pods
      scope: Namespaced
  mutations:
  - applyConfiguration:
      expression: 'Object{metadata: Object.metadata{labels: {''drover.io/bigip-readiness-gate'':
        ''true''}}}'
    patchType: ApplyConfiguration
  - jsonPatch:
      expression: '!has(object.spec.readinessGates) ? [JSONPatch{op: ''add'', path:
        ''/spec/readinessGates'', value: [{''conditionType'': ''drover.io/bigip-ready''}]}]
        : object.spec.readinessGates.exists(g, g.conditionType == ''drover.io/bigip-ready'')
        ? [] : [JSONPatch{op: ''add'', path: ''/spec/readinessGates/-'', value: {''conditionType'':
        ''drover.io/bigip-ready''}}]'
    patchType: JSONPatch
  reinvocationPolicy: Never
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: drover-bigip-readiness-gate
spec:
  policyName: drover-bigip-readiness-gate
