apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  annotations:
    berth.dev/canary: "10%:30s, 50%:30s"
    berth.dev/auto-rollback: 15s
spec:
  # The autoscaler sets the number of replicas.
  selector: { matchLabels: { app: web } }
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  template:
    metadata: { labels: { app: web } }
    spec:
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor # A lost zone does not count, so its pods are replaced in the others.
          labelSelector: { matchLabels: { app: web } }
          matchLabelKeys: [pod-template-hash]
      automountServiceAccountToken: false
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: web
          image: berth.local/shop/shop-web:1
          env:
            - { name: DB_PRIMARY, value: db-primary }
            - { name: DB_NEAREST, value: db-nearest }
            - { name: PGUSER, value: shop }
            - { name: PGPASSWORD, valueFrom: { secretKeyRef: { name: db, key: shop } } }
          ports: [{ name: http, containerPort: 8080 }]
          readinessProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 2, timeoutSeconds: 2 }
          resources: { requests: { cpu: 100m, memory: 64Mi }, limits: { memory: 256Mi } }
          securityContext:
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec:
  selector: { app: web }
  ports: [{ name: http, port: 8080 }]
  trafficDistribution: PreferSameZone
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: web }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
  minReplicas: 3
  maxReplicas: 9
  behavior: { scaleDown: { stabilizationWindowSeconds: 30 } }
  metrics:
    - type: Object
      object:
        describedObject: { apiVersion: v1, kind: Service, name: web }
        metric: { name: berth_ingress_requests_per_second }
        target: { type: AverageValue, averageValue: "30" }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  maxUnavailable: 1
