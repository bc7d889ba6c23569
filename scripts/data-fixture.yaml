# The objects of a release's data fixture. Add one when a release stores a new kind or format.
# There is no Secret, because its encryption key is not saved. No object may change by itself as time passes.
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: { pod-security.kubernetes.io/enforce: baseline }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { kind: Widget, plural: widgets }
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
  namespace: shop
  finalizers: [example.com/keep]
data: { greeting: "Grüße, 世界\n" }
binaryData: { bytes: AAEC/f7/ }
---
apiVersion: v1
kind: ResourceQuota
metadata: { name: team, namespace: shop }
spec:
  hard: { pods: "50", requests.storage: 100Gi }
---
apiVersion: v1
kind: LimitRange
metadata: { name: defaults, namespace: shop }
spec:
  limits: [{ type: Container, defaultRequest: { cpu: 100m, memory: 128Mi } }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: developers, namespace: shop }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: developers }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: shop }
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers:
        - name: web
          image: berth.local/shop/web:1
          ports: [{ name: http, containerPort: 8080 }]
          readinessProbe: { httpGet: { path: /ready, port: http } }
---
apiVersion: v1
kind: Service
metadata: { name: web, namespace: shop }
spec:
  type: NodePort
  selector: { app: web }
  trafficDistribution: PreferClose
  ports: [{ port: 80, targetPort: http }]
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: web, namespace: shop }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
  minReplicas: 2
  maxReplicas: 5
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: web, namespace: shop }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: web } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: db, namespace: shop }
spec:
  podSelector: { matchLabels: { app: db } }
  ingress: [{ from: [{ podSelector: { matchLabels: { app: web } } }] }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db, namespace: shop }
spec:
  serviceName: db
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      containers:
        - name: db
          image: example.com/db:1
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: { name: before-upgrade, namespace: shop }
spec:
  source: { persistentVolumeClaimName: data-db-0 }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: report, namespace: shop }
spec:
  schedule: "0 3 * * *"
  suspend: true
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          hostnameOverride: report.example.com
          schedulingGroup: { podGroupName: report }
          securityContext: { supplementalGroupsPolicy: Strict }
          containers:
            - name: report
              image: example.com/report:1
              restartPolicy: Never
              restartPolicyRules: [{ action: Restart, exitCodes: { operator: In, values: [42] } }]
---
apiVersion: scheduling.k8s.io/v1beta1
kind: PodGroup
metadata: { name: report, namespace: shop }
spec:
  schedulingPolicy: { gang: { minCount: 1 } }
---
apiVersion: berth.dev/v1
kind: Entrance
metadata: { name: internal }
spec:
  sourceRanges: [192.168.0.0/16]
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: internal }
spec:
  controller: berth.dev/ingress
  parameters: { apiGroup: berth.dev, kind: Entrance, name: internal }
---
apiVersion: berth.dev/v1
kind: RouteMiddleware
metadata: { name: office, namespace: shop }
spec:
  ipAllowList: { sourceRange: [192.168.1.0/24] }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  namespace: shop
  annotations: { traefik.ingress.kubernetes.io/router.middlewares: office }
spec:
  ingressClassName: internal
  rules:
    - host: shop.example.com
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: api, namespace: shop }
spec:
  gatewayClassName: berth
  listeners: [{ name: http, protocol: HTTP, port: 8080 }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: api, namespace: shop }
spec:
  parentRefs: [{ name: api }]
  rules: [{ backendRefs: [{ name: web, port: 80 }] }]
---
# Its plan would be in a Secret, so the release fails.
apiVersion: berth.dev/v1
kind: StackRelease
metadata: { name: notes.1, namespace: shop }
spec: { stack: notes, sequence: 1, planSecrets: [notes-plan], planSha256: "0" }
---
apiVersion: berth.dev/v1
kind: StackCopy
metadata: { name: notes-copy, namespace: shop }
spec: { stack: notes, planSecrets: [notes-plan], planSha256: "0" }
---
apiVersion: berth.dev/v1
kind: ImageWatch
metadata: { name: notes, namespace: shop }
spec: { suspend: true }
---
apiVersion: berth.dev/v1
kind: StackMove
metadata: { name: notes-move, namespace: shop }
spec: { stack: notes, mode: Failover }
---
apiVersion: example.com/v1
kind: Widget
metadata: { name: first, namespace: shop }
spec: { size: 3, colours: [red, green] }
