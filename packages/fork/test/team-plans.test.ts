import { type PersistentVolume, resources } from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import { withCopy, withImage } from '@berth/api/images';
import { volumeCopiesOf, withVolumeCopies } from '@berth/api/volume-copy';
import type { ClusterExport } from '@berth/control-plane';
import { type PlanRun, parsePlanRequest } from '@berth/scenario';
import { beforeAll, describe, expect, test } from 'vitest';
import { applyAll } from '../../../test/support/fork/forked-state.ts';
import { exportCluster } from '../../control-plane/src/rest/export/cluster-export.ts';
import { modelContext } from '../src/fork/machines.ts';
import { type Fork, forkStateOf, openSimulatedCluster, planForks } from '../src/forks.ts';
import { ingress, pathTo } from './compared-shop.ts';

// Each case runs on the exports of an administrator and of teams. A team gets the same result, or none.

const marker = 'othersecret';
const loaded = (tag: number): string => `berth.local/shop/loaded:${tag}`;
const object = (apiVersion: string, kind: string, name: string, fields: object = {}, metadata: object = {}) => ({
  ...{ apiVersion, kind, metadata: { name, ...metadata } },
  ...fields,
});
const claimSpec = (storage = '1Gi') => ({ accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } });
const claim = (name: string, spec: object = {}) =>
  object('v1', 'PersistentVolumeClaim', name, { spec: { ...claimSpec(), ...spec } });

function workload(kind: string, name: string, container: object, pod: object = {}, spec: object = {}): object {
  const labels = { app: name };
  const containers = [{ name, image: `${name}:1`, ports: [{ containerPort: 80 }], ...container }];
  const template = { metadata: { labels }, spec: { containers, ...pod } };
  return object('apps/v1', kind, name, { spec: { replicas: 1, selector: { matchLabels: labels }, template, ...spec } });
}

function statefulSet(name: string, container: object, pod: object, annotations: object = {}): object {
  const volumeClaimTemplates = [{ metadata: { name: 'data', annotations }, spec: claimSpec() }];
  return workload('StatefulSet', name, container, pod, { serviceName: name, volumeClaimTemplates });
}

const standby = { 'berth.dev/standby-interval': '1h', 'berth.dev/failover-after': '60s' };
const files = { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'files' } }] };
const shapes = {
  stateless: (container = {}, pod = {}) => workload('Deployment', 'stateless', container, pod),
  claim: (container = {}, pod = {}) => workload('Deployment', 'claim', container, { ...files, ...pod }),
  stateful: (container = {}, pod = {}) => statefulSet('stateful', container, pod),
  standby: (container = {}, pod = {}) => statefulSet('standby', container, pod, standby),
  sleeping: (container = {}, pod = {}) => workload('Deployment', 'sleeping', container, pod, { replicas: 0 }),
  loaded: (container = {}, pod = {}) => workload('Deployment', 'loaded', { image: loaded(1), ...container }, pod),
};
type Shape = keyof typeof shapes;
const names = Object.keys(shapes) as Shape[];

const teams = ['editor', 'planner', 'editor of 0.2.0', 'planner of 0.2.0'] as const;
const exports = {} as Record<(typeof teams)[number] | 'admin', ClusterExport>;
const pods: Record<string, { readonly name: string; readonly node: string }> = {};

beforeAll(async () => {
  const topology = { dataCenters: 3, nodesPerDataCenter: 1, servers: 3, demo: false };
  await using cluster = await openSimulatedCluster(topology, Date.UTC(2026, 0, 1));
  await populate(cluster);
  for (const { metadata, spec } of cluster.core.cache.of(resources.pods).list('shop'))
    pods[metadata.labels?.['app'] ?? ''] = { name: metadata.name, node: spec.nodeName ?? '' };
  for (const user of ['admin', 'editor', 'planner'] as const) exports[user] = await exportOf(cluster, user);
  // Servers of 0.2.0 export no reduced volumes and classes.
  for (const user of ['editor', 'planner'] as const) {
    const objects = exports[user].objects.filter(
      ({ key }) => !/^\/registry\/(persistentvolumes\/|storageclasses)/.test(key),
    );
    exports[`${user} of 0.2.0`] = { ...exports[user], objects };
  }
});

