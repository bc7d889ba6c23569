import type { JsonClient, Node } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import type { NodeMaintenance } from '@berth/api/maintenance';
import { snapshotGroup } from '@berth/api/volume-copy';
import { deleteMaintenance, maintenancesPath, startDrain } from '@berth/client';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { followDrain } from '../src/commands/drain-progress.ts';
import { cordonNode, uncordonNode } from '../src/commands/node-cordon.ts';
import { type DrainFlags, drainNode } from '../src/commands/node-drain.ts';
import { removeNode } from '../src/commands/node-removal.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';

const cluster = await openCluster();
afterAll(() => cluster[Symbol.asyncDispose]());
const { client } = cluster;
const pods = '/api/v1/namespaces/default/pods';
const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
const post = <T>(path: string, body: object) => client.json<T>({ method: 'POST', path, body });
const patch = (path: string, body: object) =>
  client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });

/** A node with a running pod of the same name, which has no controller. */
async function nodeWithPod(name: string, budgetCount = 0) {
  const labels = { app: name };
  await post('/api/v1/nodes', { metadata: { name } });
  const containers = [{ name: 'a', image: 'a:1' }];
  const spec = { nodeName: name, containers, terminationGracePeriodSeconds: 0, tolerations: [{ operator: 'Exists' }] };
  await eventually(() => post(pods, { metadata: { name, labels }, spec }));
  await patch(`${pods}/${name}/status`, { status: { phase: 'Running' } });
  for (let at = 1; at <= budgetCount; at++)
    await post(budgets, {
      metadata: { name: `${name}-${at}` },
      spec: { minAvailable: 1, selector: { matchLabels: labels } },
    });
  const terminal = recordingTerminal();
  const defaults = { force: true, moveVolumes: false, timeout: 60 };
  const node = () => client.json<Node>({ path: `/api/v1/nodes/${name}` });
  return {
    terminal,
    node,
    drain: (flags: Partial<DrainFlags> = {}) =>
      drainNode({ client, terminal, world: realWorld }, name, { ...defaults, ...flags }),
    remove: (timeout: number, world = realWorld) => removeNode(client, terminal, world, name, { drain: true, timeout }),
    maintenance: () => client.json<NodeMaintenance>({ path: `${maintenancesPath}/drain-${name}` }),
    isCordoned: async () => (await node()).spec.unschedulable === true,
  };
}

test('a drain needs --force for a pod without a controller, can be repeated, and ends with an uncordon', async () => {
  const { drain, isCordoned, maintenance, terminal } = await nodeWithPod('a');
  await expect(drain({ force: false })).rejects.toThrow('nothing was changed, because no controller would recreate');
  await expect(maintenance()).rejects.toThrow('not found');
  expect([await drain(), terminal.take().out]).toEqual([0, ['a is cordoned', 'default/a evicted', 'a is drained']]);
  expect([await drain(), terminal.take().out]).toEqual([0, ['a is cordoned', 'a is drained']]);
  await uncordonNode(client, terminal, 'a');
  expect([await isCordoned(), terminal.take().out]).toEqual([false, ['a is uncordoned']]);
  await expect(maintenance()).rejects.toThrow('not found');
});

test('a timeout stops the evictions and keeps the node, and a second command continues', async () => {
  const { isCordoned, maintenance, remove, terminal } = await nodeWithPod('b', 1);
  // The time passes when the command has had a chance to see the rejection.
  let nowMs = 0;
  const sleep = async (): Promise<void> => {
    await expect.poll(async () => (await maintenance()).status?.message).toContain('disruption budget');
    nowMs += 6_000;
  };
  const world = {
    ...realWorld,
    clock: { ...realWorld.clock, monotonicMs: () => nowMs },
    timers: { ...realWorld.timers, sleep },
  };
  await expect(remove(5, world)).rejects.toThrow(
    /^b is cordoned but was not removed, because it still has pods after 5 s: default\/b: .*disruption budget/,
  );
  expect([await isCordoned(), (await maintenance()).spec.action, terminal.take().out]).toEqual([true, 'Cordon', []]);
  expect((await maintenance()).spec.drain?.forRemoval).toBe(true);
  await client.json({ method: 'DELETE', path: `${budgets}/b-1` });
  await remove(60);
  expect(terminal.take().out.slice(0, 2)).toEqual(['default/b evicted', expect.stringContaining('b was removed')]);
});

test('a node is not removed if an eviction is denied, or if it is uncordoned meanwhile', async () => {
  const { isCordoned, maintenance, remove } = await nodeWithPod('c', 2);
  await expect(remove(60)).rejects.toThrow(/^c is cordoned but was not removed: .*more than one PodDisruptionBudget/);
  await client.json({ method: 'DELETE', path: `${budgets}/c-2` });
  const outcome = remove(60).catch(String);
  await expect.poll(async () => (await maintenance()).spec.action).toBe('Drain');
  await patch('/api/v1/nodes/c', { spec: { unschedulable: null } });
  expect([await outcome, await isCordoned()]).toEqual([expect.stringContaining('the node was uncordoned'), false]);
});

