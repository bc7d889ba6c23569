import { resources, zoneLabel } from '@berth/api';
import { proxyStatusAnnotation } from '@berth/api/ingress';
import { defaultChecks, parsePlanRequest, passedText, withAccepted } from '@berth/scenario';
import { beforeAll, expect, test } from 'vitest';
import { applyAll, deployment, plan, stateOf } from '../../../test/support/fork/forked-state.ts';
import { modelContext } from '../src/fork/machines.ts';
import { type ForkState, forkStateOf, openFork, planForks } from '../src/forks.ts';
import {
  apply,
  claim,
  edited,
  exportedRun,
  ingress,
  linesOf,
  object,
  pathTo,
  podsOf,
  policy,
  proxy,
  remove,
  service,
  shop,
  shopState,
  teamView,
} from './compared-shop.ts';

let state: ForkState;
const ofStack = { 'metadata/labels': { 'berth.dev/stack': 'shop' } };

beforeAll(async () => {
  state = await shopState([edited(ingress('labels', 'stack.test', [pathTo('/', 'web')]), ofStack)]);
});

/** The state after these objects were applied, and the cluster has run for this long. */
async function stateAfter(objects: readonly object[], durationMs = 30_000): Promise<ForkState> {
  await using fork = await openFork(state, { seed: 1 });
  await applyAll(fork, 'shop', objects);
  await fork.world.runFor(durationMs);
  return await stateOf(fork);
}

const pinned = apply(edited(shop.web, { 'pod/nodeSelector': { [zoneLabel]: 'dc-2' } }));

test('an accepted finding does not fail the plan, and an identifier that matches nothing is an error', async () => {
  const steps = remove('secret/password');
  const id = 'pod:deployment/shop/api:secret/password';
  expect((await plan(state, { steps })).verdict).toBe('failed');
  const { runs, verdict } = await plan(state, { steps, accept: [id] });
  expect([verdict, runs[0]?.findings, runs[0]?.accepted?.map((each) => each.id)]).toEqual(['passed', [], [id]]);
  expect(passedText(runs)).toMatch(
    /^No check failed, with 1 accepted finding\. Checked: .*routes, connections, new pods, data, zones\.$/,
  );
  await expect(plan(state, { steps, accept: ['pod:api'] })).rejects.toThrow(
    `the plan has no finding "pod:api"; the nearest name is ${id}`,
  );
});

test('problems that exist without the change do not fail the plan, and do not hide new ones', async () => {
  const broken = await stateAfter([
    ingress('blog', 'blog.test', [pathTo('/', 'blog')]),
    object('ResourceQuota', 'most', { spec: { hard: { pods: '1' } } }),
  ]);
  const quiet = await exportedRun(broken, { steps: [apply(object('ConfigMap', 'new'))] });
  expect(quiet.grade).toBe('A');
  expect(linesOf(quiet)).toContainEqual(expect.stringMatching(/^existing route:blog.test\/ .*does not exist/));
  expect(linesOf(quiet)).toContainEqual(expect.stringMatching(/^existing pod:deployment\/shop\/api:admission /));
  const { findings } = await exportedRun(broken, { steps: remove('secret/password') });
  expect(findings.filter(({ severity }) => severity === 'failure')).toMatchObject([
    { id: 'pod:deployment/shop/api:secret/password' },
  ]);
});

test('a workload that happens to be starting is marked as unrelated, and its route is still judged', async () => {
  const starting = await stateAfter(
    [
      deployment('slow', 1, { readinessProbe: { tcpSocket: { port: 80 }, initialDelaySeconds: 60 } }),
      service('slow', 80),
      ingress('slow', 'slow.test', [pathTo('/', 'slow')]),
    ],
    8_000,
  );
  const run = await exportedRun(starting, {
    steps: [{ scale: { object: 'deployment/api', replicas: 3 } }, ...remove('service/slow')],
  });
  expect(run.workloads.map(({ isUnrelated, name }) => [name, isUnrelated])).toEqual([
    ['api', undefined],
    ['slow', true],
  ]);
  expect(linesOf(run)).toEqual([expect.stringMatching(/^failure route:slow.test\/ .*is no longer served/)]);
});

