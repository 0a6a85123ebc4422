apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover:controller:load-balancer
rules:
# "patch" is for the finalizer.
- {apiGroups: [""], resources: [services], verbs: [get, list, watch, patch]}
- {apiGroups: [""], resources: [services/status, pods/status], verbs: [patch]}
- {apiGroups: [""], resources: [pods], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [nodes], verbs: [list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover:controller:load-balancer
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "drover:controller:load-balancer"}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "{{.User}}"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover:controller:load-balancer
  namespace: kube-system
rules:
- {apiGroups: [""], resources: [secrets], resourceNames: ["{{.Secret}}"], verbs: [list, watch]}
- {apiGroups: [""], resources: [configmaps], resourceNames: ["{{.Rests}}"], verbs: [get, patch]}
# There is no such Lease. By asking for it, the controller learns whether it has this role.
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: ["{{.Secret}}"], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover:controller:load-balancer
  namespace: kube-system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "drover:controller:load-balancer"}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "{{.User}}"}
---
# The controller writes its data.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "{{.Rests}}"
  namespace: kube-system
{{- if .Policy}}
---
# The API server evaluates this itself: no webhook can keep pods from being created.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: drover-bigip-readiness-gate
spec:
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels: {"{{.Label}}": "true"}
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE], scope: Namespaced}
  matchConditions:
  - name: not-a-static-pod
    expression: "!has(object.metadata.annotations) || !('kubernetes.io/config.mirror' in object.metadata.annotations)"
  mutations:
  # The controller watches only the pods with this label, so it comes first.
  - patchType: ApplyConfiguration
    applyConfiguration:
      expression: "Object{metadata: Object.metadata{labels: {'{{.Label}}': 'true'}}}"
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        !has(object.spec.readinessGates)
        ? [JSONPatch{op: 'add', path: '/spec/readinessGates', value: [{'conditionType': '{{.Gate}}'}]}]
        : object.spec.readinessGates.exists(g, g.conditionType == '{{.Gate}}')
        ? []
        : [JSONPatch{op: 'add', path: '/spec/readinessGates/-', value: {'conditionType': '{{.Gate}}'}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: drover-bigip-readiness-gate
spec:
  policyName: drover-bigip-readiness-gate
{{- end}}
