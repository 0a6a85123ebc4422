apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-removed-machines
spec:
  failurePolicy: Ignore
  matchConditions:
  - expression: request.userInfo.username.startsWith('system:node:')
    name: by-a-node
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - '*'
      operations:
      - CREATE
      resources:
      - nodes
      scope: '*'
    - apiGroups:
      - coordination.k8s.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      resources:
      - leases
      scope: '*'
    - apiGroups:
      - certificates.k8s.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      resources:
      - certificatesigningrequests
      scope: '*'
    - apiGroups:
      - ""
      - events.k8s.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - events
      scope: '*'
    - apiGroups:
      - storage.k8s.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - csinodes
      scope: '*'
    - apiGroups:
      - resource.k8s.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - resourceslices
      scope: '*'
  paramKind:
    apiVersion: v1
    kind: ConfigMap
  validations:
  - expression: has(params.data) && request.userInfo.username.substring(size('system:node:'))
      in params.data
    message: 'this machine is not in the ConfigMap kube-system/drover-addresses: it
      was removed, or drover has not added it. See `drover help access`'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-removed-machines
spec:
  paramRef:
    name: drover-addresses
    namespace: kube-system
    parameterNotFoundAction: Allow
  policyName: drover-removed-machines
  validationActions:
  - Deny
