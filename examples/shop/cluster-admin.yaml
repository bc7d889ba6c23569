# A cluster administrator applies this once. Everything else needs only the role admin in the namespace.
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
    berth.dev/drills: allowed
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: shop-admins, namespace: shop }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: admin }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: shop-admins }]
---
# Plans and drills on a fork need the zones and the free capacity of the nodes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: shop-admins-capacity }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "berth:capacity-viewer" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: shop-admins }]
