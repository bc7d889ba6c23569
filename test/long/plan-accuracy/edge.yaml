# The Gateway that all copies of the shop share.
apiVersion: v1
kind: Namespace
metadata:
  name: edge
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: partners
  namespace: edge
spec:
  gatewayClassName: berth
  listeners:
    - { name: http, port: 8000, protocol: HTTP, allowedRoutes: { namespaces: { from: All } } }