async function populate(cluster: Fork): Promise<void> {
  const { core, world } = cluster;
  const binding = (kind: string, role: string, ...users: readonly string[]) =>
    object('rbac.authorization.k8s.io/v1', kind, 'team', {
      roleRef: { kind: 'ClusterRole', name: role },
      subjects: users.map((name) => ({ kind: 'User', name })),
    });
  await applyAll(cluster, 'default', [
    ...['shop', marker].map((name) => object('v1', 'Namespace', name)),
    object('scheduling.k8s.io/v1', 'PriorityClass', 'high', { value: 10 }),
    object('storage.k8s.io/v1', 'StorageClass', marker, { provisioner: 'example.com/disk' }),
    binding('ClusterRoleBinding', 'berth:capacity-viewer', 'planner'),
  ]);
  await applyAll(cluster, marker, [statefulSet(marker, {}, {})]);
  const namespaceUid = core.cache.of(resources.namespaces).get('shop')?.metadata.uid ?? '';
  const record = (tag: number) =>
    withCopy(
      withImage(undefined, { image: loaded(tag), architecture: 'amd64', contentId: `${tag}`, namespaceUid }),
      'node-1',
    );
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'sleeping' };
  const requests = {
    describedObject: { apiVersion: 'v1', kind: 'Service', name: 'sleeping' },
    metric: { name: ingressMetrics.requestRate },
    target: { type: 'AverageValue', averageValue: '50' },
  };
  await applyAll(cluster, 'shop', [
    ...[binding('RoleBinding', 'edit', 'editor', 'planner'), record(1), record(2), claim('files')],
    ...names.flatMap((name) => [
      shapes[name](),
      object('v1', 'Service', name, { spec: { selector: { app: name }, ports: [{ port: 80 }] } }),
      ingress(name, `${name}.test`, [pathTo('/', name)]),
    ]),
    object('autoscaling/v2', 'HorizontalPodAutoscaler', 'sleeping', {
      spec: { scaleTargetRef, minReplicas: 0, maxReplicas: 2, metrics: [{ type: 'Object', object: requests }] },
    }),
  ]);
  await world.runFor(60_000);
  const volumeOf = (key: string) => core.cache.of(resources.persistentVolumeClaims).get(key)?.spec?.volumeName ?? '';
  await applyAll(cluster, 'shop', [claim('foreign', { volumeName: volumeOf(`${marker}/data-${marker}-0`) })]);
  // Modelled nodes make no copies.
  const complete = { directory: 'copy', asOfMs: world.clock.wallMs(), durationMs: 1, isConsistent: true };
  const withStandby = (volume: PersistentVolume) => {
    const { nodeName = '' } = volumeCopiesOf(volume).standby ?? {};
    const fence = { id: 'fence', seconds: 30, isConfirmed: true };
    const labelled = { ...volume, metadata: { ...volume.metadata, labels: { note: marker } } };
    return withVolumeCopies(labelled, { standby: { nodeName, spare: 'spare', complete, fence } });
  };
  const name = volumeOf('shop/data-standby-0');
  await world.run(core.registry.modify(resources.persistentVolumes, { name }, 'object', withStandby, modelContext));
  await world.runFor(30_000);
}

async function exportOf({ core, state: { header }, world }: Fork, user: string): Promise<ClusterExport> {
  const server = { ...core, clusterInfo: { serverName: 'server-1' } } as unknown as Parameters<typeof exportCluster>[0];
  const settings = {
    ...header,
    monitor: { check: async () => ({ servers: [], problems: [] }) },
    usage: { get: () => undefined },
    caBundle: () => header.caBundle,
  };
  const requester = { user, groups: [user === 'admin' ? 'system:masters' : 'system:authenticated'] };
  return await world.run(exportCluster(server, settings, { requester, at: undefined, withSecrets: [] }));
}

async function runAs(user: keyof typeof exports, request: object, isDrill = false): Promise<PlanRun> {
  const host = { mayWrite: async () => true, onRun: () => undefined, settleLimitMs: 100_000 };
  const parsed = { ...parsePlanRequest({ namespace: 'shop', ...request }), ...(isDrill && { isDrill }) };
  return (await planForks(forkStateOf(exports[user]), parsed, host)).runs[0] ?? expect.unreachable();
}

const failuresOf = ({ findings }: PlanRun): readonly string[] =>
  findings
    .filter(({ severity, subject }) => severity === 'failure' && !subject.includes(marker))
    .map(({ subject }) => subject);
const apply = (...objects: readonly object[]) => ({ steps: [{ apply: { objects } }] });