test('a route that is deleted by name is an effect, and one that a stack deploy prunes is a failure', async () => {
  const named = await exportedRun(state, { steps: remove('ingress/labels') });
  expect([named.grade, named.effects.at(-1)?.subject]).toEqual(['A', 'route stack.test/']);
  const deploy = { apply: { mode: 'stack', objects: [shop.leftover] } };
  expect(linesOf(await exportedRun(state, { steps: [deploy, ...remove('ingress/labels')] }))).toEqual([
    expect.stringMatching(/^failure route:stack.test\/ /),
  ]);
});

test("the proxy's Service that goes with the last route of a Gateway is no outage", async () => {
  const status = JSON.stringify({ state: 'ready', ports: [10_000, 10_001, 10_002], challenges: [], faults: {} });
  const node = edited(object('Node', 'node-1'), { 'metadata/annotations': { [proxyStatusAnnotation]: status } });
  const steps = remove('httproute/docs', 'gateway/edge', 'service/docs', 'deployment/docs');
  const run = await exportedRun(await stateAfter([node]), { steps });
  expect([run.services.map(({ namespace }) => namespace), run.findings]).toEqual([['kube-system'], []]);
});

test('an unused claim is a warning that names its backup, and a retained volume is a note', async () => {
  await using fork = await openFork(state, { seed: 1 });
  const { cache, registry } = fork.core;
  const { metadata, spec } = cache.of(resources.persistentVolumeClaims).get('shop/uploads') ?? {};
  const volumes = [{ namespace: 'shop', claim: 'uploads', claimUid: metadata?.uid, state: 'Stored' }];
  await applyAll(fork, 'shop', [object('Backup', 'night', { apiVersion: 'berth.dev/v1', spec: {} })]);
  const value = { status: { phase: 'Completed', startedAt: '2026-01-01T00:00:00Z', volumes } };
  await fork.world.run(
    registry.patch(
      resources.backups,
      { namespace: 'shop', name: 'night' },
      'status',
      { type: 'merge', value },
      modelContext,
    ),
  );
  await fork.world.run(registry.delete(resources.deployments, { namespace: 'shop', name: 'store' }, {}, modelContext));
  await fork.world.runFor(30_000);
  const unused = await stateOf(fork);
  expect(linesOf(await exportedRun(unused, { steps: remove('pvc/uploads') }))).toEqual([
    'warning data:shop/uploads the data of persistentvolumeclaim/shop/uploads (2Gi) is deleted; no workload uses it; its newest backup is shop/night of 2026-01-01T00:00:00Z',
  ]);
  const retain = apply(
    object('PersistentVolume', spec?.volumeName ?? '', { spec: { persistentVolumeReclaimPolicy: 'Retain' } }),
  );
  expect(await exportedRun(unused, { steps: [retain, ...remove('pvc/uploads')] })).toMatchObject({
    findings: [],
    notes: [expect.stringContaining('is kept')],
  });
});

test('a deleted definition with objects is a loss of data', async () => {
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }];
  const spec = { group: 'shop.test', scope: 'Namespaced', names: { kind: 'Order', plural: 'orders' }, versions };
  const defined = await stateAfter([
    object('CustomResourceDefinition', 'orders.shop.test', { apiVersion: 'apiextensions.k8s.io/v1', spec }),
    object('Order', 'first', { apiVersion: 'shop.test/v1' }),
  ]);
  expect(linesOf(await exportedRun(defined, { steps: remove('crd/orders.shop.test') }))).toEqual([
    expect.stringMatching(/^failure .* with its 1 object$/),
  ]);
});

test('denied connections without evidence of use are one note, and so is a new single volume', async () => {
  const run = await exportedRun(state, {
    steps: [apply(policy('db', 'db', { ingress: [{ from: [podsOf('api')] }] }))],
  });
  expect(run.notes).toEqual([expect.stringMatching(/^policies newly deny .* to service\/shop\/db; .*more workloads$/)]);
  const second = edited(shop.store, {
    'metadata/name': 'second',
    'pod/volumes/0/persistentVolumeClaim/claimName': 'second',
  });
  expect((await exportedRun(state, { steps: [apply(claim('second'), second)] })).notes).toEqual([
    expect.stringMatching(/^deployment\/shop\/second depends on the zone dc-/),
  ]);
});

