import { type ApiObject, type JsonRequest, kindOfName, withLastApplied } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { restartWithAnnotation } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { serviceLabel } from '../../compose/src/convert/object-parts.ts';
import type { DeployContext } from '../src/cluster/deploy-context.ts';
import { liveServices } from '../src/cluster/stack-view.ts';
import type { StackPlan } from '../src/planning/stack-plan.ts';
import { earlierCopies } from '../src/planning/stack-transition.ts';
import { releaseSelector } from '../src/records/release-records.ts';
import { completeDeploy } from '../src/releases/stack-completion.ts';

type Outcome = Parameters<typeof completeDeploy>[3];

function object(kind: string, name: string, fields: object = {}): ApiObject {
  const metadata = { name, uid: `${kind}/${name}`, labels: { [serviceLabel]: name } };
  return withLastApplied(
    { apiVersion: kindOfName(kind)?.apiVersion ?? '', kind, metadata, spec: {}, ...fields },
    'shop',
  );
}

const ready = { replicas: 1, updatedReplicas: 1, availableReplicas: 1 };
const statuses = {
  ready,
  starting: {},
  failed: { conditions: [{ type: 'Progressing', reason: 'ProgressDeadlineExceeded' }] },
  rolledBack: { ...ready, conditions: [{ type: 'RolledBack', status: 'True' }] },
  complete: { conditions: [{ type: 'Complete', status: 'True' }] },
};

/** A service with a `hostPort` displaces a removed one with the same port. */
function service(name: string, state: keyof typeof statuses = 'ready', container: object = {}, spec = {}): ApiObject {
  const template = { spec: { containers: [container] } };
  return object(state === 'complete' ? 'Job' : 'Deployment', name, {
    spec: { template, ...spec },
    status: statuses[state],
  });
}
const [port, otherPort, v2] = [{ ports: [{ hostPort: 80 }] }, { ports: [{ hostPort: 81 }] }, { image: 'v2' }];
const pod = (name: string) =>
  object('Pod', name, {
    spec: { containers: [] },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  });
const alias = (name: string) => object('Service', 'db', { spec: { selector: { [serviceLabel]: name } } });

interface Update {
  readonly before: readonly ApiObject[];
  readonly file: readonly ApiObject[];
  /** What is stored besides the objects of the file, or instead of them. */
  readonly left?: readonly ApiObject[];
  /** The objects of the file that are not stored yet. */
  readonly unwritten?: readonly ApiObject[];
  readonly deferred?: readonly ApiObject[];
}

