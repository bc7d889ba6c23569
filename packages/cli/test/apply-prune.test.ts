import type { Secret } from '@berth/api';
import { afterAll, expect, test } from 'vitest';
import { RegistryClient } from '../../../test/support/commands/registry-client.ts';
import { ApiFailure, type ApiRequest } from '../src/client/api-client.ts';
import { apply } from '../src/commands/apply.ts';
import { planRequestOf } from '../src/plan/plan-request.ts';
import { restore } from '../src/restore/restore.ts';
import { configMap, object, openVirtualCiCluster, workload } from './ci-cluster.ts';
import { recordingTerminal } from './cluster-fixture.ts';

const cluster = await openVirtualCiCluster();
afterAll(() => cluster[Symbol.asyncDispose]());

const pruning = { prune: true, applyset: 'shop' };
const core = (namespace: string, rest: string) => `/api/v1/namespaces/${namespace}/${rest}`;
const configMaps = async (namespace: string) =>
  (await cluster.names(core(namespace, 'configmaps'))).filter((name) => name !== 'kube-root-ca.crt');
const service = object('Service', 'web', { spec: { selector: { app: 'web' }, ports: [{ port: 80 }] } });

/** Records its writes, and fails from the write with the number `failsAt` on. */
class WatchedClient extends RegistryClient {
  readonly writes: ApiRequest[] = [];
  failsAt = Infinity;
  forbidden: RegExp | undefined;

  override json<T>(request: ApiRequest): Promise<T> {
    if (request.method !== undefined && this.writes.push(request) >= this.failsAt)
      return Promise.reject(new Error('interrupted'));
    if (this.forbidden?.test(request.path)) return Promise.reject(new ApiFailure(403, 'Forbidden', 'denied'));
    return super.json(request);
  }
}
const watchedClient = () => new WatchedClient(cluster);

test('dry runs and a plan name the deletions that the apply then makes, routes first', async () => {
  const backend = { service: { name: 'web', port: { number: 80 } } };
  const route = object('Ingress', 'web', { spec: { defaultBackend: backend } }, 'networking.k8s.io/v1');
  const policy = object('NetworkPolicy', 'web', { spec: { podSelector: {} } }, 'networking.k8s.io/v1');
  await cluster.apply('dry', [policy, configMap('a'), configMap('b'), service, route], pruning);
  const input = [configMap('a'), configMap('c')];
  const pruned = ['ingress.networking.k8s.io/web', 'configmap/b', 'service/web', 'networkpolicy.networking.k8s.io/web'];
  const expected = ['configmap/a unchanged', 'configmap/c created', ...pruned.map((name) => `${name} pruned`)];
  using client = watchedClient();
  const linesOf = async (dryRun: boolean | 'client') =>
    (await cluster.apply('dry', input, { ...pruning, dryRun }, client)).lines.slice(0, -1);
  expect(await linesOf('client')).toEqual(expected.map((line) => `${line} (dry run)`));
  const filename = [await cluster.file('plan.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: input }))];
  const context = { ...cluster.contextOf(), client };
  const { steps } = await planRequestOf(context, { ...pruning, filename, namespace: 'dry' });
  expect(steps.slice(1)).toMatchObject(
    ['ingresses.networking.k8s.io', 'configmaps', 'services', 'networkpolicies.networking.k8s.io'].map((type) => ({
      action: { kind: 'delete', object: { type, namespace: 'dry' } },
    })),
  );
  expect(client.writes).toEqual([]);
  expect(await linesOf(true)).toEqual(expected.map((line) => `${line} (server dry run)`));
  expect(await configMaps('dry')).toEqual(['a', 'b']);
  expect(await linesOf(false)).toEqual(expected);
  expect([await configMaps('dry'), await cluster.names(core('dry', 'services'))]).toEqual([['a', 'c'], []]);
});

test('data, objects of other owners and copies of the label are kept', async () => {
  const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const node = await cluster.client.json<Secret>({ path: '/api/v1/nodes/a' });
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name: 'a', uid: node.metadata.uid }];
  const before = [
    object('Namespace', 'extra'),
    object('PersistentVolumeClaim', 'data', { spec: claimSpec }),
    workload('StatefulSet', 'db', 'db:1', {
      spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' } },
    }),
    configMap('owned', { ownerReferences }),
    configMap('helm', { annotations: { 'meta.helm.sh/release-name': 'chart' } }),
    object('Endpoints', 'manual'),
  ];
  expect((await cluster.apply('kept', [service, ...before], pruning)).code).toBe(0);
  await cluster.apply('kept', [configMap('other')], { prune: true, applyset: 'configmaps/second' });
  await cluster.eventually(() => cluster.client.json({ path: core('kept', 'endpoints/web') }));
  const leaves = 'it leaves the set, and `berth delete` removes it';
  expect((await cluster.apply('kept', [service], pruning)).lines).toEqual([
    'service/web unchanged',
    'configmap/helm kept, because it belongs to the Helm release chart',
    'configmap/owned kept, because it belongs to Node a',
    'endpoints/manual pruned',
    `namespace/extra kept, because it can hold data; ${leaves}`,
    `persistentvolumeclaim/data kept, because it can hold data; ${leaves}`,
    `statefulset.apps/db kept, because its claims would be deleted with it; ${leaves}`,
  ]);
  expect(await configMaps('kept')).toEqual(['helm', 'other', 'owned', 'second']);
  expect(
    await cluster.names(`${core('kept', 'persistentvolumeclaims')}?labelSelector=!applyset.kubernetes.io/part-of`),
  ).toEqual(['data']);
});

