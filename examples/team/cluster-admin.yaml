# A cluster administrator applies this. The team cannot change its Pod Security level or its quota.
apiVersion: v1
kind: Namespace
metadata:
  name: payments
  labels: { pod-security.kubernetes.io/enforce: baseline }
---
apiVersion: v1
kind: ResourceQuota
metadata: { name: team, namespace: payments }
spec:
  hard:
    requests.cpu: "4"
    requests.memory: 8Gi
    requests.storage: 100Gi
    pods: "50"
    services: "20"
    services.loadbalancers: "1"
    configmaps: "200"
    secrets: "200"
---
# The quota rejects containers without requests, so they get these. A container that requests more memory than the
# default limit is rejected, unless it sets its own limit.
apiVersion: v1
kind: LimitRange
metadata: { name: defaults, namespace: payments }
spec:
  limits:
    - type: Container
      defaultRequest: { cpu: 100m, memory: 128Mi }
      default: { memory: 512Mi }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: leads, namespace: payments }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: admin }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: payments-leads }]
