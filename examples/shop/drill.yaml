# One zone stops reporting for a minute. This file is not in the kustomization, because creating a Drill starts it.
apiVersion: berth.dev/v1
kind: Drill
metadata: { name: shop-zone }
spec:
  steps:
    - silence: { zone: dc-1 }
      for: 1m
    - settle: 2m
  checks:
    - endpointGap: { service: shop/web, atMost: 5s }
    - endpointGap: { service: shop/db-nearest, atMost: 5s }
    - recovered: { namespace: shop, within: 2m }
  limits: { namespaces: [shop], nodes: 35%, duration: 10m }