/** Returns the teams for which every check was judged. */
async function compare(request: object, users: readonly (typeof teams)[number][], isDrill = false) {
  const admin = await runAs('admin', request, isDrill);
  const judged: string[] = [];
  for (const user of users) {
    const run = await runAs(user, request, isDrill);
    const { checks, findings, unjudgedChecks = [], workloads } = run;
    const text = `${user}: ${JSON.stringify(findings)}\nadmin: ${JSON.stringify(admin.findings)}`;
    expect(failuresOf(admin), text).toEqual(expect.arrayContaining([...failuresOf(run)]));
    const passed = checks.filter(({ holds }) => holds).map(({ kind }) => kind);
    expect(
      admin.checks.filter(({ holds, kind }) => !holds && passed.includes(kind)),
      text,
    ).toEqual([]);
    for (const { id, openSinceMs } of workloads.filter(({ isUnjudged }) => !isUnjudged))
      if (openSinceMs !== undefined)
        expect(admin.workloads.find((each) => each.id === id)?.openSinceMs, text).toBeDefined();
    expect(JSON.stringify(run)).not.toContain(marker);
    if (unjudgedChecks.length > 0) continue;
    expect([run.grade, failuresOf(run)], text).toEqual([admin.grade, failuresOf(admin)]);
    judged.push(user);
  }
  return { admin, judged };
}

describe.each(names)('the shape %s', (name) => {
  const users = teams.slice(0, name === 'standby' ? 4 : 2);

  test.each([
    ['a new image', { image: name === 'loaded' ? loaded(2) : 'next:2' }, true],
    ['requests that fit on no node', { resources: { requests: { cpu: '64' } } }, false],
  ])('in a plan with %s', async (_title, container, passes) => {
    const { admin, judged } = await compare(apply(shapes[name](container)), users);
    expect([failuresOf(admin).length === 0, judged]).toEqual([passes, expect.arrayContaining(['planner'])]);
  });

  if (name === 'sleeping') return;

  test('in a plan that loses its node', async () => {
    const { admin, judged } = await compare(
      { steps: [{ lose: { node: pods[name]?.node } }] },
      users.filter((user) => user.startsWith('planner')),
    );
    const { readyAtEnd } = admin.workloads.find((each) => each.name === name) ?? {};
    expect([readyAtEnd, judged[0]]).toEqual([['claim', 'stateful'].includes(name) ? 0 : 1, 'planner']);
  });

  test('in a drill that deletes its pod', async () => {
    const steps = [{ deletePod: { pod: `shop/${pods[name]?.name}` } }];
    const { admin, judged } = await compare(
      { steps, checks: [{ recovered: { namespace: 'shop', within: '100ms' } }] },
      users,
      true,
    );
    expect([admin.grade, judged.slice(0, 2)]).toEqual(['C', ['editor', 'planner']]);
  });
});

test.each<[string, () => object]>([
  ['a new StatefulSet', () => apply(statefulSet('new', {}, {}))],
  ['a withheld priority class', () => apply(shapes.stateless({}, { priorityClassName: 'high' }))],
  ['a drain', () => ({ steps: [{ drain: { node: pods['standby']?.node } }] })],
  [
    'the loss of the leader',
    () => ({ steps: [{ lose: { zone: 'dc-1' } }], checks: [{ quorumHolds: { within: '1ms' } }] }),
  ],
])('a team with the capacity role plans %s', async (_title, request) => {
  await compare(request(), ['planner', 'planner of 0.2.0']);
});

test('a team may expand a claim as far as its class allows', async () => {
  await compare(apply(claim('files', claimSpec('2Gi'))), ['editor', 'planner']);
});

test('the finding of a quota does not blame a loaded image', async () => {
  const quota = object('v1', 'ResourceQuota', 'pods', { spec: { hard: { pods: '7' } } });
  const steps = [...apply(quota).steps, { wait: '5s' }, { scale: { object: 'deployment/loaded', replicas: 9 } }];
  const messages = async (user: keyof typeof exports) =>
    (await runAs(user, { steps })).findings.map(({ message }) => message.replace(/"[^"]*"/, ''));
  expect(await messages('editor')).toEqual(await messages('admin'));
});

test('reduced volumes and classes name neither another team nor a node that the user does not know', () => {
  const textOf = (user: keyof typeof exports, key: RegExp): string =>
    exports[user].objects.flatMap((kv) => (key.test(kv.key) ? Buffer.from(kv.value).toString() : [])).join('\n');
  const volumes = /\/persistentvolumes\//;
  for (const user of ['editor', 'planner'] as const) {
    expect(textOf(user, /./)).not.toContain(marker);
    expect(textOf(user, volumes).split('\n')).toHaveLength(3);
  }
  const nodesIn = (user: keyof typeof exports) => new Set(textOf(user, volumes).match(/node-\d/g));
  expect(nodesIn('editor')).toEqual(new Set(['claim', 'stateful', 'standby'].map((name) => pods[name]?.node)));
  expect(textOf('editor', volumes)).not.toContain('spare');
});
