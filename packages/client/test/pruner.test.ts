import { type ApiObject, type JsonClient, type JsonRequest, kindOfName } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { expect, test } from 'vitest';
import { pathOf } from '../src/basics.ts';
import { planPruning, prune, type RolloutOutcome } from '../src/index.ts';

function resourceOf(kind: string) {
  const group =
    kind === 'HTTPRoute' ? 'gateway.networking.k8s.io' : kind === 'Middleware' ? 'traefik.io' : 'example.com';
  const usual = { apiVersion: `${group}/v1`, group, namespaced: true, plural: `${kind.toLowerCase()}s` };
  const known = kindOfName(kind) ?? usual;
  return { ...known, kind, groupVersion: known.apiVersion, singular: kind, shortNames: [], categories: [] };
}

/** `title` is `KIND/NAME`, and also the UID. */
function object(title: string, fields: object = {}, metadata: object = {}): ApiObject {
  const [kind = '', name = ''] = title.split('/');
  const { apiVersion, namespaced } = resourceOf(kind);
  return {
    apiVersion,
    kind,
    ...fields,
    metadata: { name, uid: title, ...(namespaced && { namespace: 'shop' }), ...metadata },
  };
}

function ownedBy(title: string): object {
  const { apiVersion, kind, metadata } = object(title);
  return { ownerReferences: [{ apiVersion, kind, ...metadata }] };
}

interface Given {
  readonly rollout?: RolloutOutcome;
  /** The end of a path. */
  readonly forbidden?: string;
  readonly unwritten?: readonly ApiObject[];
}

function planned(removed: readonly ApiObject[], others: readonly ApiObject[] = [], given: Given = {}) {
  const all = [...removed, ...others];
  const json = async ({ path }: JsonRequest) => {
    if (path.endsWith(given.forbidden ?? '?')) throw new ApiFailure(403, 'Forbidden', '');
    const one = all.find(({ kind, metadata }) => path === pathOf(resourceOf(kind), metadata.namespace, metadata.name));
    const items = all.filter(({ kind, metadata }) =>
      [metadata.namespace, undefined].some((each) => path === pathOf(resourceOf(kind), each)),
    );
    return one ?? { items };
  };
  const kinds = ['Pod', 'Ingress', 'PersistentVolume', 'PersistentVolumeClaim', ...all.map(({ kind }) => kind)];
  const candidates = removed.map((each) => ({
    object: each,
    target: { resource: resourceOf(each.kind), namespace: each.metadata.namespace, name: each.metadata.name ?? '' },
  }));
  return planPruning({ json } as JsonClient, {
    known: kinds.map(resourceOf),
    candidates,
    rollout: 'succeeded',
    ...given,
  });
}

/** In the order of `removed`. */
async function reasons(...[removed, ...rest]: Parameters<typeof planned>) {
  const surplus = await planned(removed, ...rest);
  return surplus
    .toSorted((one, other) => removed.indexOf(one.object) - removed.indexOf(other.object))
    .map((each) => (each.action === 'prune' ? 'pruned' : each.reason));
}

const labels = { app: 'web' };
const spec = {
  serviceAccountName: 'old',
  priorityClassName: 'old',
  containers: [{ envFrom: [{ secretRef: { name: 'old' } }] }],
};
const workload = { spec: { template: { metadata: { labels }, spec } } };
const pod = (phase = 'Running') => object('Pod/web', { spec, status: { phase } }, { labels });
const secret = object('Secret/old');
const ingress = (key: string, value: string) => object('Ingress/web', {}, { annotations: { [key]: value } });
const routed = (value: string) => ingress('traefik.ingress.kubernetes.io/router.middlewares', value);

test.each([
  ['helm.sh/resource-policy', 'keep', 'delete'],
  ['kustomize.toolkit.fluxcd.io/prune', 'disabled', 'enabled'],
  ['argocd.argoproj.io/sync-options', 'Validate=false, Prune=false', 'PruneLast=true'],
])('%s: %s keeps an object and what it uses', async (key, keeping, other) => {
  const marked = (value: string) =>
    reasons([object('Deployment/web', workload, { annotations: { [key]: value } }), secret]);
  expect(await marked(keeping)).toEqual([`it has ${key}: ${keeping}`, 'Deployment web uses it']);
  expect(await marked(other)).toEqual(['pruned', 'pruned']);
});

test.each([
  ['Database/main', 'Shard/a', 'PersistentVolumeClaim/a-data', true],
  ['ClusterRole/main', 'Shard/a', 'PersistentVolumeClaim/data', true],
  ['ClusterRole/main', 'ClusterRole/a', 'PersistentVolume/data', true],
  ['Job/main', 'Pod/a', 'PersistentVolumeClaim/data', true],
  ['Job/main', 'Pod/a', 'PersistentVolumeClaim/a-ephemeral', false],
])('%s owns %s, which owns %s: kept is %s', async (top, middle, data, isKept) => {
  const others = [object(middle, { spec: { containers: [] } }, ownedBy(top)), object(data, {}, ownedBy(middle))];
  expect(await reasons([object(top), secret], others)).toEqual([
    isKept ? `${data.replace('/', ' ')} would be deleted with it` : 'pruned',
    'pruned',
  ]);
});

