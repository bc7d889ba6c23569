import { type Kind, type Pod, resources, type Stored } from '@berth/api';
import { beforeAll, expect, test } from 'vitest';
import { applyAll, deployment, stateOf } from '../../../test/support/fork/forked-state.ts';
import { machinesOf, modelContext, setPower } from '../src/fork/machines.ts';
import { type Fork, type ForkState, openFork, openSimulatedCluster } from '../src/forks.ts';

/** Six nodes of 4 cores and 16 GiB, in three zones. */
let empty: ForkState;
beforeAll(async () => {
  const size = { dataCenters: 3, nodesPerDataCenter: 2, servers: 3, demo: false };
  await using base = await openSimulatedCluster(size, Date.UTC(2026, 0));
  empty = await stateOf(base);
});

const podsOf = ({ core }: Fork, namespace: string) => core.cache.of(resources.pods).list(namespace);
const placedIn = (fork: Fork, namespace: string) =>
  podsOf(fork, namespace).filter(({ spec, status }) => spec.nodeName !== undefined && status?.phase !== 'Succeeded');

function namespace(name: string, weight: number): object {
  const annotations = { 'berth.dev/share-weight': String(weight) };
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name, annotations } };
}

/** Its pods run for 10 s. */
function endlessJob(parallelism: number, requests: object): object {
  const spec = { restartPolicy: 'Never', containers: [{ name: 'work', image: 'work', resources: { requests } }] };
  const job = { parallelism, completions: 1_000_000, template: { spec } };
  return { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'work' }, spec: job };
}

/** The Job grows slowly, so that its pods end one at a time. */
async function fillWithJob(fork: Fork, name: string, requests: object): Promise<void> {
  for (let parallelism = 2; parallelism <= 60; parallelism += 2) {
    await applyAll(fork, name, [endlessJob(parallelism, requests)]);
    await fork.world.runFor(430);
  }
}

/** The average number of placed pods of the namespaces `large` and `small`, after a time to adjust. */
async function averages(fork: Fork): Promise<readonly [number, number]> {
  await fork.world.runFor(12_000);
  let [large, small] = [0, 0];
  for (let sample = 0; sample < 20; sample++) {
    await fork.world.runFor(550);
    large += placedIn(fork, 'large').length / 20;
    small += placedIn(fork, 'small').length / 20;
  }
  return [large, small];
}

/** Each namespace is within 5% of its part of the 48 pods that fit. */
async function expectShares(fork: Fork, large: number): Promise<void> {
  const counts = await averages(fork);
  for (const [at, part] of [large, 1 - large].entries())
    expect(Math.abs((counts[at] ?? 0) / (48 * part) - 1), `${counts}`).toBeLessThan(0.05);
}

test('endless Jobs with the weights 70 and 30 get their shares, also under a new leader and in a fork', async () => {
  await using fork = await openFork(empty, { seed: 5 });
  await applyAll(fork, '', [namespace('large', 70), namespace('small', 30)]);
  await fork.world.runFor(1_000);
  await fillWithJob(fork, 'small', { cpu: '500m' });
  expect(placedIn(fork, 'small')).toHaveLength(48);
  await applyAll(fork, 'large', [endlessJob(60, { cpu: '500m' })]);
  await expectShares(fork, 0.7);
  fork.servers.moveLeader();
  await expectShares(fork, 0.7);
  await using copy = await openFork(await stateOf(fork), { seed: 6 });
  await expectShares(copy, 0.7);
  await applyAll(copy, '', [namespace('large', 30)]);
  await expectShares(copy, 0.5);
});

test("the replacements for a lost node go before another namespace's older Jobs", async () => {
  await using fork = await openFork(empty, { seed: 7 });
  await applyAll(fork, '', [namespace('large', 1), namespace('small', 1)]);
  await fork.world.runFor(1_000);
  await applyAll(fork, 'large', [deployment('web', 18, { resources: { requests: { cpu: '500m' } } })]);
  await fillWithJob(fork, 'small', { cpu: '500m' });
  const lost = placedIn(fork, 'large')[0]?.spec.nodeName ?? '';
  await fork.world.runFor(fork.graceMs);
  setPower(fork, machinesOf(fork, { kind: 'node', name: lost }), 'off');
  await fork.world.runFor(20_000);
  expect(placedIn(fork, 'large').filter(({ spec }) => spec.nodeName !== lost)).toHaveLength(18);
});

