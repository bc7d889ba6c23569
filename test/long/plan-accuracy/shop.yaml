# The application before each change. The test replaces ${NAMESPACE} and the certificate.
apiVersion: v1
kind: Namespace
metadata:
  name: ${NAMESPACE}
  labels: { team: shop }
---
apiVersion: v1
kind: ResourceQuota
metadata:
  name: shop
spec:
  hard: { pods: "20", requests.cpu: "1", requests.memory: 1Gi }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: api
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: web-config
data:
  API_URL: http://api:8080
  LOG_LEVEL: info
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: web-pages
data:
  index.html: Welcome to the shop
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: backend-config
data:
  STORE_URL: http://store:7000
---
apiVersion: v1
kind: Secret
metadata:
  name: store-credentials
data:
  password: Zmlyc3Q=
---
apiVersion: v1
kind: Secret
metadata:
  name: web-session
stringData:
  SESSION_KEY: spring
---
apiVersion: v1
kind: Secret
metadata:
  name: shop-tls
type: kubernetes.io/tls
data:
  tls.crt: ${CERTIFICATE}
  tls.key: ${KEY}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: default-deny
spec:
  podSelector: {}
  policyTypes: [Ingress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: from-ingress
spec:
  podSelector:
    matchExpressions: [{ key: app, operator: In, values: [web, api, worker] }]
  ingress:
    - from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } } }]
      ports: [{ port: http }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: api
spec:
  podSelector: { matchLabels: { app: api } }
  ingress:
    - from: [{ podSelector: { matchLabels: { app: web } } }]
      ports: [{ port: 8080 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: store
spec:
  podSelector: { matchLabels: { app: store } }
  ingress:
    - from: [{ podSelector: { matchLabels: { tier: backend } } }]
      ports: [{ port: 7000 }]
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: { app: web }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: v1
kind: Service
metadata:
  name: api
spec:
  selector: { app: api }
  ports:
    - { name: http, port: 8080, targetPort: 8080 }
---
apiVersion: v1
kind: Service
metadata:
  name: invoices
spec:
  selector: { app: worker }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: v1
kind: Service
metadata:
  name: store
spec:
  clusterIP: None
  selector: { app: store }
  ports:
    - { name: store, port: 7000 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: store
spec:
  serviceName: store
  replicas: 1
  selector: { matchLabels: { app: store } }
  template:
    metadata:
      labels: { app: store, tier: data }
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: { topology.kubernetes.io/zone: dc-1 }
      containers:
        - name: store
          image: berth.test/shop-store:1.0
          imagePullPolicy: Never
          ports: [{ name: store, containerPort: 7000 }]
          env:
            - { name: STORE_PASSWORD, valueFrom: { secretKeyRef: { name: store-credentials, key: password } } }
          resources: { requests: { cpu: 20m, memory: 64Mi }, limits: { memory: 64Mi } }
          readinessProbe: { tcpSocket: { port: store }, periodSeconds: 2, timeoutSeconds: 5 }
          volumeMounts: [{ name: data, mountPath: /var/lib/store }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 100Mi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  replicas: 2
  selector: { matchLabels: { app: api } }
  template:
    metadata:
      labels: { app: api, tier: backend }
    spec:
      terminationGracePeriodSeconds: 1
      serviceAccountName: api
      containers:
        - name: api
          image: berth.test/shop-api:1.0
          imagePullPolicy: Never
          ports: [{ name: http, containerPort: 8080 }]
          env:
            - { name: STORE_URL, valueFrom: { configMapKeyRef: { name: backend-config, key: STORE_URL } } }
            - { name: STORE_PASSWORD, valueFrom: { secretKeyRef: { name: store-credentials, key: password } } }
          resources: { requests: { cpu: 20m, memory: 32Mi }, limits: { memory: 64Mi } }
          readinessProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 2, timeoutSeconds: 5 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web, tier: frontend }
    spec:
      terminationGracePeriodSeconds: 1
      topologySpreadConstraints:
        - {
            maxSkew: 1,
            topologyKey: topology.kubernetes.io/zone,
            whenUnsatisfiable: ScheduleAnyway,
            labelSelector: { matchLabels: { app: web } },
          }
      containers:
        - name: web
          image: berth.test/shop-web:1.0
          imagePullPolicy: Never
          ports: [{ name: http, containerPort: 8080 }]
          envFrom: [{ configMapRef: { name: web-config } }, { secretRef: { name: web-session } }]
          resources: { requests: { cpu: 50m, memory: 32Mi }, limits: { memory: 64Mi } }
          readinessProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 2, timeoutSeconds: 5 }
          volumeMounts: [{ name: pages, mountPath: /etc/pages }]
      volumes: [{ name: pages, configMap: { name: web-pages } }]
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: web
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
  minReplicas: 2
  maxReplicas: 4
  metrics: [{ type: Resource, resource: { name: cpu, target: { type: Utilization, averageUtilization: 80 } } }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: web
spec:
  minAvailable: 1
  selector: { matchLabels: { app: web } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: invoices
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 100Mi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector: { matchLabels: { app: worker } }
  template:
    metadata:
      labels: { app: worker, tier: backend }
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: { topology.kubernetes.io/zone: dc-1 }
      containers:
        - name: worker
          image: berth.test/shop-worker:1.0
          imagePullPolicy: Never
          ports: [{ name: http, containerPort: 8080 }]
          envFrom: [{ configMapRef: { name: backend-config } }]
          env:
            - { name: STORE_PASSWORD, valueFrom: { secretKeyRef: { name: store-credentials, key: password } } }
          resources: { requests: { cpu: 20m, memory: 32Mi }, limits: { memory: 64Mi } }
          readinessProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 2, timeoutSeconds: 5 }
          volumeMounts: [{ name: invoices, mountPath: /srv/invoices }]
      volumes: [{ name: invoices, persistentVolumeClaim: { claimName: invoices } }]
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: report
spec:
  schedule: 0 3 * * *
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels: { app: report, tier: backend }
        spec:
          terminationGracePeriodSeconds: 1
          restartPolicy: Never
          containers:
            - name: report
              image: berth.test/shop-report:1.0
              imagePullPolicy: Never
              envFrom: [{ configMapRef: { name: backend-config } }]
              env:
                - { name: STORE_PASSWORD, valueFrom: { secretKeyRef: { name: store-credentials, key: password } } }
              resources: { requests: { cpu: 10m, memory: 16Mi } }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: shop
spec:
  tls: [{ hosts: ["${NAMESPACE}.example.com"], secretName: shop-tls }]
  rules:
    - host: ${NAMESPACE}.example.com
      http:
        paths:
          - { path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }
          - { path: /invoices, pathType: Prefix, backend: { service: { name: invoices, port: { number: 80 } } } }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: api
spec:
  parentRefs: [{ name: partners, namespace: edge }]
  hostnames: ["api.${NAMESPACE}.example.com"]
  rules:
    - backendRefs: [{ name: api, port: 8080 }]
