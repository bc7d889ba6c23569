// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { Pod } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { testSuspension } from '../../../../test/support/node-agent/capture-fixture.ts';
import { EngineNode, engine, untilTerminated } from '../support/engine-node.ts';

const program = fileURLToPath(new URL('./suspending-process.ts', import.meta.url));
const patient = { timeout: 60_000, interval: 200 };
let node: EngineNode;
let pod: Pod;
let containerId: string;

beforeAll(async () => {
  node = await EngineNode.open();
  node.server.synced();
  pod = await node.run(node.pod('db', { command: untilTerminated() }));
  containerId = node.containerId('db');
});
afterAll(() => node[Symbol.asyncDispose]());

function suspendAndSignal(signal: NodeJS.Signals, limitMs: number) {
  const args = [program, node.options().engineSocket, join(node.directory, signal), containerId, signal, `${limitMs}`];
  return spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
}

test('a command waits for the end of a pause', async () => {
  using suspension = testSuspension(node.directory, () => [{ pod, containers: new Map([['web', containerId]]) }], {
    engine,
  });
  const { signal } = new AbortController();
  const request = { uids: [pod.metadata.uid ?? ''], hooks: false, signal, progress: () => undefined };
  let waiting: Promise<string> | undefined;
  const { outcome } = await suspension.during(request, ({ pause }) =>
    pause(60_000, async () => {
      waiting = suspension.gate.enter(containerId).then(() => node.exec('db', ['echo', 'ran']));
      await expect(node.exec('db', ['true'])).rejects.toThrow('paused');
    }),
  );
  expect([outcome, await waiting]).toEqual(['held', 'ran\n']);
});

test('the watchdog ends the pause of a stalled agent, which then does not trust the pause', async () => {
  using stack = new DisposableStack();
  const agent = stack.adopt(suspendAndSignal('SIGSTOP', 3_000), (child) => void child.kill('SIGKILL'));
  await expect.poll(() => readFileSync(`/proc/${agent.pid}/status`, 'utf8'), patient).toContain('(stopped)');
  await expect.poll(() => node.exec('db', ['echo', 'ran']), patient).toBe('ran\n');
  agent.kill('SIGCONT');
  expect(await text(agent.stdout)).toMatch(/^(interrupted|expired)$/);
  expect(await node.exec('db', ['cat', '/tmp/SIGSTOP'])).toBe('post\n');
});

test('a new agent resumes the pod, and reports a failing post hook until it succeeds', async () => {
  const condition = () => node.server.statusOf('db')?.conditions?.find(({ type }) => type === 'berth.dev/ResumeFailed');
  const restart = async (meanwhile: () => Promise<unknown>): Promise<void> => {
    await node.stop();
    await node.server.until('its session is over', () => node.server.sessions.length === 0);
    await meanwhile();
    await node.boot();
    node.server.assign({ ...pod, status: node.server.statusOf('db') ?? {} });
    node.server.synced();
  };
  await restart(async () => {
    // The records as the first release wrote them.
    const call = { place: 'pod db, container web', containerId, command: ['rm', '/tmp/go'], timeoutMs: 10_000 };
    for (const path of [`${node.dataDir}/backup-hooks`, `${node.runtimeDir}/paused`]) mkdirSync(path);
    writeFileSync(`${node.dataDir}/backup-hooks/${containerId}.json`, JSON.stringify(call));
    writeFileSync(`${node.runtimeDir}/paused/${containerId}`, '');
    await engine.setPaused(containerId, 'paused');
  });
  await expect
    .poll(condition, patient)
    .toMatchObject({ status: 'True', message: expect.stringContaining('exited with code 1') });
  await restart(() => node.exec('db', ['touch', '/tmp/go']));
  await expect.poll(() => node.exec('db', ['ls', '/tmp']), patient).not.toContain('go');
  await expect.poll(condition, patient).toMatchObject({ status: 'False' });
});

test('the watchdog resumes the container and runs the post hook when the agent is killed', async () => {
  expect(await text(suspendAndSignal('SIGKILL', 600_000).stdout)).toBe('');
  await expect.poll(() => node.exec('db', ['cat', '/tmp/SIGKILL']), patient).toBe('post\n');
});
