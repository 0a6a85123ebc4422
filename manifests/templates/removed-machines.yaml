# Kubernetes cannot revoke the certificate of a removed machine. This refuses what such a certificate could write
# without a Node and without pods. Heartbeats and the status of pods are left out, so a running node that is
# missing from the list by mistake stays Ready and keeps its pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-removed-machines
spec:
  # An API server that has not read the list yet must not refuse everybody's Leases and Events.
  failurePolicy: Ignore
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - {apiGroups: [""], apiVersions: ["*"], resources: [nodes], operations: [CREATE], scope: "*"}
    - {apiGroups: [coordination.k8s.io], apiVersions: ["*"], resources: [leases], operations: [CREATE], scope: "*"}
    - {apiGroups: [certificates.k8s.io], apiVersions: ["*"], resources: [certificatesigningrequests], operations: [CREATE], scope: "*"}
    - {apiGroups: ["", events.k8s.io], apiVersions: ["*"], resources: [events], operations: [CREATE, UPDATE], scope: "*"}
    - {apiGroups: [storage.k8s.io], apiVersions: ["*"], resources: [csinodes], operations: [CREATE, UPDATE], scope: "*"}
    - {apiGroups: [resource.k8s.io], apiVersions: ["*"], resources: [resourceslices], operations: [CREATE, UPDATE], scope: "*"}
  matchConditions:
  - name: by-a-node
    expression: "request.userInfo.username.startsWith('system:node:')"
  validations:
  - expression: "has(params.data) && request.userInfo.username.substring(size('system:node:')) in params.data"
    reason: Forbidden
    message: "this machine is not in the ConfigMap kube-system/{{.Addresses}}: it was removed, or drover has not added it. See `drover help access`"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-removed-machines
spec:
  policyName: drover-removed-machines
  validationActions: [Deny]
  paramRef: {namespace: kube-system, name: "{{.Addresses}}", parameterNotFoundAction: Allow}
