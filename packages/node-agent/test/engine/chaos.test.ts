// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import type { Pod } from '@berth/api';
import { dice } from '@berth/testing';
import Docker from 'dockerode';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { EngineNode, engine, testImage, untilTerminated } from '../support/engine-node.ts';
import { json } from '../support/scripted-server.ts';

/**
 * Seeded random interference with the agent's containers. For a longer run:
 * `BERTH_CHAOS_STEPS=500 BERTH_CHAOS_SEED=7 npm test -- packages/node-agent/test/engine/chaos.test.ts`.
 * `npm run chaos` does the same to a whole cluster, including its engines and hosts.
 */
const steps = Number(process.env['BERTH_CHAOS_STEPS'] ?? 12);
const seed = Number(process.env['BERTH_CHAOS_SEED'] ?? 1);
const timeout = 120_000 + steps * 10_000;
const docker = new Docker({ socketPath: '/var/run/docker.sock' });

type Disruption = (container: Docker.Container) => Promise<unknown>;

const disruptions: Readonly<Record<string, Disruption>> = {
  restart: (container) => container.restart({ t: 1 }),
  stop: (container) => container.stop({ t: 1 }),
  kill: (container) => container.kill(),
  remove: (container) => container.remove({ force: true }),
  start: (container) => container.start(),
};

async function bootAgain(node: EngineNode, pods: readonly Pod[]): Promise<void> {
  await node.stop();
  const { server } = node;
  await server.until('its session is over', () => server.sessions.length === 0);
  server.opening = [
    { $case: 'node', value: { node: json(node.nodeObject()) } },
    ...pods.map((pod) => {
      const status = server.statusOf(pod.metadata.name ?? '') ?? {};
      return { $case: 'pod', value: { pod: json({ ...pod, status }) } } as const;
    }),
    { $case: 'synced', value: { revision: 1 } },
  ];
  await node.boot();
}

test(`despite external interference with its containers, each pod converges, and nothing runs twice (seed ${seed})`, {
  timeout,
}, async () => {
  await using node = await EngineNode.open();
  node.server.synced();
  const container = (name: string) => ({ name, image: testImage, command: untilTerminated() });
  const pods = ['one', 'two'].map((name) => node.pod(name, {}, { containers: [container('web'), container('side')] }));
  for (const pod of pods) await node.run(pod);
  const draw = dice(seed);
  const history: string[] = [];
  onTestFailed(() => {
    process.stderr.write(`what was done, in order:\n${history.join('\n')}\n`);
  });
  const ofNode = async () =>
    (await engine.list({ 'berth.dev/node': node.name })).filter(({ name }) => !name.startsWith('berth_spare_'));
  for (let step = 0; step < steps; step += 1) {
    const all = (await ofNode()).toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const [what = '', disrupt] = Object.entries(disruptions)[draw(Object.keys(disruptions).length)] ?? [];
    const chosen = all[draw(Math.max(1, all.length))];
    if (draw(6) === 0) {
      history.push('agent replaced');
      await bootAgain(node, pods);
    } else if (chosen !== undefined) {
      history.push(`${what} ${chosen.name}`);
      // The container may have exited or been removed in the meantime, which is fine.
      await disrupt?.(docker.getContainer(chosen.id)).catch(() => undefined);
    }
  }
  const running = async () => {
    const found = (await ofNode()).filter(({ state }) => state.kind === 'running');
    return found.map(({ name }) => name.replace(/^berth_([^_]+)_([^_]+)_.*/, '$2/$1')).sort();
  };
  const wanted = pods.flatMap(({ metadata }) => ['sandbox', 'side', 'web'].map((name) => `${metadata.name}/${name}`));
  const isReady = ({ metadata }: Pod) =>
    node.server
      .statusOf(metadata.name ?? '')
      ?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true;
  // A container that met many restarts waits for its back-off.
  await expect
    .poll(async () => ({ running: await running(), areReady: pods.every(isReady) }), { interval: 500, timeout })
    .toEqual({ running: wanted, areReady: true });
});

/** Starts a process in a cgroup named after a container, without the engine's knowledge. */
function leaveProcess(containerId: string): ChildProcess {
  const group = `${existsSync('/sys/fs/cgroup/pids') ? '/sys/fs/cgroup/pids' : '/sys/fs/cgroup'}/${containerId}`;
  const child = spawn('sleep', ['infinity'], { stdio: 'ignore' });
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await ended;
    if (existsSync(group)) rmdirSync(group);
  });
  mkdirSync(group);
  writeFileSync(`${group}/cgroup.procs`, String(child.pid));
  return child;
}

test('an orphaned process of an exited container is killed, and no other process is', async () => {
  await using node = await EngineNode.open();
  node.server.synced();
  const pods = [
    await node.run(node.pod('ends', { command: untilTerminated() }, { restartPolicy: 'Never' })),
    await node.run(node.pod('stays', { command: untilTerminated() })),
  ];
  const ofRunning = leaveProcess(node.containerId('stays'));
  const id = node.containerId('ends');
  await docker.getContainer(id).kill();
  await node.server.until('the pod has failed', () => node.server.statusOf('ends')?.phase === 'Failed');
  const ofEnded = leaveProcess(id);
  await bootAgain(node, pods);
  await expect.poll(() => ofEnded.signalCode).toBe('SIGKILL');
  expect(ofRunning.signalCode).toBeNull();
});