test('a drain names the snapshots that stay, and a removal needs a confirmation for them', async () => {
  const { drain, maintenance, node, remove, terminal } = await nodeWithPod('s');
  const contents = `/apis/${snapshotGroup}/v1/volumesnapshotcontents`;
  await eventually(() =>
    post(contents, {
      apiVersion: `${snapshotGroup}/v1`,
      kind: 'VolumeSnapshotContent',
      metadata: { name: 'kept' },
      spec: {
        driver: 'folder.berth.dev',
        deletionPolicy: 'Retain',
        source: { snapshotHandle: 's/.snapshot-1' },
        volumeSnapshotRef: { namespace: 'shop', name: 'before' },
      },
    }),
  );
  await expect.poll(async () => JSON.stringify(await client.json({ path: `${contents}/kept` }))).toContain('/clone');
  const line = '  snapshot shop/before (content kept)';
  await drain();
  expect(terminal.take().out.slice(-2)).toEqual([
    '1 snapshot stays on node s, and will be lost if the node is removed:',
    line,
  ]);
  expect((await maintenance()).status?.snapshots).toEqual([{ namespace: 'shop', name: 'before', contentName: 'kept' }]);
  await expect(remove(60)).rejects.toThrow('nothing was changed: pass --yes');
  expect(terminal.take().out).toContain(line);
  await node();
  await removeNode(client, terminal, realWorld, 's', { drain: false, timeout: 60, yes: true });
  await expect(node()).rejects.toThrow('not found');
});

test('a drain that has moved a volume prints once what it still waits for', async () => {
  const claims = [{ namespace: 'shop', name: 'db', state: 'Moved', message: 'the volume is on node b' }];
  const waiting = { phase: 'Draining', claims, message: 'waiting for a copy' };
  const statuses = [waiting, waiting, { phase: 'Drained', claims }];
  const reporting: ApiClient = Object.assign(Object.create(client), {
    withRetries: () => ({
      json: async (request: { readonly path: string }) =>
        request.path.startsWith(maintenancesPath)
          ? { metadata: {}, spec: { action: 'Drain' }, status: statuses.shift() }
          : client.json(request),
    }),
  });
  const terminal = recordingTerminal();
  const drain = { nodeName: 'm', pods: [], timeoutSeconds: 60, outcome: 'not drained' };
  await followDrain({ client: reporting, terminal, world: realWorld }, drain);
  expect(terminal.take().out).toEqual(['claim shop/db: the volume is on node b', 'waiting for a copy']);
});

test('a cordon during a maintenance outlasts it', async () => {
  const { drain, isCordoned, node, terminal } = await nodeWithPod('d');
  const holders = async () => (await node()).metadata.annotations?.['berth.dev/cordoned-by'];
  await drain();
  await cordonNode(client, terminal, 'd');
  await expect.poll(holders).toBeDefined();
  await deleteMaintenance(client, 'drain-d');
  await expect.poll(holders).toBeUndefined();
  expect(await isCordoned()).toBe(true);
});

test('without the permission for maintenances, the error names a command that works', async () => {
  await nodeWithPod('e');
  const denied: JsonClient = {
    json: (request) =>
      request.path.startsWith(maintenancesPath)
        ? Promise.reject(new ApiFailure(403, 'Forbidden', ''))
        : client.json(request),
  };
  await expect(startDrain(denied, 'e', { moveVolumes: false, unmanagedPods: 'Block' })).rejects.toThrow(
    'Ask an administrator for the permission, or run "berth node drain e"',
  );
});

test('a role without rights on maintenances can drain, and can end the drain of another user', async () => {
  const { drain, isCordoned, maintenance, terminal } = await nodeWithPod('f');
  const [metadata, rbac] = [{ name: 'operator' }, '/apis/rbac.authorization.k8s.io/v1'];
  const rule = (verb: string, ...resources: string[]) => ({ apiGroups: [''], resources, verbs: [verb] });
  const rules = [rule('patch', 'nodes'), rule('list', 'pods', 'persistentvolumes'), rule('create', 'pods/eviction')];
  await post(`${rbac}/clusterroles`, { metadata, rules });
  await post(`${rbac}/clusterrolebindings`, {
    metadata,
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', ...metadata },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', name: 'default' }],
  });
  const { status } = await post<{ status: { token: string } }>(
    '/api/v1/namespaces/default/serviceaccounts/default/token',
    { spec: {} },
  );
  using operator = new ApiClient({
    ...loadKubeconfig(cluster.kubeconfig),
    clientCertificate: undefined,
    clientKey: undefined,
    token: status.token,
  });
  await drainNode({ client: operator, terminal, world: realWorld }, 'f', {
    force: true,
    moveVolumes: false,
    timeout: 60,
  });
  expect(terminal.take()).toEqual({
    out: ['f is cordoned', 'default/f evicted', 'f is drained'],
    err: [expect.stringContaining('ends if you interrupt the command')],
  });
  await drain();
  await uncordonNode(operator, terminal, 'f');
  await expect.poll(() => maintenance().catch(String)).toContain('not found');
  expect(await isCordoned()).toBe(false);
});
