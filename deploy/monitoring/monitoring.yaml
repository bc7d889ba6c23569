apiVersion: v1
kind: Namespace
metadata: { name: monitoring }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: prometheus }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: prometheus }
rules:
  - { nonResourceURLs: [/metrics], verbs: [get] }
  - { apiGroups: [""], resources: [nodes, pods, services], verbs: [get, list, watch] }
  - { apiGroups: [""], resources: [nodes/proxy], verbs: [get] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: prometheus }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: prometheus }
subjects: [{ kind: ServiceAccount, name: prometheus, namespace: monitoring }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: prometheus, labels: { app: prometheus } }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { app: prometheus } }
  template:
    metadata: { labels: { app: prometheus } }
    spec:
      serviceAccountName: prometheus
      securityContext: { runAsUser: 65534, runAsNonRoot: true, fsGroup: 65534 }
      containers:
        - name: prometheus
          image: prom/prometheus:v3.5.0
          args:
            [
              --config.file=/etc/prometheus/prometheus.yml,
              --storage.tsdb.path=/prometheus,
              --storage.tsdb.retention.time=15d,
            ]
          ports: [{ name: http, containerPort: 9090 }]
          readinessProbe: { httpGet: { path: /-/ready, port: http } }
          resources: { requests: { cpu: 100m, memory: 512Mi } }
          volumeMounts:
            - { name: configuration, mountPath: /etc/prometheus }
            - { name: data, mountPath: /prometheus }
      volumes:
        - { name: configuration, configMap: { name: prometheus } }
        # The data is lost with the pod. Use a persistent volume to keep it.
        - { name: data, emptyDir: {} }
---
apiVersion: v1
kind: Service
metadata: { name: prometheus }
spec: { selector: { app: prometheus }, ports: [{ port: 9090, targetPort: http }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: grafana, labels: { app: grafana } }
spec:
  selector: { matchLabels: { app: grafana } }
  template:
    metadata: { labels: { app: grafana } }
    spec:
      containers:
        - name: grafana
          image: grafana/grafana:12.1.0
          env:
            # Anonymous users can view dashboards. Changes require an account.
            - { name: GF_AUTH_ANONYMOUS_ENABLED, value: "true" }
            - { name: GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH, value: /var/lib/grafana/dashboards/berth.json }
          ports: [{ name: http, containerPort: 3000 }]
          readinessProbe: { httpGet: { path: /api/health, port: http } }
          resources: { requests: { cpu: 50m, memory: 128Mi } }
          volumeMounts:
            - {
                name: configuration,
                mountPath: /etc/grafana/provisioning/datasources/berth.yml,
                subPath: grafana-datasource.yml,
              }
            - {
                name: configuration,
                mountPath: /etc/grafana/provisioning/dashboards/berth.yml,
                subPath: grafana-dashboards.yml,
              }
            - { name: dashboard, mountPath: /var/lib/grafana/dashboards }
      volumes:
        - { name: configuration, configMap: { name: grafana } }
        - { name: dashboard, configMap: { name: grafana-dashboard } }
---
apiVersion: v1
kind: Service
metadata: { name: grafana }
spec: { selector: { app: grafana }, ports: [{ port: 3000, targetPort: http }] }