async function patchStatus({ core, world }: Fork, { metadata }: Stored<Pod>, status: object): Promise<void> {
  const name = { namespace: 'default', name: metadata.name };
  await world.run(
    core.registry.patch(resources.pods as Kind, name, 'status', { type: 'merge', value: { status } }, modelContext),
  );
}

async function deleteAtOnce({ core, world }: Fork, { metadata: { name } }: Stored<Pod>): Promise<void> {
  await world.run(
    core.registry.delete(resources.pods, { namespace: 'default', name }, { gracePeriodSeconds: 0 }, modelContext),
  );
  await world.runFor(10_000);
}

/** A Deployment with one pod on each node. Returns the first pod, and a function that counts the pods on its node. */
async function spreadPods(fork: Fork) {
  await applyAll(fork, 'default', [deployment('web', 6)]);
  await fork.world.runFor(90_000);
  const [pod] = podsOf(fork, 'default') as [Stored<Pod>];
  const isThere = ({ spec, status }: Pod) => spec.nodeName === pod.spec.nodeName && status?.phase !== 'Failed';
  return { pod, there: (other = fork) => podsOf(other, 'default').filter(isThere) };
}

function crashLoop({ world }: Fork): object {
  const finishedAt = new Date(world.clock.wallMs()).toISOString().replace(/\.\d+/, '');
  const state = { waiting: { reason: 'CrashLoopBackOff' } };
  const lastState = { terminated: { exitCode: 1, startedAt: finishedAt, finishedAt } };
  return {
    conditions: [{ type: 'Ready', status: 'False' }],
    containerStatuses: [{ name: 'web', image: 'web:1', imageID: '', ready: false, restartCount: 4, state, lastState }],
  };
}

test('the node of a deleted crash loop is avoided, also by a new leader, until the failure expires', async () => {
  await using fork = await openFork(empty, { seed: 8 });
  const { pod, there } = await spreadPods(fork);
  await patchStatus(fork, pod, crashLoop(fork));
  await deleteAtOnce(fork, pod);
  expect([podsOf(fork, 'default').length, there().length]).toEqual([6, 0]);
  fork.servers.moveLeader();
  await applyAll(fork, 'default', [deployment('web', 8)]);
  await fork.world.runFor(30 * 60_000);
  expect([podsOf(fork, 'default').length, there().length]).toEqual([8, 0]);
  await applyAll(fork, 'default', [deployment('web', 12)]);
  await fork.world.runFor(10_000);
  expect(there()).not.toEqual([]);
});

test('a second eviction makes the node avoided, also in a fork, but it is used when no other fits', async () => {
  await using fork = await openFork(empty, { seed: 9 });
  const { pod, there } = await spreadPods(fork);
  for (const remaining of [1, 0]) {
    await patchStatus(fork, there()[0] as Stored<Pod>, { phase: 'Failed', reason: 'Evicted' });
    await fork.world.runFor(10_000);
    expect(there()).toHaveLength(remaining);
  }
  await using copy = await openFork(await stateOf(fork), { seed: 10 });
  await applyAll(copy, 'default', [deployment('web', 9)]);
  await copy.world.runFor(10_000);
  expect(there(copy)).toEqual([]);
  for (const { metadata } of copy.core.cache.of(resources.nodes).list())
    if (metadata.name !== pod.spec.nodeName)
      await applyAll(copy, '', [
        { apiVersion: 'v1', kind: 'Node', metadata: { name: metadata.name }, spec: { unschedulable: true } },
      ]);
  await applyAll(copy, 'default', [deployment('web', 10)]);
  await copy.world.runFor(10_000);
  expect(there(copy)).toHaveLength(1);
});

test('a revision that fails everywhere avoids no node', async () => {
  await using fork = await openFork(empty, { seed: 11 });
  const { pod, there } = await spreadPods(fork);
  for (const each of podsOf(fork, 'default')) await patchStatus(fork, each, crashLoop(fork));
  expect(fork.core.podFailures.avoidedBy(pod)).toEqual([]);
  await deleteAtOnce(fork, pod);
  expect(there()).toHaveLength(1);
});