test('a dependency and a DNS Service with pods are evidence of use', async () => {
  const dns = [
    deployment('kube-dns', 1),
    object('Service', 'kube-dns', { spec: { selector: { app: 'kube-dns' }, ports: [{ port: 53, protocol: 'UDP' }] } }),
  ];
  const inSystem = dns.map((each) => edited(each, { 'metadata/namespace': 'kube-system' }));
  const waiting = edited(shop.store, {
    'spec/template/metadata/annotations': { 'berth.dev/depends-on': 'deployment/legacy' },
  });
  const run = await exportedRun(await stateAfter([...inSystem, waiting]), {
    steps: [apply(policy('closed', 'store', { policyTypes: ['Egress'] }))],
  });
  expect(run.findings.map(({ id }) => id)).toEqual([
    'connection:deployment/shop/store:service/shop/legacy',
    'dns:deployment/shop/store',
  ]);
});

test('the loss of each zone tells new failures from earlier ones', async () => {
  const result = await plan(state, { steps: [pinned], eachZone: true });
  const failures = result.runs.flatMap(({ findings }) => findings).filter(({ severity }) => severity === 'failure');
  const marksOf = (subject: string) =>
    failures.filter((each) => each.subject === subject).map(({ alsoWithoutChanges }) => alsoWithoutChanges);
  expect([marksOf('deployment/shop/web'), marksOf('statefulset/shop/db')]).toEqual([[false], [true]]);
  expect(failures.map(({ id }) => id)).toContain('scheduled:deployment/shop/web@dc-2');
  const accept = failures.map(({ id = '' }) => id.split('@')[0] ?? '');
  expect(withAccepted(result, accept).verdict).toBe('passed');
});

test('an ordinary change opens no fork for a zone, and a cluster over the limit is reported as not judged', async () => {
  const forksFor = async (step: object): Promise<number> => {
    let count = 0;
    await planForks(state, parsePlanRequest({ namespace: 'shop', steps: [step] }), {
      mayWrite: async () => true,
      onRun: () => count++,
      settleLimitMs: 900_000,
    });
    return count;
  };
  expect([await forksFor(apply(edited(shop.web, { 'main/image': 'web:2' }))), await forksFor(pinned)]).toEqual([1, 3]);
  const large = { ...state, source: { ...state.source, pods: 20_000 } };
  const { runs, verdict } = await plan(large, { steps: [pinned] });
  expect([verdict, runs[0]?.notJudged?.at(-1)]).toEqual([
    'passed',
    expect.stringMatching(/^the loss of dc-2.*each-zone/),
  ]);
  expect((await plan(large, { steps: [pinned], strict: true })).verdict).toBe('failed');
});

test.each([[[]], [['secrets']]])(
  "a team's plan without %j judges its own routes, and names nothing else",
  async (hidden) => {
    const run = (...steps: readonly object[]) => exportedRun(state, { steps }, teamView(...hidden));
    const quiet = await run(
      apply(policy('web', 'web', { ingress: [{ from: [proxy] }] }), ingress('new', 'new.test', [pathTo('/', 'docs')])),
    );
    expect(linesOf(quiet)).toEqual([]);
    expect(quiet.notJudged).toContain('whether another namespace owns the host of a route');
    expect(passedText([quiet])).not.toContain('zones');
    const blocked = await run(apply(policy('deny', undefined, { policyTypes: ['Ingress'] })), ...remove('pvc/uploads'));
    expect(blocked.findings.map(({ id }) => id)).toEqual(
      expect.arrayContaining(['route:shop.test/', 'route:admin.test/', 'route:docs.test:8081/', 'data:shop/uploads']),
    );
    expect(JSON.stringify(blocked)).not.toMatch(/bank|vault/);
  },
);

test('the report shows where two long values differ', async () => {
  const steps = [apply(edited(shop.site, { 'spec/rules/0/http/paths/1/backend/service/name': 'apy' }))];
  const { effects } = await exportedRun(state, { steps });
  expect(effects[0]?.detail).toMatch(/^rules ….*"api".* -> ….*"apy"/);
});

test('the report names the new probe paths and lower memory limits that it cannot judge', async () => {
  const notJudged = async (values: Record<string, unknown>) =>
    (await exportedRun(state, { steps: [apply(edited(shop.web, values))] })).notJudged?.join('\n');
  const risky = await notJudged({ 'main/readinessProbe/httpGet/path': '/up', 'main/resources/limits/memory': '200Mi' });
  expect(risky).toContain('whether deployment/shop/web responds at the new path of its probe');
  expect(risky).toContain('the lower memory limit of deployment/shop/web');
  const usual = {
    'main/livenessProbe': { httpGet: { path: '/', port: 'http' } },
    'main/resources/limits/memory': '1Gi',
  };
  expect(await notJudged(usual)).not.toMatch(/probe|memory/);
});

