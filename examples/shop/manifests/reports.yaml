# This service runs no pod until a request arrives, and stops again after a minute without one.
apiVersion: apps/v1
kind: Deployment
metadata: { name: reports }
spec:
  selector: { matchLabels: { app: reports } }
  template:
    metadata: { labels: { app: reports } }
    spec:
      automountServiceAccountToken: false
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: reports
          image: berth.local/shop/shop-web:1
          args: [reports]
          env:
            - { name: DB_PRIMARY, value: db-primary }
            - { name: DB_NEAREST, value: db-nearest }
            - { name: PGUSER, value: shop }
            - { name: PGPASSWORD, valueFrom: { secretKeyRef: { name: db, key: shop } } }
          ports: [{ name: http, containerPort: 8080 }]
          readinessProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 2, timeoutSeconds: 2 }
          resources: { requests: { cpu: 50m, memory: 64Mi }, limits: { memory: 256Mi } }
          securityContext:
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
---
apiVersion: v1
kind: Service
metadata: { name: reports }
spec:
  selector: { app: reports }
  ports: [{ name: http, port: 8080 }]
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: reports }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: reports }
  minReplicas: 0
  maxReplicas: 1
  behavior: { scaleDown: { stabilizationWindowSeconds: 30 } }
  metrics:
    - type: Object
      object:
        describedObject: { apiVersion: v1, kind: Service, name: reports }
        metric: { name: berth_ingress_requests_per_second }
        target: { type: AverageValue, averageValue: "50" }