test.each([
  ['Service', 'persistentvolumeclaims', false],
  ['Middleware', 'persistentvolumeclaims', false],
  ['Database', 'persistentvolumeclaims', true],
  ['Database', 'v1/persistentvolumeclaims', false],
  ['Database', 'ingresses', false],
  ['Secret', 'ingresses', false],
  ['RouteMiddleware', 'ingresses', true],
  ['RouteMiddleware', 'pods', false],
  ['Database', 'shards/a', true],
  ['Database', 'shards', false],
  ['Database', 'persistentvolumes', false],
])('a %s, if %s may not be read: kept is %s', async (kind, forbidden, isKept) => {
  const others = [
    object('Shard/a', {}, ownedBy('Unknown/a')),
    object('PersistentVolumeClaim/data', {}, ownedBy('Shard/a')),
  ];
  const [reason] = await reasons([object(`${kind}/old`), object('ClusterRole/old')], others, { forbidden });
  expect(reason).toMatch(isKept ? 'you may not read' : 'pruned');
});

test.each<readonly [string, ApiObject]>([
  ['Secret/old', pod()],
  ['PriorityClass/old', pod()],
  ...['Deployment', 'ReplicaSet', 'StatefulSet', 'DaemonSet', 'Job'].map(
    (kind) => ['Secret/old', object(`${kind}/web`, workload)] as const,
  ),
  ['Secret/old', object('ControllerRevision/web', { data: workload })],
  ['Secret/old', object('CronJob/web', { spec: { jobTemplate: workload } })],
  ['Secret/old', object('ServiceAccount/web', { imagePullSecrets: [{ name: 'old' }] })],
  ['Secret/old', object('RouteMiddleware/web', { spec: { basicAuth: { secret: 'old' } } })],
  ['Secret/old', ingress('nginx.ingress.kubernetes.io/auth-secret', 'shop/old')],
  ['Middleware/old', routed('a, shop-old@kubernetescrd')],
  ['RouteMiddleware/old.stack.docker', routed('old@docker')],
  ['RouteMiddleware/old.stack.docker', routed('old.stack.docker')],
  ['RouteMiddleware/old', object('RouteMiddleware/web', { spec: { chain: { middlewares: [{ name: 'old' }] } } })],
  [
    'RouteMiddleware/old',
    object('HTTPRoute/web', { spec: { rules: [{ filters: [{ extensionRef: { name: 'old' } }] }] } }),
  ],
])('%s is kept while another object uses it (%#)', async (title, user) => {
  expect(await reasons([object(title), object(`${title}2`)], [user])).toEqual([`${user.kind} web uses it`, 'pruned']);
});

test('finished pods, autoscalers and the revisions of a pruned workload keep nothing', async () => {
  const autoscaler = object('HorizontalPodAutoscaler/web', { spec: { scaleTargetRef: { name: 'web' } } });
  const others = [pod('Succeeded'), autoscaler, object('ReplicaSet/web', workload, ownedBy('Deployment/web'))];
  expect(await reasons([secret, object('Deployment/web', workload)], others)).toEqual(['pruned', 'pruned']);
});

test('a kept binding keeps its ClusterRole', async () => {
  const binding = object('RoleBinding/web', {
    roleRef: { kind: 'ClusterRole', name: 'old' },
    subjects: [{ name: 'old' }],
  });
  const [reason] = await reasons([object('ClusterRole/old'), binding, object('ServiceAccount/old')], [pod()]);
  expect(reason).toBe('RoleBinding web uses it');
});

test('a kept account keeps its rights, and those of an account in the files can be revoked', async () => {
  const rights = [
    object('Role/old'),
    object('RoleBinding/old', { roleRef: { name: 'old' }, subjects: [{ name: 'old' }] }),
  ];
  const account = object('ServiceAccount/old');
  expect(await reasons([...rights, account], [pod()])).toEqual([
    'RoleBinding old uses it',
    'ServiceAccount old uses it',
    'Pod web uses it',
  ]);
  expect(await reasons([...rights, secret], [account, pod()])).toEqual(['pruned', 'pruned', 'Pod web uses it']);
});

