import { type JsonRequest, kindOfName } from '@berth/api';
import { expect, test } from 'vitest';
import { serviceLabel, stackLabel } from '../../compose/src/convert/object-parts.ts';
import type { DeployContext } from '../src/cluster/deploy-context.ts';
import { stackMembers } from '../src/cluster/stack-kinds.ts';
import type { StackPlan } from '../src/planning/stack-plan.ts';
import { planRemoval, releaseExternal, stackSurplus, surplusObjects } from '../src/planning/stack-pruning.ts';
import { displacedObjects } from '../src/planning/stack-transition.ts';

function object(kind: string, name: string, labels: object = {}) {
  return {
    apiVersion: kindOfName(kind)?.apiVersion,
    kind,
    metadata: { name, namespace: 'default', uid: `${kind}/${name}`, labels: { [stackLabel]: 'shop', ...labels } },
  };
}

/** What a deploy of the stack `shop` does to these objects. */
async function deployed(live: readonly ReturnType<typeof object>[], file: object = {}) {
  const released: string[] = [];
  const patches: unknown[] = [];
  const json = async ({ body, method, path, query }: JsonRequest): Promise<unknown> => {
    if (method === 'POST') return { status: { allowed: true } };
    const [plural, name = ''] = path.replace(/.*\/default\//, '').split('/');
    if (method === 'PATCH') return [released.push(name), patches.push(body)];
    const all = live.filter(({ kind }) => kindOfName(kind)?.plural === plural);
    if (name !== '') return all.find(({ metadata }) => metadata.name === name);
    const selector = query?.['labelSelector'];
    return {
      items: all.filter(({ metadata }) => !selector || selector === `${stackLabel}=${metadata.labels[stackLabel]}`),
    };
  };
  const context = {
    client: { json },
    terminal: { line() {} },
    namespace: 'default',
    stack: 'shop',
  } as unknown as DeployContext;
  const stack = {
    shared: [],
    services: [],
    external: [],
    inactive: new Set(),
    members: await stackMembers(context),
    ...file,
  } as unknown as StackPlan;
  await releaseExternal(context, stack);
  const removed = (await stackSurplus(context, stack)).flatMap(({ action, uid }) => (action === 'prune' ? uid : []));
  return { released, removed, patches };
}

const foreign = { [stackLabel]: 'other' };

test('a deploy removes what the file no longer has, except volumes, versions and services of other profiles', async () => {
  const wanted = object('Service', 'web');
  const live = [
    wanted,
    object('Service', 'old'),
    object('Secret', 'old'),
    object('Service', 'other', foreign),
    object('Service', 'debug', { [serviceLabel]: 'debug' }),
    object('Secret', 'old-1', { 'berth.dev/version-of': 'old' }),
    object('PersistentVolumeClaim', 'data'),
  ];
  const { removed } = await deployed(live, { shared: [wanted], inactive: new Set(['debug']) });
  expect(removed).toEqual(['Service/old', 'Secret/old']);
});

test('an object that has become external is released and not removed', async () => {
  const live = [object('Secret', 'a'), object('ConfigMap', 'a'), object('Secret', 'b', foreign), object('Secret', 'c')];
  const external = [...['a', 'b'].map((name) => ({ kind: 'Secret', name })), { kind: 'Unknown', name: 'c' }];
  expect(await deployed(live, { external })).toMatchObject({ released: ['a'], removed: ['ConfigMap/a', 'Secret/c'] });
});

test('after an interruption, only an object that the stack had before counts as released', async () => {
  const [own, replaced] = [object('Secret', 'own'), object('Secret', 'replaced')];
  const stored = [
    { ...own, metadata: { ...own.metadata, labels: {} } },
    { ...replaced, metadata: { ...replaced.metadata, labels: {}, uid: 'later' } },
  ];
  const json = async ({ path }: JsonRequest) => stored.find(({ metadata }) => path.endsWith(`/${metadata.name}`));
  const context = { client: { json }, namespace: 'default', stack: 'shop' } as unknown as DeployContext;
  const external = ['own', 'replaced', 'absent'].map((name) => ({ kind: 'Secret', name }));
  expect(await releaseExternal(context, { external, members: [own, replaced] } as never)).toEqual([stored[0]]);
});

const pod = { spec: { containers: [], volumes: [{ name: 'key', secret: { secretName: 'key' } }] } };
const workload = { spec: { template: pod } };

test.each([
  ['Deployment', workload],
  ['DaemonSet', workload],
  ['Job', workload],
  ['ReplicaSet', workload],
  ['ControllerRevision', { data: workload }],
  ['Pod', pod],
])('a Secret stays while a %s uses it', async (kind, fields) => {
  expect((await deployed([object('Secret', 'key'), { ...object(kind, 'user', foreign), ...fields }])).removed).toEqual(
    [],
  );
});

const mounting = (source: object, mount: object = {}) => ({
  containers: [{ volumeMounts: [{ name: 'other' }, { name: 'data', ...mount }] }],
  volumes: [{ name: 'data', ...source }],
});

test.each([
  [mounting({ persistentVolumeClaim: { claimName: 'data' } }), true],
  [mounting({ hostPath: { path: '/data' } }), true],
  [mounting({ hostPath: { path: '/data' } }, { readOnly: true }), false],
  [mounting({ hostPath: { path: '/var/run/docker.sock' } }), false],
  [mounting({ hostPath: { path: '/etc/localtime' } }), false],
  [mounting({ emptyDir: {} }), false],
  [{ containers: [{ ports: [{ hostPort: 80 }] }] }, true],
  [{ containers: [{ ports: [{ containerPort: 80 }] }] }, false],
  [{ containers: [], hostNetwork: true }, true],
])('a renamed service with %j stops before the rollout: %s', (spec, isFirst) => {
  const part = (kind: string, name: string, own?: object) => ({
    ...object(kind, name, { [serviceLabel]: name }),
    spec: { template: { spec: own } },
  });
  const services = [{ workload: part('Deployment', 'new', spec) }];
  const always = [part('HorizontalPodAutoscaler', 'new'), part('DaemonSet', 'new', spec)];
  const old = [part('Deployment', 'old', spec), part('Ingress', 'old')];
  const surplus = [
    ...always,
    ...old,
    part('Ingress', 'new'),
    part('Secret', 'old'),
    part('Deployment', 'cache', mounting({ hostPath: { path: '/cache' } })),
  ];
  const displaced = (before?: object) =>
    displacedObjects(
      surplus as never[],
      {
        services,
        live: new Map([['new', before && { workload: part('Deployment', 'new', before) }]]),
      } as unknown as StackPlan,
    );
  const expected = isFirst ? [...always, ...old] : always;
  expect([displaced(), displaced({ containers: [] }), displaced(spec)]).toEqual([expected, expected, always]);
});

test('with start-first, a change of mode displaces neither the workload nor its autoscaler', () => {
  const spec = { template: pod, updateStrategy: { rollingUpdate: { maxUnavailable: 0 } } };
  const part = (kind: string) => ({ ...object(kind, 'web', { [serviceLabel]: 'web' }), spec });
  const plan = { services: [{ workload: part('DaemonSet') }], live: new Map() } as unknown as StackPlan;
  expect(displacedObjects(['Deployment', 'HorizontalPodAutoscaler'].map(part) as never[], plan)).toEqual([]);
});

test.each([
  ['shop_data', { 'berth.dev/volume-name': 'shop_data' }],
  ['data', {}],
  [undefined, {}],
])('a claim that becomes external as the volume %s records the annotations %j', async (dockerName, annotations) => {
  const kind = 'PersistentVolumeClaim';
  const { patches } = await deployed([object(kind, 'data')], { external: [{ kind, name: 'data', dockerName }] });
  expect(patches).toEqual([{ metadata: { labels: { [stackLabel]: null }, annotations } }]);
});

test('a deploy of one service removes its own objects, and the versions that no release mounts', async () => {
  const release = btoa(JSON.stringify({ number: 1, versions: ['Secret/key-2'] }));
  const records = [{ ...object('Secret', 'shop.release.1'), data: { release } }];
  const json = async ({ path }: JsonRequest) => ({ items: path.endsWith('/secrets') ? records : [] });
  const context = { client: { json }, namespace: 'default', stack: 'shop' } as unknown as DeployContext;
  const stack = { shared: [], services: [], external: [], inactive: new Set(), selected: new Set(['web']) };
  const members = [
    ...['web', 'db'].map((name) => object('Service', name, { [serviceLabel]: name })),
    ...['key-1', 'key-2'].map((name) => object('Secret', name, { 'berth.dev/version-of': 'key' })),
  ];
  const surplus = await planRemoval(context, surplusObjects(context, stack as never, members as never), 'succeeded');
  expect(surplus.map(({ action, uid }) => `${action} ${uid}`)).toEqual(['prune Service/web', 'prune Secret/key-1']);
});