test('nothing is pruned after a rejected object, or with input that is empty or unreadable', async () => {
  await cluster.apply('guards', [configMap('a'), configMap('b')], pruning);
  const { code, lines } = await cluster.apply('guards', [configMap('a'), configMap('Invalid')], pruning);
  expect([code, lines.at(-1)]).toEqual([1, 'berth: nothing was pruned']);
  expect((await cluster.apply('guards', [configMap('a'), object('Unknown', 'b')], pruning)).code).toBe(1);
  await expect(cluster.apply('guards', [], pruning)).rejects.toThrow('no objects found');
  const some = await cluster.file('some.json', JSON.stringify(configMap('a')));
  const withSecond = (second: string) => cluster.apply('guards', [], { ...pruning, filename: [some, second] });
  await expect(withSecond(await cluster.file('empty.yaml', ''))).rejects.toThrow('empty.yaml: no objects found');
  await expect(withSecond('missing.yaml')).rejects.toThrow('nothing was applied or pruned');
  expect(await configMaps('guards')).toEqual(['a', 'b']);
});

test.each<[object, string]>([
  [{ prune: true }, '--prune and --applyset NAME must be used together'],
  [{ applyset: 'shop' }, '--prune and --applyset NAME must be used together'],
  [{ timeout: 5 }, '--timeout requires --wait'],
  [{ prune: true, applyset: 'pods/shop' }, 'expected NAME, secrets/NAME or configmaps/NAME'],
  [{ prune: true, applyset: 'password' }, 'secret/password in the namespace refused exists, and is not the parent'],
  [{ prune: true, applyset: 'configmaps/new' }, 'the input has configmap/new, which would record the set'],
  [{ prune: true, applyset: 'second' }, 'configmap/a belongs to another ApplySet'],
])('%j is refused before any write', async (options, message) => {
  await cluster.apply('refused', [configMap('a'), object('Secret', 'password')], pruning);
  using client = watchedClient();
  await expect(cluster.apply('refused', [configMap('new'), configMap('a')], options, client)).rejects.toThrow(message);
  expect(client.writes).toEqual([]);
});

test.each([1, 2, 3, 4, 5])('the next run repairs one that was interrupted at write %i', async (failsAt) => {
  const namespace = `interrupted-${failsAt}`;
  await cluster.apply(namespace, [configMap('a'), service], pruning);
  using client = Object.assign(watchedClient(), { failsAt });
  const outcome = await cluster.apply(namespace, [object('Secret', 'b')], pruning, client).catch(() => ({ code: 1 }));
  expect(outcome.code).toBe(1);
  expect((await cluster.apply(namespace, [object('ServiceAccount', 'c')], pruning)).code).toBe(0);
  const left = ['secrets', 'services'].map((plural) => cluster.names(core(namespace, plural)));
  expect([await configMaps(namespace), ...(await Promise.all(left))]).toEqual([[], ['shop'], []]);
});

