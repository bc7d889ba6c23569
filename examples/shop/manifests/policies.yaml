# Nothing is allowed unless a policy below allows it. DNS and probes need no rule in Berth.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: default-deny }
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: web }
spec:
  podSelector: { matchExpressions: [{ key: app, operator: In, values: [web, reports] }] }
  ingress:
    - from:
        - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } }
          podSelector: { matchLabels: { app.kubernetes.io/name: berth-ingress } }
      ports: [{ port: 8080 }]
  egress:
    - to: [{ podSelector: { matchLabels: { app: db } } }]
      ports: [{ port: 5432 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: db }
spec:
  podSelector: { matchLabels: { app: db } }
  ingress:
    - from: [{ podSelector: { matchExpressions: [{ key: app, operator: In, values: [web, reports] }] } }]
      ports: [{ port: 5432 }]
    - from: [{ podSelector: { matchLabels: { app: db } } }]
      ports: [{ port: 5432 }, { port: 8008 }]
  egress:
    - to: [{ podSelector: { matchLabels: { app: db } } }]
      ports: [{ port: 5432 }, { port: 8008 }]
    # The Kubernetes API. To narrow this rule, add an ipBlock with the addresses of your servers.
    - ports: [{ port: 6443 }]