test('the report says which certificates it has not seen, and quotes no value of a Secret', async () => {
  const { notJudged } = await exportedRun(state, { steps: [apply(shop.leftover)] });
  expect(notJudged).toContainEqual(expect.stringContaining('the certificates in shop/tls'));
  const url = (host: string) =>
    object('Secret', 'url', { stringData: { DATABASE_URL: `postgres://ann:hunter2@${host}:5432/shop` } });
  const using = await stateAfter([url('db'), edited(shop.store, { 'main/envFrom': [{ secretRef: { name: 'url' } }] })]);
  const run = await exportedRun(using, { steps: [apply(url('confidential'))] });
  expect(run.findings).toMatchObject([{ id: 'connection:deployment/shop/store:service/shop/db' }]);
  expect(JSON.stringify(run)).not.toMatch(/confidential|hunter2/);
});

test('the checks of a drill include no comparison', async () => {
  const request = { ...parsePlanRequest({ namespace: 'shop', steps: remove('pvc/uploads') }), checks: defaultChecks };
  const objects = state.kvs.filter(({ key }) => key.startsWith('/registry/'));
  const host = { mayWrite: async () => true, onRun: () => undefined, settleLimitMs: 900_000 };
  expect(
    (await planForks(forkStateOf({ header: state.header, objects, deletedPods: [] }), request, host)).runs[0]?.grade,
  ).toBe('A');
});

test.each([
  [
    { checks: [{ recovered: { workload: 'shop/wbe' } }] },
    'checks[0].recovered: workload "shop/wbe" not found; the nearest names are shop/db, shop/web',
  ],
  [{ checks: [{ endpointGap: { service: 'shop/store' } }] }, 'checks[0].endpointGap: service "shop/store" not found'],
  [{ checks: [{ budgetsHold: { budget: 'shop/api' } }] }, 'budget "shop/api" not found; the nearest name is shop/web'],
  [{ checks: [{ scheduled: { namespace: 'shpo' } }] }, 'namespace "shpo" not found; the nearest names are shop,'],
  [
    { checks: [{ scheduled: { namespace: 'kube-public' } }] },
    'the namespace "kube-public" has no workload, Service or budget',
  ],
  [
    { limits: { namespaces: ['shop', 'bnak'] } },
    'limits.namespaces[1]: namespace "bnak" not found; the nearest names are bank,',
  ],
  [{ steps: [{ deletePod: { pod: 'shop/db-1' } }] }, 'pod shop/db-1 not found; the nearest names are shop/db-0,'],
])('a name that matches nothing is an error: %j', async (request, message) => {
  await expect(plan(state, { steps: [{ wait: '1s' }], ...request })).rejects.toThrow(message);
});

test('a check may name what the steps create, also when a control run is needed', async () => {
  const steps = [
    apply(
      object('Namespace', 'new'),
      edited(deployment('blog', 1, { envFrom: [{ secretRef: { name: 'absent' } }] }), { 'metadata/namespace': 'new' }),
    ),
  ];
  const unhealthy = await stateAfter([deployment('large', 1, { resources: { requests: { cpu: '99' } } })]);
  const run = await exportedRun(unhealthy, {
    steps,
    checks: [{ recovered: { workload: 'new/blog' } }],
    limits: { namespaces: ['new'] },
  });
  expect(run.findings).toMatchObject([{ id: 'recovered:deployment/new/blog', severity: 'failure' }]);
});

test.each([{ eachZone: true }, { lose: { zone: 'dc-1' } }])('%j hides no failure of the changes', async (fault) => {
  const deletion = { delete: 'deployment/web' };
  const alone = (await plan(state, { steps: [deletion] })).runs[0]?.findings.map(({ id }) => id);
  expect(alone).toEqual(expect.arrayContaining(['endpointGap:service/shop/web', 'route:shop.test/']));
  const { runs } = await plan(state, 'lose' in fault ? { steps: [deletion, fault] } : { steps: [deletion], ...fault });
  for (const { findings } of runs)
    expect(findings.map(({ id = '' }) => id.split('@')[0])).toEqual(expect.arrayContaining(alone ?? []));
});
