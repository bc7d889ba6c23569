import { readdirSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import type { Event, Node, Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { untilLost } from '../system/scenarios/node-loss.ts';
import { busyLoops } from '../system/support/busy-loops.ts';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { singlePod, webDeployment } from '../system/support/manifests.ts';
import { record } from '../system/support/measured-times.ts';
import { containerIds, nodeOf, untilReady } from '../system/support/pod-status.ts';
import { exitingOnSigterm } from '../system/support/test-image.ts';
import { elapsed } from '../system/support/waiting.ts';

const namespace = 'default';
const withinMs = 120_000;
const loadMs = 5 * 60_000;

const cluster = suiteWithCluster((each) => each.dev('up', '--port', '0'));
const kubectl = cluster.kubectl.in(namespace);
const ready = (app: string, count: number): Promise<Pod[]> => untilReady(kubectl, namespace, { app, count, withinMs });

async function readyConditions(): Promise<readonly unknown[]> {
  const { items } = await kubectl.json<{ items: Node[] }>('get', 'nodes');
  return items.map(({ status }) => status?.conditions?.find(({ type }) => type === 'Ready'));
}

test('every thread of the servers and agents has the raised priority, and pods have neither it nor their cgroup', async () => {
  for (const { pid } of await cluster.hosts())
    expect(new Set(readdirSync(`/proc/${pid}/task`).map((id) => getPriority(Number(id))))).toEqual(new Set([-7]));
  await kubectl.apply(webDeployment({ name: 'web', replicas: 6 }));
  await ready('web', 6);
  for (const { State } of await cluster.engineOf('node-1').runningOf({ namespace })) {
    expect(getPriority(State.Pid)).toBe(0);
    expect(readFileSync(`/proc/${State.Pid}/cgroup`, 'utf8')).toMatch(/:\/berth(\.slice)?\//);
  }
});

test('with 30 busy loops and a busy pod for five minutes, no node is lost, no pod is replaced, and a pod starts', async () => {
  const [pods, conditions] = [await ready('web', 6), await readyConditions()];
  const spinning = exitingOnSigterm('for each in 1 2 3 4; do while :; do :; done & done; wait');
  await kubectl.apply(singlePod('busy', { command: spinning, resources: { requests: { cpu: '1' } } }));
  await ready('busy', 1);
  {
    using _loops = busyLoops(30);
    const loaded = pause(loadMs);
    const start = () => kubectl.apply(singlePod('late', { resources: { requests: { cpu: '100m' } } }));
    record({ what: 'a pod starts beside 30 busy loops' }, await elapsed(() => start().then(() => ready('late', 1))));
    await loaded;
  }
  await kubectl.run('delete', 'pod', 'busy', 'late');
  expect(await readyConditions()).toEqual(conditions);
  expect(containerIds(await ready('web', 6))).toEqual(containerIds(pods));
  const { items: events } = await kubectl.json<{ items: Event[] }>('get', 'events');
  const reasons = events.map(({ reason }) => reason);
  expect(reasons).not.toContain('FailedCreatePodSandBox');
  expect(reasons.filter((reason) => reason === 'Scheduled')).toHaveLength(8);
});

test('beside the busy loops, a node without an agent is still declared lost', async () => {
  const [node = ''] = (await ready('web', 6)).map(nodeOf);
  using _loops = busyLoops(30);
  await cluster.killProcess(node);
  record(
    { what: 'a node is lost beside 30 busy loops' },
    await elapsed(() => untilLost(cluster.kubectl, node, 30_000)),
  );
});
