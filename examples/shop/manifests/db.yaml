apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  replicas: 3
  serviceName: db
  podManagementPolicy: Parallel # A member must be able to start while the zone of another one is down.
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db, cluster-name: db } }
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: topology.kubernetes.io/zone, labelSelector: { matchLabels: { app: db } } }
      serviceAccountName: db
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: db
          image: berth.local/shop/shop-db:1
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: PATRONI_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: PATRONI_KUBERNETES_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "$(POD_IP):5432" }
            - { name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(POD_IP):8008" }
            - { name: PATRONI_RESTAPI_USERNAME, value: patroni }
            - { name: PATRONI_RESTAPI_PASSWORD, valueFrom: { secretKeyRef: { name: db, key: patroni } } }
            - { name: PATRONI_SUPERUSER_PASSWORD, valueFrom: { secretKeyRef: { name: db, key: postgres } } }
            - { name: PATRONI_REPLICATION_PASSWORD, valueFrom: { secretKeyRef: { name: db, key: replicator } } }
            - { name: SHOP_PASSWORD, valueFrom: { secretKeyRef: { name: db, key: shop } } }
          readinessProbe: { httpGet: { path: /readiness, port: 8008 }, periodSeconds: 2, timeoutSeconds: 2 }
          resources: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 1Gi } }
          securityContext:
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts: [{ name: data, mountPath: /data }, { name: tmp, mountPath: /tmp }]
      volumes: [{ name: tmp, emptyDir: {} }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: v1
kind: Service
metadata: { name: db }
spec: { clusterIP: None, selector: { app: db }, ports: [{ port: 5432 }] }
---
# Writes go to the member that Patroni has labelled as the primary.
apiVersion: v1
kind: Service
metadata: { name: db-primary }
spec: { selector: { app: db, role: master }, ports: [{ port: 5432 }] }
---
# Reads go to the nearest member, so they need no primary.
apiVersion: v1
kind: Service
metadata: { name: db-nearest }
spec: { selector: { app: db }, ports: [{ port: 5432 }], trafficDistribution: PreferSameZone }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: db }
spec:
  selector: { matchLabels: { app: db } }
  maxUnavailable: 1
---
# Patroni keeps its leader lock and settings in ConfigMaps, and each member's state on its pod.
apiVersion: v1
kind: ServiceAccount
metadata: { name: db }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: db }
rules:
  - { apiGroups: [""], resources: [configmaps], verbs: [get, list, watch, create, update, patch, delete] }
  - { apiGroups: [""], resources: [pods], verbs: [get, list, watch] }
  - { apiGroups: [""], resources: [pods], verbs: [patch], resourceNames: [db-0, db-1, db-2] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: db }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: db }
subjects: [{ kind: ServiceAccount, name: db }]
