import type { Container, Pod } from '@berth/api';
import { databaseKindOfImage } from '@berth/api/databases';
import { standalonePodProblems } from '@berth/api/health';
import { dockerBehaviorAnnotation, podCondition, unhealthyCondition } from '@berth/api/stack';
import { expect, test } from 'vitest';
import type { PodPorts } from '../../src/pod-model/pod-ports.ts';
import type { DatabaseServer } from '../../src/probe/database-servers.ts';
import { NodeProber } from '../../src/probe/node-prober.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { container } from '../support/pod-status-helpers.ts';

const second = 1_000;
const check = { exec: { command: ['check'] }, periodSeconds: 2, failureThreshold: 3 };
const checked = { name: 'web', image: 'web', startupProbe: check, readinessProbe: check };
const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'set', controller: true }];
const postgresql = { kind: databaseKindOfImage('postgres') ?? expect.unreachable(), directory: '/data' };

function stackPod(web: Container = { ...checked, livenessProbe: check }): Pod {
  const annotations = { [dockerBehaviorAnnotation]: 'true' };
  return aPod({ containers: [web], terminationGracePeriodSeconds: 10 }, { ownerReferences, annotations });
}

/** A node with a healthy pod, whose program does not react to its stop signal. */
async function nodeWith(pod: Pod) {
  const node = new FakeNode({ images: { sandbox: {}, web: { ignoresSignals: true } } });
  const { world } = node;
  const facts = { passes: true, isStarved: false, servers: [] as readonly DatabaseServer[] | Error };
  const files = new Map<string, string>();
  const stopCauses: NonNullable<PodPorts['stopCauses']> = {
    write: async (_uid, name, text) => void files.set(name, text),
    read: async (_uid, name) => files.get(name) ?? Promise.reject(new Error('missing')),
  };
  let waitedMs = 0;
  world.timers.every(100, () => {
    waitedMs += facts.isStarved ? 100 : 0;
  });
  let prober: NodeProber | undefined;
  async function restartAgent(downMs = 0, meanwhile: () => void = () => undefined): Promise<void> {
    prober?.[Symbol.dispose]();
    await node.kill();
    await world.advance(downMs);
    meanwhile();
    prober = new NodeProber({
      world,
      checker: { check: async () => (facts.passes ? { ok: true } : { ok: false, message: 'no response\n' }) },
      evidence: {
        findDatabases: async () => (facts.servers instanceof Error ? Promise.reject(facts.servers) : facts.servers),
        readLoad: async () => ({
          ...{ atMs: world.clock.monotonicMs(), busyMs: waitedMs, stolenMs: 0 },
          waitedMs: { cpu: waitedMs, io: 0, memory: 0 },
        }),
      },
      events: { emit: () => undefined },
      hostIps: () => [],
      onReport: (uid, id, report) => node.podManager.probed(uid, id, report),
      onOutcome: () => undefined,
    });
    node.onPass = (situation) => prober?.follow(situation);
    await node.boot({ stopCauses });
    node.podManager.assign({ ...pod, status: node.status('web-1') });
    await world.advance(10);
  }
  await restartAgent();
  await world.advance(5 * second);
  return Object.assign(node, {
    restartAgent,
    async after(ms: number, change: Partial<typeof facts>): Promise<void> {
      Object.assign(facts, change);
      await world.advance(ms);
    },
    unhealthy: () => podCondition({ status: node.status('web-1') }, unhealthyCondition),
    problems: () =>
      standalonePodProblems([{ ...pod, status: node.status('web-1') }], world.clock.wallMs()).map(
        ({ code, message }) => `${code}: ${message}`,
      ),
  });
}

