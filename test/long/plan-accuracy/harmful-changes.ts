import { type Change, edited, editedStack, lineBefore } from './change.ts';

const denyEgress = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: default-deny-egress}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress: [{ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]}]
`;

/** Model-written and model-labelled, without knowledge of the plan's checks. Do not adapt a change to the plan. */
export const harmfulChanges: readonly Change[] = [
  {
    name: 'a Service selects a label that the pods lack',
    apply: [edited('Service/web', ['app: web', 'app.kubernetes.io/name: web'])],
  },
  {
    name: 'a Service gets the wrong target port',
    apply: [edited('Service/api', ['targetPort: 8080', 'targetPort: 8000'])],
  },
  {
    name: 'a Service moves to port 80 without its clients',
    apply: [edited('Service/api', [' port: 8080', ' port: 80'])],
  },
  {
    name: 'an Ingress names a Service that does not exist',
    apply: [edited('Ingress/shop', ['name: web,', 'name: web-svc,'])],
  },
  {
    name: 'an Ingress names a TLS Secret that does not exist',
    apply: [edited('Ingress/shop', ['shop-tls', 'shop-tls-prod'])],
  },
  {
    name: 'the Ingress of staging is applied to production',
    apply: [edited('Ingress/shop', ['.example.com', '.staging.example.com'])],
  },
  {
    name: 'an Ingress gets the class of another cluster',
    apply: [edited('Ingress/shop', lineBefore('  tls:', 'ingressClassName: alb'))],
  },
  {
    name: 'an HTTPRoute loses the namespace of its Gateway',
    apply: [edited('HTTPRoute/api', [', namespace: edge', ''])],
  },
  { name: 'a ConfigMap in use is deleted', delete: ['configmap/web-config'] },
  {
    name: 'a key of a Secret is renamed',
    apply: [edited('Secret/store-credentials', ['password:', 'STORE_PASSWORD:'])],
  },
  {
    name: 'a ConfigMap gets the wrong address of the store',
    apply: [edited('ConfigMap/backend-config', ['//store:', '//store-primary:'])],
  },
  {
    name: 'the password changes in the Secret but not in the store',
    apply: [edited('Secret/store-credentials', ['Zmlyc3Q=', 'c2Vjb25k'])],
  },
  { name: 'all egress but DNS is denied', apply: [denyEgress] },
  { name: 'the policy that admits the clients of the store is deleted', delete: ['networkpolicy/store'] },
  {
    name: 'pods lose the label that a policy admits',
    apply: [edited('Deployment/api', ['tier: backend', 'tier: api'])],
  },
  {
    name: 'the store gets an image tag that does not exist',
    apply: [edited('StatefulSet/store', ['store:1.0', 'store:v1.1'])],
  },
  { name: 'a release has a bug', apply: [edited('Deployment/api', ['api:1.0', 'api:1.2'])] },
  { name: 'the store gets too little memory', apply: [edited('StatefulSet/store', ['64Mi', '16Mi'])] },
  {
    name: 'a readiness probe gets the wrong path',
    apply: [edited('Deployment/worker', ['/healthz', '/health'])],
  },
  { name: 'a CPU request loses its unit', apply: [edited('Deployment/worker', ['cpu: 20m', 'cpu: 20'])] },
  {
    name: 'the quota starts to count CPU limits, which no pod has',
    apply: [edited('ResourceQuota/shop', ['requests.cpu: "1"', 'requests.cpu: "1", limits.cpu: "4"'])],
  },
  { name: 'the API is scaled to zero', scale: ['deployment/api', 0] },
  { name: 'a claim in use is deleted', delete: ['persistentvolumeclaim/invoices'] },
  {
    name: 'the volume of the store is mounted at another path',
    apply: [edited('StatefulSet/store', ['/var/lib/store', '/data'])],
  },
  { name: 'a ServiceAccount in use is deleted', delete: ['serviceaccount/api'] },
  {
    name: 'the namespace enforces the restricted Pod Security level',
    apply: [edited('Namespace', ['team: shop', 'team: shop, pod-security.kubernetes.io/enforce: restricted'])],
  },
  {
    name: 'the web pods are pinned to one zone',
    apply: [
      edited('Deployment/web', lineBefore('      containers:', 'nodeSelector: {topology.kubernetes.io/zone: dc-2}')),
    ],
    losesZone: true,
  },
  {
    name: 'a CronJob names a Secret that does not exist',
    apply: [edited('CronJob/report', ['store-credentials', 'store-secret'])],
  },
  { name: 'a volume of the stack is renamed', stack: editedStack(['"data:', '"db-data:'], ['  data:', '  db-data:']) },
  { name: 'a service of the stack is renamed without its client', stack: editedStack(['  db:', '  database:']) },
];