test('a set may create its own namespace, and span others', async () => {
  const run = async (namespace: string | undefined, ...items: readonly object[]) => {
    const filename = [await cluster.file('wide.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))];
    const options = { ...pruning, filename, dryRun: false, ...(namespace && { namespace }) };
    const { client, terminal, world } = cluster.contextOf();
    return apply(client, terminal, world, options);
  };
  expect(await run('fresh', configMap('a'), object('Namespace', 'fresh'))).toBe(0);
  expect(await run(undefined, configMap('b'), configMap('b', { namespace: 'fresh' }))).toBe(0);
  expect(await configMaps('fresh')).toEqual(['a', 'b']);
  expect(await run(undefined, configMap('b'))).toBe(0);
  expect(await configMaps('fresh')).toEqual(['a']);
});

const release = (name: string, image: string, annotations = {}) => [
  configMap(name),
  workload('Deployment', 'web', image, { annotations, container: { envFrom: [{ configMapRef: { name } }] } }),
];

test('without --wait, a Service is pruned only after a success, and a ConfigMap only after its revision', async () => {
  const left = async () => [...(await configMaps('undo')), ...(await cluster.names(core('undo', 'services')))];
  await cluster.apply('undo', [...release('v1', 'web:1'), service], { ...pruning, wait: true });
  expect((await cluster.apply('undo', release('v2', 'web:crashing'), pruning)).code).toBe(0);
  expect(await left()).toEqual(['v1', 'v2', 'web']);
  await cluster.apply('undo', release('v2', 'web:2'), pruning);
  expect(await left()).toEqual(['v1', 'v2']);
  await cluster.apply('undo', [service], pruning);
  expect(await left()).toEqual(['web']);
});

test('the copy of a ConfigMap that another tool has pruned lasts until the next good revision', async () => {
  const annotations = { 'berth.dev/auto-rollback': '5s' };
  await cluster.apply('copy', release('v1', 'web:1', annotations), { wait: true });
  await cluster.client.json({ method: 'DELETE', path: core('copy', 'configmaps/v1') });
  expect((await cluster.apply('copy', release('v2', 'web:crashing', annotations), { wait: true })).code).toBe(3);
  expect(await configMaps('copy')).toEqual([expect.stringMatching(/^v1-retained-/), 'v2']);
  const at = (await cluster.client.json<Secret>({ path: core('copy', 'pods') })).metadata.resourceVersion ?? '';
  await cluster.client.json({ method: 'DELETE', path: '/apis/apps/v1/namespaces/copy/deployments/web' });
  await cluster.eventually(async () => expect(await configMaps('copy')).toEqual(['v2']));
  await restore(cluster.client, recordingTerminal(), ['deployment/web'], { at, namespace: 'copy', yes: true });
  await cluster.eventually(async () =>
    expect(await cluster.client.text({ path: core('copy', 'configmaps') })).toContain('ReplicaSet'),
  );
  await cluster.apply('copy', release('v2', 'web:2', annotations), { wait: true });
  await cluster.eventually(async () => expect(await configMaps('copy')).toEqual(['v2']));
});

test('a role that covers only the kinds of its files prunes all but the configuration of revisions', async () => {
  using client = watchedClient();
  client.forbidden = /\/(?:pods|replicasets|controllerrevisions|persistentvolumeclaims)$/;
  await cluster.apply('narrow', [...release('v1', 'web:1'), service], { ...pruning, wait: true });
  const { lines } = await cluster.apply('narrow', release('v2', 'web:2'), pruning, client);
  expect(lines).toContain('service/web pruned');
  expect(lines).toContain('configmap/v1 kept, because you may not read replicasets, which can depend on it');
});
