import { zoneLabel } from '@berth/api';
import { beforeAll, expect, test } from 'vitest';
import { formsIn } from '../../../test/support/image-forms.ts';
import type { ForkState } from '../src/forks.ts';
import { apply, edited, exportedRun, job, linesOf, object, remove, shop, shopState } from './compared-shop.ts';

let state: ForkState;
beforeAll(async () => {
  state = await shopState();
});

const change = (original: object, values: Record<string, unknown>) => [apply(edited(original, values))];
const quota = (hard: object) => apply(object('ResourceQuota', 'most', { spec: { hard } }));
const taint = { spec: { taints: [{ key: 'reserved', effect: 'NoSchedule' }] } };
const scale = (path: string, replicas: number) => ({ scale: { object: path, replicas } });
const autoscaler = (name: string) =>
  object('HorizontalPodAutoscaler', 'web', {
    spec: { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name }, minReplicas: 2, maxReplicas: 4 },
  });

test.each<readonly [string, readonly object[], RegExp]>([
  [
    'a missing Secret',
    change(shop.api, { 'main/env/1/valueFrom/secretKeyRef/name': 'absent' }),
    /^failure recovered:deployment\/shop\/api the rollout of deployment\/shop\/api does not finish, and its earlier pods keep running: secret "absent" not found$/,
  ],
  [
    'a missing key',
    change(shop.api, { 'main/env/1/valueFrom/secretKeyRef/key': 'absent' }),
    /^failure recovered:.*couldn't find key absent in Secret shop\/password/,
  ],
  [
    'a request of 900 GiB',
    change(shop.web, { 'main/resources': { requests: { memory: '900Gi' } } }),
    /^failure scheduled:deployment\/shop\/web .*memory/,
  ],
  [
    'scaling against a quota',
    [quota({ pods: '12' }), scale('deployment/web', 9)],
    /^failure recovered:deployment\/shop\/web .*exceeded quota/,
  ],
  [
    'a deleted Secret in use',
    remove('secret/password'),
    /^failure pod:deployment\/shop\/api:secret\/password .*secret "password" not found/,
  ],
  [
    'a removed key in use',
    change(shop.password, { stringData: undefined, data: null }),
    /^failure pod:deployment\/shop\/api:secret\/password .*couldn't find key value/,
  ],
  [
    'a deleted ConfigMap of a volume',
    remove('configmap/files'),
    /^failure pod:deployment\/shop\/web:configmap\/files /,
  ],
  ['a deleted pull secret', remove('secret/pull'), /^failure pod:deployment\/shop\/api:secret\/pull .*pull secret/],
  [
    'a quota that the pods exceed',
    [quota({ pods: '3' })],
    /^failure pod:deployment\/shop\/web:admission .*exceeded quota: most/,
  ],
  [
    'a quota for limits that the pods lack',
    [quota({ 'limits.cpu': '100' })],
    /^failure pod:cronjob\/shop\/report:admission .*must specify limits.cpu/,
  ],
  [
    'a LimitRange',
    [apply(object('LimitRange', 'small', { spec: { limits: [{ type: 'Container', max: { memory: '128Mi' } }] } }))],
    /^failure pod:deployment\/shop\/web:admission .*maximum memory/,
  ],
  [
    'Pod Security',
    change(shop.namespace, { 'metadata/labels': { 'pod-security.kubernetes.io/enforce': 'restricted' } }),
    /^failure pod:statefulset\/shop\/db:admission .*PodSecurity/,
  ],
  [
    'a deleted ServiceAccount',
    remove('serviceaccount/api'),
    /^failure pod:deployment\/shop\/api:admission .*not found/,
  ],
  ['a deleted PriorityClass', remove('priorityclass/high'), /^failure pod:deployment\/shop\/api:admission .*high/],
  [
    'a Job without its Secret',
    [apply(job('once', { envFrom: [{ secretRef: { name: 'absent' } }] }))],
    /^failure pod:job\/shop\/once:secret\/absent /,
  ],
  [
    'a CronJob that fits on no node',
    change(shop.report, { 'spec/jobTemplate/spec/template/spec/nodeSelector': { disk: 'ssd' } }),
    /^failure pod:cronjob\/shop\/report:placement /,
  ],
  [
    'a new taint',
    [apply(object('Node', 'node-1', taint), object('Node', 'node-3', taint))],
    /^failure pod:deployment\/shop\/game:placement .*taint/,
  ],
  [
    'a missing image that is never pulled',
    change(shop.web, { 'main/image': 'web:2', 'main/imagePullPolicy': 'Never' }),
    /^failure pod:deployment\/shop\/web:web\/image .*no node has reported/,
  ],
  [
    'a missing tag of an image without a registry',
    change(shop.legacy, { 'main/image': 'legacy:3' }),
    /^warning pod:deployment\/shop\/legacy:legacy\/image .*no registry/,
  ],
  ...formsIn('docker.io', 'library/legacy').map(({ image }): [string, ReturnType<typeof change>, RegExp] => [
    `the image ${image}, whose repository no registry has`,
    change(shop.legacy, { 'main/image': image }),
    /^warning pod:deployment\/shop\/legacy:legacy\/image .*only images of legacy that came from no registry/,
  ]),
  [
    'a probe for a port name that does not exist',
    change(shop.web, { 'main/readinessProbe/httpGet/port': 'web' }),
    /^failure pod:deployment\/shop\/web:web\/probe .*no port of that name/,
  ],
  [
    'a probe for another port',
    change(shop.web, { 'main/readinessProbe/httpGet/port': 8081 }),
    /^failure pod:deployment\/shop\/web:web\/probe .*only port 8080/,
  ],
  [
    'a memory limit below the usage',
    change(shop.web, { 'main/resources/limits/memory': '64Mi' }),
    /^failure pod:deployment\/shop\/web:web\/memory .*64Mi, but uses 100Mi/,
  ],
  [
    'a memory limit just above the usage',
    change(shop.web, { 'main/resources/limits/memory': '110Mi' }),
    /^warning pod:deployment\/shop\/web:web\/memory /,
  ],
  [
    'runAsNonRoot without a user',
    change(shop.web, { 'pod/securityContext': { runAsNonRoot: true } }),
    /^warning pod:deployment\/shop\/web:web\/user /,
  ],
  [
    'runAsNonRoot as root',
    change(shop.web, { 'pod/securityContext': { runAsNonRoot: true, runAsUser: 0 } }),
    /^failure pod:deployment\/shop\/web:web\/user /,
  ],
  [
    'a removed variable that the command uses',
    change(shop.settings, { 'data/COLOR': undefined }),
    /^warning pod:deployment\/shop\/web:web\/COLOR /,
  ],
  [
    'a removed file that the command names',
    change(shop.files, { data: { 'ap.json': '{}' } }),
    /^warning .*loses the file \/etc\/web\/app.json/,
  ],
  ['broken JSON', change(shop.files, { 'data/app.json': '{"a": 1,}' }), /^warning .*no longer valid JSON/],
  [
    'a deleted RoleBinding',
    remove('rolebinding/reader'),
    /^warning permissions:serviceaccount\/shop\/api .*may no longer get\/list configmaps/,
  ],
  [
    'a budget that blocks every drain',
    change(shop.budget, { 'spec/maxUnavailable': 0 }),
    /^warning drain:poddisruptionbudget\/shop\/web .*2 of 2/,
  ],
  [
    'a second budget for the same pods',
    change(shop.budget, { 'metadata/name': 'web-2' }),
    /^warning drain:poddisruptionbudget\/shop\/web-2 /,
  ],
  ['an autoscaler with a mistyped target', [apply(autoscaler('wbe'))], /^warning autoscaler:.*does not exist/],
  [
    'a deleted claim in use',
    remove('pvc/uploads'),
    /^failure data:shop\/uploads .*\(2Gi\) will be deleted when its pods are next replaced; deployment\/shop\/store uses it; no Backup has a copy/,
  ],
  [
    'the pod of a deleted claim',
    remove('pvc/data-db-0'),
    /^failure pod:statefulset\/shop\/db:claim\/data-db-0 .*is being deleted/,
  ],
  ['a deleted namespace', remove('namespace/shop'), /^failure data:shop\/data-db-0 .*is deleted/],
  [
    'a retention policy that deletes',
    [
      ...change(shop.db, { 'spec/persistentVolumeClaimRetentionPolicy': { whenScaled: 'Delete' } }),
      scale('statefulset/db', 0),
    ],
    /^failure data:shop\/data-db-0 /,
  ],
  [
    'a claim that an emptyDir replaces',
    change(shop.store, { 'pod/volumes/0': { name: 'data', emptyDir: {} } }),
    /^failure mount:deployment\/shop\/store:uploads /,
  ],
  [
    'a workload that is confined to a zone',
    change(shop.web, { 'pod/nodeSelector': { [zoneLabel]: 'dc-2' } }),
    /^failure zone:deployment\/shop\/web .*zone dc-2: it would have 0 of 2 pods ready/,
  ],
  [
    'proxies in one zone',
    [apply(edited(object('Node', 'node-5'), { 'metadata/labels': { 'berth.dev/ingress': 'true' } }))],
    /^failure zone:bank.test\/ .*zone dc-3: no ready node runs the ingress proxy/,
  ],
  [
    'a taint that leaves one zone',
    [
      apply(object('Node', 'node-1', taint), object('Node', 'node-2', taint)),
      ...change(shop.game, { 'main/image': 'game:2' }),
    ],
    /^failure zone:deployment\/shop\/game .*zone dc-2/,
  ],
])('a plan reports %s', async (_title, steps, expected) => {
  expect(linesOf(await exportedRun(state, { steps }))).toContainEqual(expect.stringMatching(expected));
});

test.each([
  [
    9,
    '12',
    'web:1',
    [expect.stringMatching(/^failure recovered:deployment\/shop\/web .*lacks 4 of 9 pods: .*exceeded quota/)],
  ],
  // Only the surge exceeds this quota.
  [9, '17', 'web:2', []],
])(
  'a team whose pods cannot be placed in the fork plans %i replicas with a quota of %s',
  async (replicas, pods, image, lines) => {
    const nodes = ['placeholder', ...[1, 2, 3, 4, 5, 6].map((number) => `node-${number}`)];
    const steps = [
      quota({ pods }),
      ...nodes.map((name) => apply(object('Node', name, taint))),
      ...change(shop.web, { 'spec/replicas': replicas, 'main/image': image }),
    ];
    const run = await exportedRun(state, { steps }, { nodes: [] });
    expect(linesOf(run).filter((line) => line.includes('deployment/shop/web'))).toEqual(lines);
  },
);
