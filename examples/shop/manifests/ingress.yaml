apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: shop }
spec:
  tls: [{ hosts: [shop.example.com, reports.example.com], secretName: shop-tls }]
  rules:
    - host: shop.example.com
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { name: http } } } }]
    - host: reports.example.com
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: reports, port: { name: http } } } }]
