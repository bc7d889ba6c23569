import type { Pod } from '@berth/api';
import { realWorld, type World } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { applyRebalance } from '../src/commands/rebalance-apply.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';

const patience = { timeout: 40_000, interval: 100 };
const podsPath = '/api/v1/namespaces/default/pods';
const controllerIntervalMs = 77_000;
let clockOffsetMs = 0;
/** The controller's interval is short, and the test decides when pods are old enough for it. */
const world: World = Object.create(realWorld, {
  clock: { value: { monotonicMs: () => realWorld.clock.monotonicMs(), wallMs: () => Date.now() + clockOffsetMs } },
  timers: {
    value: Object.create(realWorld.timers, {
      sleep: {
        value: (ms: number, signal?: AbortSignal) =>
          realWorld.timers.sleep(ms === controllerIntervalMs ? 200 : ms, signal),
      },
    }),
  },
});

let cluster: ClusterFixture;
let readiness: Disposable;
const post = (path: string, body: object) => cluster.client.json({ method: 'POST', path, body });
const patch = (path: string, body: object) =>
  cluster.client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
const pods = async () => (await cluster.client.json<{ items: Pod[] }>({ path: podsPath })).items;
const readyOn = async () =>
  (await pods()).flatMap(({ spec, status }) => (status?.phase === 'Running' ? [spec.nodeName] : [])).sort();

async function addZone(name: string): Promise<void> {
  const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': name };
  const conditions = [{ type: 'Ready', status: 'True' }];
  const status = { allocatable: { cpu: '4', memory: '8Gi', pods: '110' }, conditions };
  await post('/api/v1/nodes', { metadata: { name, labels }, status });
}

async function markReady(): Promise<void> {
  const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
  for (const pod of await pods())
    if (pod.spec.nodeName !== undefined && pod.status?.phase !== 'Running')
      await patch(`${podsPath}/${pod.metadata.name}/status`, { status });
}

beforeAll(async () => {
  const moreFlags = ['--rebalance-every', '77s', '--new-leader-grace', '1h', '--node-loss-after', '1h'];
  cluster = await openCluster({ world, moreFlags });
  readiness = realWorld.timers.every(100, () => void markReady().catch(() => undefined));
});
afterAll(async () => {
  readiness[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

test('the command and the controller restore the spread when zones return, within disruption budgets', async () => {
  const terminal = recordingTerminal();
  const apply = async (moves = 10) => {
    const flags = { moves, pack: 25, interval: 0, timeout: 40 };
    await applyRebalance({ client: cluster.client, terminal, world: realWorld }, flags);
    return terminal.take().out;
  };
  await addZone('a');
  const selector = { matchLabels: { app: 'web' } };
  const spec = { terminationGracePeriodSeconds: 0, containers: [{ name: 'web', image: 'web' }] };
  const template = { metadata: { labels: { app: 'web' } }, spec };
  const metadata = { name: 'web' };
  await post('/apis/apps/v1/namespaces/default/deployments', { metadata, spec: { replicas: 4, selector, template } });
  await expect.poll(readyOn, patience).toEqual(['a', 'a', 'a', 'a']);
  const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
  await post(budgets, { metadata, spec: { selector, maxUnavailable: 0 } });
  await addZone('b');
  expect(await apply()).toEqual(['0 pods were moved', '4 more moves are blocked by disruption budgets']);
  await cluster.client.json({ method: 'DELETE', path: `${budgets}/web` });
  expect(await apply(1)).toEqual([
    expect.stringMatching(/^evicting default\/web-\S+ from a$/),
    expect.stringMatching(/ is ready on b$/),
    '1 pod was moved',
    'more moves are possible; raise the limit with --moves COUNT',
  ]);
  expect((await apply()).at(-1)).toBe('1 pod was moved');
  expect(await readyOn()).toEqual(['a', 'a', 'b', 'b']);
  expect(await apply()).toEqual(['0 pods were moved']);

  await addZone('c');
  clockOffsetMs = 11 * 60_000;
  await expect.poll(readyOn, patience).toContain('c');
});
