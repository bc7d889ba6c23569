import { type Change, edited, editedStack, lineBefore } from './change.ts';

/** A Deployment and a Service that the rest of the shop does not use. */
const sideApplication = (name: string): string => `apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: ${name}
          image: berth.test/shop-web:1.0
          imagePullPolicy: Never
          ports: [{name: http, containerPort: 8080}]
          resources: {requests: {cpu: 10m, memory: 16Mi}}
---
apiVersion: v1
kind: Service
metadata: {name: ${name}}
spec:
  selector: {app: ${name}}
  ports: [{port: 80, targetPort: http}]
`;

const migration = `apiVersion: batch/v1
kind: Job
metadata: {name: migrate-42}
spec:
  template:
    metadata: {labels: {app: migrate, tier: backend}}
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          image: berth.test/shop-report:1.0
          imagePullPolicy: Never
          envFrom: [{configMapRef: {name: backend-config}}]
          env: [{name: STORE_PASSWORD, valueFrom: {secretKeyRef: {name: store-credentials, key: password}}}]
          resources: {requests: {cpu: 10m, memory: 16Mi}}
`;

const webEgress = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: web-egress}
spec:
  podSelector: {matchLabels: {app: web}}
  policyTypes: [Egress]
  egress:
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    - to: [{podSelector: {matchLabels: {app: api}}}]
      ports: [{port: 8080}]
`;

const monitoring = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: from-monitoring}
spec:
  podSelector: {}
  ingress:
    - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
      ports: [{port: 9090}]
`;

const wwwRule = `  rules:
    - host: www.\${NAMESPACE}.example.com
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
`;

const headerFilter =
  'filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: Cache-Control, value: no-store}]}}]';

const antiAffinity =
  'affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: api}}}}]}}';

const adminService = `services:
  admin:
    image: berth.test/shop-web:1.0
    pull_policy: never
    restart: always
    stop_grace_period: 1s
    environment: {API_URL: "http://orders:8080"}
`;

/** Model-written and model-labelled, without knowledge of the plan's checks. Do not adapt a change to the plan. */
export const harmlessChanges: readonly Change[] = [
  { name: 'the API gets a new release', apply: [edited('Deployment/api', ['api:1.0', 'api:1.1'])] },
  { name: 'the worker gets a new release', apply: [edited('Deployment/worker', ['worker:1.0', 'worker:1.1'])] },
  { name: 'the API is scaled up', scale: ['deployment/api', 3] },
  {
    name: 'the API is scaled down from three replicas to two',
    before: [edited('Deployment/api', ['replicas: 2', 'replicas: 3'])],
    scale: ['deployment/api', 2],
    losesZone: true,
  },
  {
    name: 'the autoscaler gets a higher maximum',
    apply: [edited('HorizontalPodAutoscaler/web', ['maxReplicas: 4', 'maxReplicas: 6'])],
  },
  { name: 'the log level changes', apply: [edited('ConfigMap/web-config', ['info', 'debug'])] },
  { name: 'the session key is rotated', apply: [edited('Secret/web-session', ['spring', 'summer'])] },
  {
    name: 'the certificate is renewed',
    apply: [edited('Secret/shop-tls', ['{CERTIFICATE}', '{RENEWED_CERTIFICATE}'], ['{KEY}', '{RENEWED_KEY}'])],
  },
  {
    name: 'the API gets higher requests',
    apply: [edited('Deployment/api', ['cpu: 20m, memory: 32Mi', 'cpu: 40m, memory: 48Mi'])],
  },
  { name: 'the store gets more memory', apply: [edited('StatefulSet/store', ['64Mi', '128Mi'])] },
  {
    name: 'a liveness probe is added',
    apply: [
      edited(
        'Deployment/web',
        lineBefore('          readinessProbe:', 'livenessProbe: {httpGet: {path: /healthz, port: http}}'),
      ),
    ],
  },
  {
    name: 'the Ingress gets a second host',
    apply: [edited('Ingress/shop', ['  rules:\n', wwwRule], ['hosts: [', `hosts: ["www.\${NAMESPACE}.example.com", `])],
  },
  {
    name: 'the HTTPRoute sets a response header',
    apply: [edited('HTTPRoute/api', ['- backendRefs:', `- ${headerFilter}\n      backendRefs:`])],
  },
  {
    name: 'an unused ConfigMap is deleted',
    before: [edited('ConfigMap/web-config', ['web-config', 'web-config-old'])],
    delete: ['configmap/web-config-old'],
  },
  { name: 'the quota is raised', apply: [edited('ResourceQuota/shop', ['1Gi', '2Gi'], ['"20"', '"30"'])] },
  { name: 'the CronJob gets another schedule', apply: [edited('CronJob/report', ['0 3 * * *', '30 4 * * *'])] },
  {
    name: 'the web pods are restarted',
    apply: [
      edited(
        'Deployment/web',
        lineBefore('      labels:', 'annotations: {kubectl.kubernetes.io/restartedAt: "2025-01-01T00:00:00Z"}'),
      ),
    ],
  },
  {
    name: 'the API gets a metrics port',
    apply: [
      edited('Deployment/api', [
        'containerPort: 8080 }',
        'containerPort: 8080 }, { name: metrics, containerPort: 9090 }',
      ]),
      edited('Service/api', lineBefore('    - { name: http', '- {name: metrics, port: 9090, targetPort: metrics}')),
    ],
  },
  { name: 'a new application is added', apply: [sideApplication('search')] },
  {
    name: 'a retired application is deleted',
    before: [sideApplication('legacy')],
    delete: ['deployment/legacy', 'service/legacy'],
  },
  {
    name: 'a ConfigMap is replaced by one with a new name',
    apply: [
      edited('ConfigMap/web-config', ['web-config', 'web-config-7f9c'], ['info', 'warn']),
      edited('Deployment/web', ['web-config', 'web-config-7f9c']),
    ],
    delete: ['configmap/web-config'],
  },
  {
    name: 'the web pods move to another named port',
    apply: [
      edited(
        'Deployment/web',
        ['containerPort: 8080', 'containerPort: 3000'],
        lineBefore('          envFrom:', 'env: [{name: PORT, value: "3000"}]'),
      ),
    ],
  },
  {
    name: 'the budget changes to maxUnavailable',
    apply: [edited('PodDisruptionBudget/web', ['minAvailable', 'maxUnavailable'])],
  },
  { name: 'a policy admits monitoring', apply: [monitoring] },
  { name: 'the egress of the web pods is limited to what they use', apply: [webEgress] },
  { name: 'a migration Job runs', apply: [migration] },
  {
    name: 'the API pods prefer different zones',
    apply: [edited('Deployment/api', lineBefore('      containers:', antiAffinity))],
    losesZone: true,
  },
  {
    name: 'a ConfigMap gets the full name of the store',
    apply: [edited('ConfigMap/backend-config', ['//store:', `//store.\${NAMESPACE}.svc.cluster.local:`])],
  },
  { name: 'a service of the stack gets a new release', stack: editedStack(['api:1.0', 'api:1.1']) },
  { name: 'the stack gets another service', stack: editedStack(['services:\n', adminService]) },
];
