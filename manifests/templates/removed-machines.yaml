# Kubernetes cannot revoke the certificate of a removed machine. This refuses what such a certificate could write
# without a Node and without pods. Heartbeats and the status of pods are left out, so a running node that is
# missing from the list by mistake stays Ready and keeps its pods.
#
# The list is a ClusterRole, which the policy asks through the authorizer. A parameter object would keep extension API
# servers from starting: each loads all policies, and then has to list the parameter's kind in all namespaces.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-removed-machines
spec:
  failurePolicy: Ignore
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
  # Without the list, or before an API server has read it, nothing is refused.
  - expression: >-
      authorizer.group('drover.io').resource('hosts').name(request.userInfo.username.substring(size('system:node:'))).check('act-as').allowed() ||
      !authorizer.group('drover.io').resource('hosts').check('be-checked').allowed()
    reason: Forbidden
    message: "this machine is not in the ClusterRole {{.Role}}: it was removed, or drover has not added it. See `drover help access`"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-removed-machines
spec:
  policyName: drover-removed-machines
  validationActions: [Deny]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "{{.Role}}"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "{{.Role}}"}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}
---
# Calico's roles let its tokens change the status of every pod and Node, and each host has such tokens. Addresses and
# labels there steer the traffic of Services. A token that names no host may change only annotations, and none gets a token that
# names another host.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-calico-own-host
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [pods/status, nodes/status], operations: [UPDATE], scope: "*"}
    - {apiGroups: [""], apiVersions: [v1], resources: [serviceaccounts/token], operations: [CREATE], scope: Namespaced}
  matchConditions:
  - name: by-calico
    expression: "request.userInfo.username in ['system:serviceaccount:kube-system:calico-node', 'system:serviceaccount:kube-system:calico-cni-plugin']"
  variables:
  - name: host
    expression: >-
      has(request.userInfo.extra) && 'authentication.kubernetes.io/node-name' in request.userInfo.extra
      ? request.userInfo.extra['authentication.kubernetes.io/node-name'][0] : ''
  validations:
  - expression: >-
      request.resource.resource == 'serviceaccounts'
      ? !has(object.spec.boundObjectRef) || object.spec.boundObjectRef.kind == 'Node' && object.spec.boundObjectRef.name == variables.host
      : variables.host != ''
      ? variables.host == (request.resource.resource == 'nodes' ? oldObject.metadata.name : oldObject.spec.?nodeName.orValue(''))
      : object.status == oldObject.status && object.metadata.?labels.orValue({}) == oldObject.metadata.?labels.orValue({})
    reason: Forbidden
    message: "Calico may change only the pods and the Node of its own host"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-calico-own-host
spec:
  policyName: drover-calico-own-host
  validationActions: [Deny]
{{- if .Mutates}}
---
# calico-node asks for a token for its CNI plugin, and writes it to the host's disk. That token lasts a day, and ends
# neither with the pod nor with the Node. This binds it to the Node of the pod that asks.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: drover-calico-cni-token
spec:
  # No pod starts without a token.
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [serviceaccounts/token], resourceNames: [calico-cni-plugin], operations: [CREATE], scope: Namespaced}
  matchConditions:
  - name: by-calico-node
    expression: >-
      request.userInfo.username == 'system:serviceaccount:kube-system:calico-node' &&
      'authentication.kubernetes.io/node-name' in request.userInfo.extra
  mutations:
  # calico-node renews after a quarter to a half of the lifetime. So a Node that was deleted and has registered again
  # has a valid token after ten minutes at most.
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        [JSONPatch{op: 'add', path: '/spec/expirationSeconds', value: 1200},
         JSONPatch{op: 'add', path: '/spec/boundObjectRef',
           value: {'apiVersion': 'v1', 'kind': 'Node', 'name': request.userInfo.extra['authentication.kubernetes.io/node-name'][0]}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: drover-calico-cni-token
spec:
  policyName: drover-calico-cni-token
{{- end}}
