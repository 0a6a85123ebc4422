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
  validations:
  - expression: authorizer.group('drover.io').resource('hosts').name(request.userInfo.username.substring(size('system:node:'))).check('act-as').allowed()
      || !authorizer.group('drover.io').resource('hosts').check('be-checked').allowed()
    message: 'this machine is not in the ClusterRole drover:hosts: it was removed,
      or drover has not added it. See `drover help access`'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-removed-machines
spec:
  policyName: drover-removed-machines
  validationActions:
  - Deny
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover:hosts
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover:hosts
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: system:nodes
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-calico-own-host
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username in ['system:serviceaccount:kube-system:calico-node',
      'system:serviceaccount:kube-system:calico-cni-plugin']
    name: by-calico
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - UPDATE
      resources:
      - pods/status
      - nodes/status
      scope: '*'
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - CREATE
      resources:
      - serviceaccounts/token
      scope: Namespaced
  validations:
  - expression: 'request.resource.resource == ''serviceaccounts'' ? !has(object.spec.boundObjectRef)
      || object.spec.boundObjectRef.kind == ''Node'' && object.spec.boundObjectRef.name
      == variables.host : variables.host != '''' ? variables.host == (request.resource.resource
      == ''nodes'' ? oldObject.metadata.name : oldObject.spec.?nodeName.orValue(''''))
      : object.status == oldObject.status && object.metadata.?labels.orValue({}) ==
      oldObject.metadata.?labels.orValue({})'
    message: Calico may change only the pods and the Node of its own host
    reason: Forbidden
  variables:
  - expression: 'has(request.userInfo.extra) && ''authentication.kubernetes.io/node-name''
      in request.userInfo.extra ? request.userInfo.extra[''authentication.kubernetes.io/node-name''][0]
      : '''''
    name: host
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-calico-own-host
spec:
  policyName: drover-calico-own-host
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: drover-calico-cni-token
spec:
  failurePolicy: Ignore
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:kube-system:calico-node'
      && 'authentication.kubernetes.io/node-name' in request.userInfo.extra
    name: by-calico-node
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - CREATE
      resourceNames:
      - calico-cni-plugin
      resources:
      - serviceaccounts/token
      scope: Namespaced
  mutations:
  - jsonPatch:
      expression: |-
        [JSONPatch{op: 'add', path: '/spec/expirationSeconds', value: 1200},
         JSONPatch{op: 'add', path: '/spec/boundObjectRef',
           value: {'apiVersion': 'v1', 'kind': 'Node', 'name': request.userInfo.extra['authentication.kubernetes.io/node-name'][0]}}]
    patchType: JSONPatch
  reinvocationPolicy: Never
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: drover-calico-cni-token
spec:
  policyName: drover-calico-cni-token
