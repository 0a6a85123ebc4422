# Written by drover; changes made here are undone.
# Anonymous requests reach the health endpoints, which load balancers ask, and
# nothing else (CIS 1.2.1 wants them off, which would leave a BIG-IP's monitor
# in need of a client certificate).
apiVersion: apiserver.config.k8s.io/v1
kind: AuthenticationConfiguration
anonymous:
  enabled: true
  conditions:
  - path: /livez
  - path: /readyz
  - path: /healthz
jwt:
- claimMappings:
    groups:
      claim: groups
      prefix: 'oidc:corp:'
    username:
      claim: email
      prefix: 'oidc:corp:'
  claimValidationRules:
  - claim: verified
    requiredValue: "true"
  issuer:
    audiences:
    - "123"
    certificateAuthority: |
      PEM
    url: https://sso.example.net
