apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
resources: [policies.yaml, db.yaml, web.yaml, reports.yaml, ingress.yaml, backup.yaml]