test.each([
  ['NetworkPolicy', { podSelector: {} }, { podSelector: { matchLabels: { app: 'db' } } }],
  ['NetworkPolicy', { policyTypes: ['Ingress', 'Egress'] }, { policyTypes: ['Ingress'] }],
  ['NetworkPolicy', { egress: [{}] }, {}],
  ['PodDisruptionBudget', { selector: { matchLabels: labels } }, {}],
])('a %s with %j is kept until another one protects its pods', async (kind, fields, weaker) => {
  const old = object(`${kind}/old`, { spec: fields });
  const beside = (other: object) =>
    reasons([old], [pod(), object('Deployment/web', { spec: fields }), object(`${kind}/new`, { spec: other })]);
  expect([await beside(weaker), await beside(fields)]).toEqual([['it protects Pod web'], ['pruned']]);
  expect(await reasons([old], [], { unwritten: [object('Pod/web', { spec }, { labels, namespace: 'bank' })] })).toEqual(
    ['pruned'],
  );
});

test('a budget does not replace a policy', async () => {
  const budget = object('PodDisruptionBudget/web', { spec: { selector: {} } });
  expect(await reasons([object('NetworkPolicy/old')], [pod(), budget])).toEqual(['it protects Pod web']);
});

test('a dry run decides with the objects of the files, except malformed ones', async () => {
  const unwritten = [object('Deployment/web'), object('Pod/malformed')];
  expect(await reasons([secret], [object('Deployment/web', workload)], { unwritten })).toEqual(['pruned']);
});

test.each<[RolloutOutcome, ApiObject, string]>([
  ['failed', object('Job/a'), 'postpone postpone postpone'],
  ['unknown', object('DaemonSet/a', { status: { numberReady: 0 } }), 'prune prune prune'],
  ['unknown', object('DaemonSet/a', { status: { numberReady: 1 } }), 'postpone postpone prune'],
  ['unknown', object('Deployment/a', { status: { readyReplicas: 1 } }), 'postpone postpone prune'],
  ['unknown', object('Pod/a', { spec: { containers: [] }, status: { phase: 'Running' } }), 'postpone postpone prune'],
  ['unknown', object('HorizontalPodAutoscaler/a', { spec: { minReplicas: 0 } }), 'postpone postpone prune'],
  ['unknown', object('ReplicaSet/a', {}, { annotations: { 'berth.dev/proven': 'true' } }), 'postpone postpone prune'],
])('after a rollout whose outcome is %s, whatever may serve stays (%#)', async (rollout, other, actions) => {
  const removed = [object('Namespace/a'), object('Deployment/cache', workload), secret, object('ConfigMap/unused')];
  expect((await planned(removed, [other], { rollout })).map(({ action }) => action).join(' ')).toBe(
    `release ${actions}`,
  );
});

test('restricted routes, guards and configuration are deleted only when the pods are gone', async () => {
  const admin = object('Ingress/admin', {}, { annotations: { 'nginx.ingress.kubernetes.io/auth-url': '' } });
  const surplus = await planned([
    secret,
    object('NetworkPolicy/policy'),
    routed('a'),
    admin,
    object('Namespace/kept'),
    object('Deployment/pods', workload),
    object('Ingress/open'),
  ]);
  const steps: unknown[] = [];
  const json = async ({ body, method, path }: JsonRequest) => {
    if (method === undefined)
      return object(path.endsWith('kept') ? 'Namespace/kept' : steps.includes('pause') ? 'Pod/a' : 'Deployment/pods');
    expect(body).toMatchObject({ propagationPolicy: 'Foreground' });
    return steps.push(path.split('/').at(-1));
  };
  const pause = async () => expect(steps.push('pause')).toBeLessThan(9);
  await prune({ json } as JsonClient, surplus, { dryRun: false, pause, onDone() {} });
  expect(steps).toEqual(['open', 'pods', 'pause', 'web', 'admin', 'old', 'policy']);
});

test('an object does not hide a user of the same name, and without a stopped pod the order stays', async () => {
  const unwritten = [object('Service/web'), object('Pod/web', { spec }, { namespace: 'bank' })];
  const removed = [
    secret,
    object('Service/old'),
    object('Job/kept', { spec: { template: { spec: { containers: [] } } } }, ownedBy('Shard/a')),
  ];
  expect((await planned(removed, [pod()], { unwritten })).map(({ action }) => action)).toEqual([
    'keep',
    'prune',
    'keep',
  ]);
});

test.each([
  ['ReplicaSet', 'Deployment'],
  ['ControllerRevision', 'DaemonSet'],
  ['Job', 'CronJob'],
  ['Pod', 'ReplicationController'],
])('an unreadable %s keeps configuration and guards only beside a %s', async (hidden, kind) => {
  const removed = [secret, object('NetworkPolicy/old'), object('Service/old')];
  const forbidden = `/${resourceOf(hidden).plural}`;
  const beside = (...titles: string[]) =>
    reasons(
      removed,
      [`${hidden}/a`, 'Ingress/a', ...titles].map((title) => object(title)),
      { forbidden },
    );
  const kept = expect.stringContaining('you may not read');
  expect(await beside(`${kind}/web`)).toEqual([kept, kept, 'pruned']);
  expect(await beside()).toEqual(['pruned', 'pruned', 'pruned']);
});