test.each([
  ['a database', stackPod(), { servers: [postgresql] }, 'it runs PostgreSQL'],
  [
    'a service on a starved node',
    stackPod(),
    { isStarved: true },
    'its node is overloaded, and programs wait for a CPU',
  ],
  [
    'a container that cannot be examined',
    stackPod(),
    { servers: new Error('denied') },
    'the agent cannot examine it (denied)',
  ],
  ['a service without a liveness probe', stackPod(checked), {}, 'x-berth-restart-unhealthy is false'],
])('%s is reported instead of restarted, also by a new agent', async (_, pod, facts, because) => {
  await using node = await nodeWith(pod);
  await node.after(600 * second, { passes: false, ...facts });
  const expected = [
    `ContainerUnhealthy: pod web-1 is unhealthy: the health check of web fails (no response); Berth does not restart it, because ${because}`,
  ];
  expect([container(node), node.problems()]).toMatchObject([{ ready: false, restartCount: 0 }, expected]);
  await node.restartAgent();
  expect(node.problems()).toEqual(expected);
  await node.after(5 * second, { passes: true });
  expect([container(node).ready, node.unhealthy()?.status, node.problems()]).toEqual([true, 'False', []]);
});

test('a service that still fails when its node has recovered is restarted, and first gives up its requests', async () => {
  await using node = await nodeWith(stackPod());
  await node.after(60 * second, { passes: false, isStarved: true });
  await node.after(3 * second, { isStarved: false });
  expect(node.unhealthy()?.status).toBe('True');
  await node.after(6 * second, {});
  expect([node.unhealthy()?.status, container(node).restartCount]).toEqual(['False', 0]);
  await node.after(12 * second, { passes: true });
  expect(container(node)).toMatchObject({ ready: true, restartCount: 1 });
});

test('a pod outside of a stack is restarted by its liveness probe, whatever it runs', async () => {
  await using node = await nodeWith(aPod({ containers: [{ ...checked, livenessProbe: check }] }));
  await node.after(10 * second, { passes: false, isStarved: true, servers: [postgresql] });
  await node.after(30 * second, { passes: true });
  expect([container(node).lastState?.terminated?.message, node.unhealthy()]).toEqual([
    'Berth stopped the container, because its liveness probe kept failing: no response',
    undefined,
  ]);
});

test('repeated restarts for a check name the check instead of a crash, and are forgotten after 15 minutes', async () => {
  await using node = await nodeWith(stackPod());
  for (let restarts = 0; restarts < 6; restarts += 1) {
    await node.after(8 * second, { passes: false });
    await node.after(14 * second, { passes: true });
  }
  const cause = 'Berth stopped container web, because its health check kept failing: no response';
  expect(node.problems()).toEqual([
    `ContainerFailing: pod web-1 keeps restarting: ${cause}`,
    `ContainerKilled: pod web-1 was interrupted: ${cause}`,
  ]);
  await node.after(900 * second, {});
  expect(node.problems()).toEqual([]);
});

test.each([
  ['during the stop', 1 * second, 'KilledByBerth'],
  ['long afterwards', 600 * second, 'Error'],
])('a new agent finds the cause of a container that has exited %s', async (_, downMs, reason) => {
  const pod = stackPod();
  await using node = await nodeWith(pod);
  await node.after(8 * second, { passes: false });
  const id = node.idOf(pod, 'web');
  await node.restartAgent(downMs, () => node.engine.end(id, 137));
  await node.after(5 * second, { passes: true });
  expect(container(node)).toMatchObject({ restartCount: 1, lastState: { terminated: { exitCode: 137, reason } } });
  node.engine.end(id, 137);
  await node.after(5 * second, {});
  expect(container(node).lastState?.terminated?.reason).toBe('Error');
});

test('an eviction and a deadline are named in the status of the container, and in a problem', async () => {
  await using evicted = await nodeWith(stackPod());
  evicted.podManager.evict('u1', 'The node was low on memory.');
  await evicted.after(20 * second, {});
  expect([container(evicted).state?.terminated?.message, evicted.problems()]).toEqual([
    'Berth stopped the container, because its pod was evicted: The node was low on memory.',
    ['ContainerKilled: pod web-1 was evicted by Berth: The node was low on memory.'],
  ]);
  const pod = stackPod();
  await using late = await nodeWith({ ...pod, spec: { ...pod.spec, activeDeadlineSeconds: 30 } });
  await late.after(60 * second, {});
  expect(late.problems()).toEqual([expect.stringMatching(/^ContainerKilled: .*Berth stopped .*specified deadline$/)]);
});