async function finished(update: Update, outcome?: Outcome) {
  const { before, deferred = [], file, left = [], unwritten = [] } = update;
  const result = { writes: [] as string[], warnings: '', waitedMs: 0 };
  let stored = before;
  const json = async ({ body, method, path, query }: JsonRequest): Promise<unknown> => {
    if (path.endsWith('reviews')) return { status: { allowed: true } };
    if (query?.['labelSelector'] === releaseSelector('shop')) return { items: [] };
    const [plural, name = (body as ApiObject | undefined)?.metadata.name] = path.replace(/.*\/shop\//, '').split('/');
    const items = stored.filter(({ kind }) => kindOfName(kind)?.plural === plural);
    const one = items.find(({ metadata }) => metadata.name === name);
    if (method !== undefined) result.writes.push(`${method === 'DELETE' ? '-' : '+'}${plural}/${name}`);
    if (method === 'DELETE') stored = stored.filter((each) => each !== one);
    return name === undefined ? { items } : (one ?? body ?? Promise.reject(new ApiFailure(404, 'NotFound', '')));
  };
  const context = {
    client: { json },
    terminal: { line() {}, error: (text: string) => (result.warnings += text) },
    world: {
      clock: { wallMs: () => result.waitedMs },
      timers: { sleep: async (ms: number) => (result.waitedMs += ms) },
    },
    namespace: 'shop',
    stack: 'shop',
  } as unknown as DeployContext;
  const plan = {
    members: before.filter(({ kind }) => kind !== 'Pod'),
    live: await liveServices(context),
    services: [...file, ...unwritten]
      .filter(({ kind }) => /Deployment|Job/.test(kind))
      .map((workload) => ({ name: workload.metadata.name, workload, waitsFor: [] })),
    shared: file.filter(({ kind }) => !/Deployment|Job/.test(kind)),
    release: 1,
    external: [],
    inactive: new Set(),
  } as unknown as StackPlan;
  stored = [
    ...new Map([...file, ...left].map((each) => [each.metadata.uid, each])).values(),
    ...earlierCopies(plan).map((copy) => ({ ...copy, metadata: { ...copy.metadata, uid: 'copy' } })),
  ];
  const isOpen = (await completeDeploy(context, plan, deferred, outcome)) === 'open';
  return { ...result, isOpen };
}

const [web, cache] = [service('web'), service('cache')];
const removed = [cache, object('Ingress', 'admin'), object('NetworkPolicy', 'cache'), pod('web')];

test.each<[Outcome, readonly string[], RegExp]>([
  ['succeeded', ['+ingresses/web', '-ingresses/admin', '-deployments/cache'], /^$/],
  ['failed', ['+services/db'], /^Warning: \S+\/web, \S+\/admin: .* still open/],
  [undefined, [], /^$/],
])('the outcome %s decides what is written and pruned', async (outcome, writes, warnings) => {
  const [narrowed, other] = [object('Ingress', 'web'), service('other')];
  const left = [...removed, object('Ingress', 'web', { spec: { rules: [] } })];
  const file = [service('web', 'ready', v2), other, narrowed, alias('web')];
  const before = [web, other, alias('cache'), ...left];
  const result = await finished({ before, file, left, deferred: [narrowed] }, outcome);
  expect(result).toMatchObject({ writes, warnings: expect.stringMatching(warnings), isOpen: outcome === undefined });
});

test('the earlier form of a policy is reported as open', async () => {
  const [old, policy] = [object('NetworkPolicy', 'web', { spec: { ingress: [{}] } }), object('NetworkPolicy', 'web')];
  const { warnings } = await finished({ before: [web, old], file: [web, policy] }, 'failed');
  expect(warnings).toMatch(/networkpolicy\S+web\.\w+: .* still open/);
});

test.each([
  ['a port of a running stack', [web, service('other'), pod('web')], 'Service', true],
  ['a port of a sleeping stack', [service('web', 'ready', {}, { replicas: 0 })], 'Service', true],
  ['a port of a stack that never ran', [web], 'Service', false],
  ['content', [web, pod('web')], 'Secret', false],
])('without an outcome, a deploy that has deferred %s waits only if it must', async (_case, before, kind, isOpen) => {
  const deferred = [object(kind, 'web'), object('ConfigMap', 'web')];
  expect(await finished({ before, file: [web], deferred })).toMatchObject({ isOpen });
});

test.each([
  ['a new service', service('later'), []],
  ['another template', service('web', 'ready', v2), []],
  ['another size', service('web', 'ready', {}, { replicas: 2 }), ['-deployments/cache']],
  [
    'an object that no deploy has applied',
    { ...object('Secret', 'a'), metadata: { name: 'a', uid: 'a' } },
    ['-deployments/cache', '-secrets/a'],
  ],
])('only a later deploy stops the pruning: %s', async (_case, later, writes) => {
  expect(await finished({ before: [web, cache], file: [web], left: [cache, later] }, 'succeeded')).toMatchObject({
    writes,
  });
});

const old = service('old', 'ready', port);
const [working, broken] = [service('new', 'ready', port), service('new', 'failed', port)];

test('a displaced service returns with its routes and names', async () => {
  const before = [
    old,
    pod('old'),
    object('Ingress', 'old'),
    object('HorizontalPodAutoscaler', 'web', { spec: { scaleTargetRef: {} } }),
    alias('old'),
    web,
  ];
  const file = [broken, object('Ingress', 'new'), object('Service', 'new'), alias('new'), web, service('other')];
  expect(await finished({ before, file })).toMatchObject({ isOpen: true, writes: [] });
  expect(await finished({ before, file }, 'failed')).toMatchObject({
    writes: [
      '-deployments/new',
      '-ingresses/new',
      '-services/new',
      '+ingresses/old',
      '+deployments/old',
      '+services/db',
    ],
    warnings: '',
  });
});

const [api, rolledBack] = [service('api'), service('web', 'rolledBack', v2)];
const [old2, working2] = [service('old2', 'ready', otherPort), service('new2', 'ready', otherPort)];

test.each<[string, boolean, Update]>([
  ['a client was rolled back', true, { before: [old, web, api], file: [working, rolledBack, api] }],
  [
    'a client keeps its old pods',
    true,
    { before: [old, web], file: [working, service('web', 'failed', v2)], left: [pod('web')] },
  ],
  ['one of two successors failed', true, { before: [old, old2], file: [broken, working2] }],
  [
    'another client was updated',
    false,
    { before: [old, web, api], file: [working, rolledBack, service('api', 'ready', v2)] },
  ],
  [
    'no earlier revision serves',
    false,
    { before: [old, web, alias('old')], file: [working, service('web', 'failed'), alias('new')] },
  ],
  ['a successor existed before', false, { before: [old, old2, service('new')], file: [broken, working2] }],
  [
    'its template was rejected',
    false,
    { before: [service('old', 'rolledBack', port), pod('old'), old2], file: [broken, working2] },
  ],
  ['it had completed', false, { before: [service('old', 'complete', port)], file: [broken] }],
])('if %s, a displaced service returns: %s', async (_case, returns, update) => {
  const { warnings, writes } = await finished(update, 'failed');
  expect(writes).toEqual(returns ? expect.arrayContaining(['-deployments/new', '+deployments/old']) : []);
  expect(warnings.includes('deploy the earlier file')).toBe(!returns);
});

const unused = object('Secret', 'unused');

test.each<[string, Update, boolean]>([
  ['a removed service', { before: [cache, unused], file: [web], left: [cache, unused] }, true],
  ['a moved name', { before: [web, api, pod('web'), alias('api')], file: [web, api, alias('web')] }, true],
  ['an unused Secret', { before: [unused], file: [web], left: [unused] }, false],
  ['a displaced service that never ran', { before: [old], file: [working] }, false],
])('without an outcome, %s decides whether a deploy waits', async (_case, update, isOpen) => {
  const left = [...(update.left ?? []), pod('web')];
  expect(await finished({ ...update, left })).toMatchObject({ isOpen, warnings: '' });
});

test('a failed change of mode keeps the Service, and brings the earlier workload back', async () => {
  const [global, name] = [
    object('DaemonSet', 'new', { spec: { template: { spec: { containers: [] } } } }),
    object('Service', 'new'),
  ];
  const { writes } = await finished({ before: [global, name], file: [broken, name] }, 'failed');
  expect(writes).toEqual(['-deployments/new', '+daemonsets/new']);
});

test.each([
  ['succeeded', ['+ingresses/web', '-secrets/unused']],
  ['failed', []],
  [undefined, []],
] as const)('what only the earlier form of a route uses is pruned with that form (%s)', async (outcome, writes) => {
  const left = [object('Ingress', 'web', { spec: { tls: [{ secretName: 'unused' }] } }), unused];
  const file = [object('Ingress', 'web')];
  expect(await finished({ before: left, file, left, deferred: file }, outcome)).toMatchObject({ writes });
});

test.each([
  ['failed', 'failed', ['-deployments/web']],
  ['failed', 'ready', []],
  [undefined, 'starting', []],
  ['succeeded', 'ready', ['-daemonsets/web']],
] as const)(
  'a change of mode with start-first that has %s, with a workload that is %s',
  async (outcome, state, writes) => {
    const before = [object('DaemonSet', 'web', { spec: { template: { spec: { containers: [] } } } }), pod('web')];
    const file = [service('web', state, {}, { strategy: { rollingUpdate: { maxUnavailable: 0 } } })];
    expect(await finished({ before, file, left: before }, outcome)).toMatchObject({ writes });
  },
);

test('without an outcome, a change of mode in a stack that never ran keeps its new workload', async () => {
  const before = [object('DaemonSet', 'web', { spec: { template: { spec: { containers: [] } } } })];
  const file = [service('web', 'starting', {}, { strategy: { rollingUpdate: { maxUnavailable: 0 } } })];
  expect(await finished({ before, file, left: before })).toMatchObject({ writes: ['-daemonsets/web'] });
});

test('a failure deletes only a workload that this deploy has started beside another', async () => {
  const global = object('DaemonSet', 'web', { spec: { template: { spec: { containers: [] } } } });
  const file = [service('web', 'failed', {}, { strategy: { rollingUpdate: { maxUnavailable: 0 } } })];
  for (const before of [[global, ...file], [cache]])
    expect(await finished({ before, file, left: before }, 'failed')).toMatchObject({ writes: [] });
});

function route(name: string, paths: readonly string[], middlewares?: string): ApiObject {
  const annotations = middlewares && { 'traefik.ingress.kubernetes.io/router.middlewares': middlewares };
  const rules = [{ http: { paths: paths.map((path) => ({ path, backend: { service: { name } } })) } }];
  return object('Ingress', name, { metadata: { ...object('Ingress', name).metadata, annotations }, spec: { rules } });
}
const published = (name: string) => [object('Service', name), route(name, [`/${name}`])];
const [web2, api2] = [service('web', 'ready', v2), service('api', 'ready', v2)];

test.each([
  ['its earlier backends are updated', [web2, api2, working], true],
  ['one is unchanged', [web2, api, working], false],
  ['one is rolled back', [rolledBack, api2, working], false],
  ['its own backend has failed', [web2, api2, broken], false],
])('after a failure, a held route is written if %s', async (_case, workloads, isWritten) => {
  const [shared, deferred] = [['web', 'api'].flatMap(published), [route('new', ['/new', '/web/a', '/api/a'])]];
  const before = [web, api, pod('web'), pod('api'), ...shared];
  const update = { before, file: [...workloads, ...shared, ...deferred], left: [route('new', ['/new'])], deferred };
  const { warnings, writes } = await finished(update, 'failed');
  expect(writes).toEqual(isWritten ? ['+ingresses/new'] : []);
  expect(warnings.includes('keep their earlier backend')).toBe(!isWritten);
  expect(warnings).toMatch(/Warning: \S+\/new: changed by this deploy.*earlier file$/);
  expect(warnings).not.toContain('still open');
  expect((await finished({ ...update, left: [] }, 'succeeded')).warnings).toBe('');
});

test.each([
  ['the same form', route('web', ['/b']), false],
  ['another path', route('web', ['/c']), true],
  ['a middleware', route('web', ['/b'], 'auth'), true],
  [
    'the form of another route',
    { ...route('api', ['/a']), metadata: { ...route('api', ['/a']).metadata, name: 'web', uid: 'Ingress/web' } },
    true,
  ],
])('a later deploy has written a route with %s', async (_case, later, isOvertaken) => {
  const file = [route('web', ['/b']), route('api', ['/a'])];
  const { warnings } = await finished({ before: [], file, left: [later] }, 'failed');
  expect(warnings).toMatch(isOvertaken ? /another deploy/ : /^$/);
});

test('a failed deploy names a changed middleware, but not a new one', async () => {
  const limit = (name: string, amount: number) =>
    object('RouteMiddleware', name, { spec: { inFlightReq: { amount } } });
  const update = { before: [web, pod('web'), limit('old', 1)], file: [rolledBack, limit('old', 2), limit('new', 2)] };
  expect((await finished(update, 'failed')).warnings).toMatch(/^Warning: \S+\/old: changed by this deploy/);
});

test('after a failure, a service whose routes are no longer held loses its record of them', async () => {
  const annotations = { ...web2.metadata.annotations, 'berth.dev/deferred': 'routes' };
  const left = [{ ...web2, metadata: { ...web2.metadata, annotations } }];
  expect((await finished({ before: [web], file: [web2], left }, 'failed')).writes).toEqual(['+deployments/web']);
});

test.each<[Outcome, keyof typeof statuses, { isOpen: boolean; isWarned: boolean }]>([
  ['succeeded', 'ready', { isOpen: false, isWarned: false }],
  [undefined, 'ready', { isOpen: true, isWarned: false }],
  ['failed', 'starting', { isOpen: false, isWarned: true }],
])('with the outcome %s and a dependency that is %s, its dependent gets a record', async (outcome, state, wanted) => {
  const annotations = { ...web.metadata.annotations, [restartWithAnnotation]: 'cache' };
  const dependent = { ...web, metadata: { ...web.metadata, annotations } };
  const update = { before: [cache, dependent], file: [service('cache', state, v2), dependent] };
  const { isOpen, warnings, writes } = await finished(update, outcome);
  expect({ isOpen, isWarned: warnings.includes('web is not restarted') }).toEqual(wanted);
  expect(writes).toEqual(isOpen ? [] : ['+deployments/web']);
});

const nightly = (image: string) =>
  object('CronJob', 'nightly', {
    spec: { jobTemplate: { spec: { template: { spec: { containers: [{ image }] } } } } },
  });

test.each([
  ['a new CronJob is written once', [], [], { writes: ['+cronjobs/nightly'] }],
  ['a changed one is too', [nightly('v1')], [nightly('v1')], { writes: ['+cronjobs/nightly'] }],
  [
    'one that a rollback of the data has written is not taken for a later deploy',
    [nightly('v1')],
    [nightly('v2')],
    { warnings: '' },
  ],
  ['that of a later deploy stays', [nightly('v1')], [nightly('v3')], { writes: [] }],
])('after a migration, %s', async (_rule, before, left, expected) => {
  const update = { before, file: [service('migrate', 'complete')], left, unwritten: [nightly('v2')] };
  expect(await finished(update, 'succeeded')).toMatchObject(expected);
  expect(await finished(update)).toMatchObject({ writes: [] });
});

test('without an outcome, a deploy waits for the migration that holds a schedule', async () => {
  const update = { before: [], file: [service('migrate', 'complete')], unwritten: [nightly('v2')] };
  expect(await finished(update)).toMatchObject({ isOpen: true });
});
