import { revision } from '@berth/store';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { placementRoutes } from '../../src/rest/placement-routes.ts';
import { standardSchedulers } from '../../src/scheduling/placement-engine.ts';
import { PlacementQuestions } from '../../src/scheduling/placement-questions.ts';
import { openServer, type ServerFixture } from '../http/server-fixture.ts';

/** A server whose nodes are `name: cores`, with zone by the first letter. */
async function serverWith(nodes: Readonly<Record<string, string>>): Promise<ServerFixture> {
  const server: ServerFixture = await openServer({
    extend: {
      guarded: (app, parts) =>
        placementRoutes(
          app,
          parts,
          new PlacementQuestions({
            // The server makes its cache itself, after its routes.
            cache: {
              of: (kind: never) => server.cache.of(kind),
              get revision() {
                return server.cache.revision;
              },
            },
            schedulers: standardSchedulers,
            timers: realWorld.timers,
          }),
        ),
    },
  });
  for (const [name, cpu] of Object.entries(nodes)) {
    const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': name.charAt(0) };
    await server.call('POST', '/api/v1/nodes', { metadata: { name, labels } });
    const status = { capacity: { cpu, memory: '8Gi', pods: '110' }, allocatable: { cpu, memory: '8Gi', pods: '110' } };
    await server.call('PATCH', `/api/v1/nodes/${name}/status`, { status }, mergePatch);
    // No controller runs here that would remove the not-ready taint of a new node.
    await server.call('PATCH', `/api/v1/nodes/${name}`, { spec: { taints: null } }, mergePatch);
  }
  return server;
}

const mergePatch = { 'content-type': 'application/merge-patch+json' };

interface PodOptions {
  readonly owner?: object;
  readonly nodeName?: string;
  /** The name of a claim. */
  readonly data?: string;
}

async function createPod(server: ServerFixture, name: string, cpu: string, more: PodOptions = {}): Promise<void> {
  const containers = [{ name: 'main', image: 'web', resources: { requests: { cpu } } }];
  const { data, nodeName, owner } = more;
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: data } }];
  const { code, text, json } = await server.call('POST', '/api/v1/namespaces/default/pods', {
    metadata: { name, ...(owner === undefined ? {} : { ownerReferences: [owner] }) },
    spec: { containers, ...(nodeName === undefined ? {} : { nodeName }), ...(data === undefined ? {} : { volumes }) },
  });
  if (code !== 201) throw new Error(text);
  await server.cache.waitFor(revision(Number(json.metadata.resourceVersion)));
}

test('explains for each node why a pod is unschedulable, and what would help', async () => {
  await using server = await serverWith({ a1: '2', b1: '4' });
  await createPod(server, 'wide', '6');
  const { code, json } = await server.call('GET', '/berth/v1/explain/default/wide');
  expect(code).toBe(200);
  expect(json).toMatchObject({ namespace: 'default', name: 'wide', nodeCount: 2, fits: 0 });
  expect(json.reasons).toEqual({ 'Insufficient cpu': 2 });
  expect(json.nodes.map(({ node }: { node: string }) => node).sort()).toEqual(['a1', 'b1']);
  expect(json.suggestions.map(({ text }: { text: string }) => text)).toContain(
    'would fit on b1 if it requested at most 4 cpu',
  );
});

test('explains the score of each rule on each node for a pod that fits', async () => {
  await using server = await serverWith({ a1: '2', b1: '4' });
  await createPod(server, 'small', '1');
  const { json } = await server.call('GET', '/berth/v1/explain/default/small?nodes=1');
  expect(json).toMatchObject({ fits: 2, nodeCount: 2, suggestions: [] });
  expect(json.nodes).toMatchObject([{ node: 'a1', refusals: [], parts: [{ rule: 'Pack' }] }]);
});

test('a pod with a claim fits on the node with its data, even while it holds the claim exclusively', async () => {
  await using server = await serverWith({ a1: '2', b1: '2' });
  const accessModes = ['ReadWriteOncePod'];
  const claim = { accessModes, resources: { requests: { storage: '1Gi' } }, volumeName: 'v' };
  await server.call('POST', '/api/v1/persistentvolumes', {
    metadata: { name: 'v' },
    spec: {
      accessModes,
      capacity: { storage: '1Gi' },
      local: { path: '/data' },
      claimRef: { namespace: 'default', name: 'data' },
      nodeAffinity: {
        required: {
          nodeSelectorTerms: [
            { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['b1'] }] },
          ],
        },
      },
    },
  });
  await server.call('POST', '/api/v1/namespaces/default/persistentvolumeclaims', {
    metadata: { name: 'data' },
    spec: claim,
  });
  const bound = { status: { phase: 'Bound' } };
  await server.call('PATCH', '/api/v1/namespaces/default/persistentvolumeclaims/data/status', bound, mergePatch);
  await createPod(server, 'db', '1', { data: 'data', nodeName: 'b1' });
  const { json } = await server.call('GET', '/berth/v1/explain/default/db');
  expect(json).toMatchObject({ fits: 1, nodes: [{ node: 'b1', refusals: [] }, { node: 'a1' }] });
});

test('a rebalancing plan moves pods to where the scheduler would place them, within the move limit', async () => {
  await using server = await serverWith({ a1: '4', b1: '4' });
  const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'web', controller: true };
  for (const name of ['p1', 'p2', 'p3', 'p4']) await createPod(server, name, '500m', { owner, nodeName: 'a1' });
  const plan = await server.call('GET', '/berth/v1/rebalance?moves=1');
  expect(plan.json).toMatchObject({ moves: [{ namespace: 'default', from: 'a1', to: 'b1' }], isLimited: true });
  expect((await server.call('GET', '/berth/v1/rebalance')).json.moves).toHaveLength(2);
});

test('reports the headroom for a pod, and which pods would be stranded by the loss of a node', async () => {
  await using server = await serverWith({ a1: '2', b1: '4' });
  await createPod(server, 'p1', '1', { nodeName: 'a1' });
  await createPod(server, 'p2', '4', { nodeName: 'b1' });
  const headroom = await server.call('GET', '/berth/v1/headroom/default/p1');
  expect(headroom.json).toMatchObject({ fits: 1, isLimited: false, byNode: { a1: 1 } });
  const loss = await server.call('GET', '/berth/v1/node-loss/a1,b1');
  expect(loss.json).toMatchObject({ moved: 0, stranded: ['default/p1', 'default/p2'] });
});

test.each(['replicas', 'copies'])('the headroom search stops at the limit in ?%s=', async (parameter) => {
  await using server = await serverWith({ a1: '8' });
  await createPod(server, 'p1', '1', { nodeName: 'a1' });
  const { json } = await server.call('GET', `/berth/v1/headroom/default/p1?${parameter}=2`);
  expect(json).toMatchObject({ fits: 2, isLimited: true });
});

test('missing pods and invalid counts are rejected with a message', async () => {
  await using server = await serverWith({ a1: '2' });
  const missing = await server.call('GET', '/berth/v1/explain/default/ghost');
  expect([missing.code, missing.json.message]).toEqual([404, 'pods "ghost" not found']);
  const wrong = await server.call('GET', '/berth/v1/rebalance?moves=some');
  expect([wrong.code, wrong.json.message]).toEqual([400, 'moves: must be a non-negative integer, got "some"']);
});
