import { beforeAll, expect, test } from 'vitest';
import { deployment } from '../../../test/support/fork/forked-state.ts';
import type { ForkState } from '../src/forks.ts';
import {
  apply,
  certificate,
  claim,
  edited,
  exportedRun,
  ingress,
  job,
  linesOf,
  nginx,
  object,
  pathTo,
  podsOf,
  policy,
  proxy,
  remove,
  service,
  shop,
  shopState,
} from './compared-shop.ts';

let state: ForkState;
beforeAll(async () => {
  state = await shopState();
});

const change = (original: object, values: Record<string, unknown>) => [apply(edited(original, values))];
const scale = (path: string, replicas: number) => [{ scale: { object: path, replicas } }];
const blog = [
  deployment('blog', 2, { env: [{ name: 'CACHE_URL', value: 'redis://cache:6379' }] }),
  service('blog', 80, 2368),
];
const everyPod = { podSelector: {} };

test.each<readonly [string, readonly object[]]>([
  ['the same manifests', [apply(...Object.values(shop))]],
  ['an image update', change(shop.web, { 'main/image': 'web:2' })],
  ['an image that the nodes have', change(shop.legacy, { 'main/image': 'legacy:2', 'main/imagePullPolicy': 'Never' })],
  [
    'a canary',
    change(shop.web, { 'main/image': 'web:2', 'metadata/annotations': { 'berth.dev/canary': '10%:1m, 50%:manual' } }),
  ],
  ['more replicas under a budget', scale('deployment/web', 6)],
  ['fewer replicas', scale('deployment/api', 1)],
  ['more replicas with volumes', scale('statefulset/db', 3)],
  ['a worker without replicas', scale('deployment/store', 0)],
  ['a lower limit above the usage', change(shop.web, { 'main/resources/limits/memory': '200Mi' })],
  [
    'a probe for the port of the Service',
    change(shop.legacy, { 'main/readinessProbe': { tcpSocket: { port: 3000 } } }),
  ],
  ['a user', change(shop.web, { 'pod/securityContext': { runAsNonRoot: true, runAsUser: 1000 } })],
  [
    'a port that moves everywhere',
    [
      apply(
        edited(shop.api, { 'main/env/2/value': '9090', 'main/ports/0/containerPort': 9090 }),
        edited(shop.apiService, { 'spec/ports/0/targetPort': 9090 }),
      ),
    ],
  ],
  ['a targetPort by number', change(shop.webService, { 'spec/ports/0/targetPort': 8080 })],
  ['a further port', change(shop.webService, { 'spec/ports/1': { name: 'metrics', port: 9100 } })],
  [
    'a Service port that moves with its route',
    [
      apply(
        edited(shop.docsService, { 'spec/ports/0/port': 81 }),
        edited(shop.docsRoute, { 'spec/rules/0/backendRefs/0/port': 81 }),
      ),
    ],
  ],
  [
    'an alias of another Service',
    change(shop.legacyService, { spec: { type: 'ExternalName', externalName: 'docs.shop.svc.cluster.local' } }),
  ],
  ['a node port', change(shop.legacyService, { 'spec/type': 'NodePort' })],
  ['edited settings', change(shop.settings, { 'data/COLOR': 'red', 'data/UNUSED': undefined, 'data/NEW': 'db' })],
  [
    'the full name of a Service',
    change(shop.settings, { 'data/API_URL': 'http://api.shop.svc.cluster.local:8080/v2' }),
  ],
  ['a database outside the cluster', change(shop.api, { 'main/env/0/value': 'db.example.com' })],
  ['a new password', change(shop.password, { 'stringData/value': 'other' })],
  ['a renewed certificate', [apply(certificate('tls', ['shop.test', 'www.shop.test']))]],
  ['a new application', [apply(...blog, ingress('blog', 'blog.test', [pathTo('/', 'blog')]))]],
  ['a new path', change(shop.site, { 'spec/rules/0/http/paths/2': pathTo('/docs', 'docs') })],
  ['a path in a second Ingress', [apply(ingress('more', 'shop.test', [pathTo('/docs', 'docs')]))]],
  [
    'HTTPS',
    [apply(certificate('admin', ['admin.test']), edited(shop.admin, { 'spec/tls': [{ secretName: 'admin' }] }))],
  ],
  [
    'an allow-list',
    change(shop.site, { 'metadata/annotations': { [`${nginx}/whitelist-source-range`]: '10.0.0.0/8' } }),
  ],
  [
    'a path that becomes a pattern',
    change(shop.site, {
      'metadata/annotations': { [`${nginx}/use-regex`]: 'true' },
      'spec/rules/0/http/paths/1': { ...pathTo('/api(/|$)(.*)', 'api', 8080), pathType: 'ImplementationSpecific' },
    }),
  ],
  ['another backend', [apply(...blog, edited(shop.admin, { 'spec/rules/0/http/paths/0': pathTo('/', 'blog') }))]],
  [
    'weighted backends',
    [apply(...blog, edited(shop.docsRoute, { 'spec/rules/0/backendRefs/1': { name: 'blog', port: 80, weight: 1 } }))],
  ],
  ['a renamed Ingress', [...change(shop.admin, { 'metadata/name': 'admin-2' }), ...remove('ingress/admin')]],
  ['a deleted second route', remove('ingress/admin')],
  ['a deleted application', remove('httproute/docs', 'service/docs', 'deployment/docs')],
  ['a deleted Service that nothing names', remove('service/legacy')],
  ['deleted leftovers', remove('configmap/leftover', 'pvc/never-used', 'cronjob/report')],
  ['a deleted workload whose claim stays', remove('deployment/store')],
  [
    'a policy for the clients',
    [apply(policy('db', 'db', { ingress: [{ from: [podsOf('api')], ports: [{ port: 5432 }] }] }))],
  ],
  [
    'a default denial with allows',
    [
      apply(
        policy('deny', undefined, { policyTypes: ['Ingress'] }),
        policy('inside', undefined, { ingress: [{ from: [everyPod, proxy] }] }),
        policy('game', 'game', { ingress: [{}] }),
      ),
    ],
  ],
  [
    'egress only inside the namespace',
    [apply(policy('inside', undefined, { policyTypes: ['Egress'], egress: [{ to: [everyPod] }] }))],
  ],
  ['a quota with room for the CronJob', [apply(object('ResourceQuota', 'most', { spec: { hard: { pods: '10' } } }))]],
  [
    'a quota that the pods fill',
    [...remove('cronjob/report'), apply(object('ResourceQuota', 'most', { spec: { hard: { pods: '9' } } }))],
  ],
  [
    'default limits',
    [apply(object('LimitRange', 'usual', { spec: { limits: [{ type: 'Container', default: { cpu: '1' } }] } }))],
  ],
  [
    'baseline Pod Security',
    change(shop.namespace, { 'metadata/labels': { 'pod-security.kubernetes.io/enforce': 'baseline' } }),
  ],
  ['a Job', [apply(job('once', { env: [{ name: 'DB_HOST', value: 'db' }] }))]],
  ['a DaemonSet', change(deployment('logs', 1), { kind: 'DaemonSet', 'spec/replicas': undefined })],
  [
    'a new database',
    [
      apply(
        claim('second'),
        edited(JSON.parse(JSON.stringify(shop.store).replaceAll('store', 'second')), {
          'pod/volumes/0/persistentVolumeClaim/claimName': 'second',
        }),
      ),
    ],
  ],
  [
    'a taint on one node',
    [apply(object('Node', 'node-6', { spec: { taints: [{ key: 'reserved', effect: 'PreferNoSchedule' }] } }))],
  ],
  ['more permissions', change(shop.role, { 'rules/0/verbs/2': 'watch' })],
])('a plan has no finding for %s', async (_title, steps) => {
  expect(linesOf(await exportedRun(state, { steps }))).toEqual([]);
});
