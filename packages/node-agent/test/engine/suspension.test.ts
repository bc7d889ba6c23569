// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { Pod } from '@berth/api';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { machineFreezer, testSuspension } from '../../../../test/support/node-agent/capture-fixture.ts';
import { CgroupFreezer } from '../../src/cgroup/cgroup-freezer.ts';
import { ContainerCgroups } from '../../src/cgroup/container-cgroups.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { HostFreezer } from '../../src/suspension/host-freezer.ts';
import { EngineNode, engine, machine, untilTerminated } from '../support/engine-node.ts';

const program = fileURLToPath(new URL('./suspending-process.ts', import.meta.url));
const patient = { timeout: 60_000, interval: 200 };
const { signal } = new AbortController();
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

const request = () => ({ uids: [pod.metadata.uid ?? ''], hooks: false, signal, progress: () => undefined });
const condition = () => node.server.statusOf('db')?.conditions?.find(({ type }) => type === 'berth.dev/ResumeFailed');

function suspensionWith(freezer: HostFreezer) {
  const pods = () => [{ pod, containers: new Map([['web', containerId]]) }];
  return testSuspension(node.directory, pods, { engine, freezer });
}

/** On a machine with both versions, the runtime puts a container into both hierarchies. */
function freezerOf(type: string): HostFreezer {
  const ofType = (line: string): boolean => !line.includes(' - cgroup') || line.includes(` - ${type} `);
  const readCgroupFile = async (path: string) => readFileSync(path, 'utf8').split('\n').filter(ofType).join('\n');
  const commands = { filePrefix: '', mountTable: '/proc/self/mountinfo', readCgroupFile };
  return new HostFreezer(new ContainerCgroups({ commands }));
}

const cgroupTypes = ['cgroup', 'cgroup2'].filter((type) =>
  readFileSync('/proc/self/mountinfo', 'utf8').includes(` - ${type} `),
);

describe.each(cgroupTypes)('with the freezer of %s', (type) => {
  const freezer = freezerOf(type);
  const echo = { command: ['echo', 'ran'], timeoutMs: 60_000, outputBytesMax: 10 };

  test('a pause freezes the container, and commands before and during it succeed', async () => {
    using suspension = suspensionWith(freezer);
    const commands = suspension.gate.around(engine);
    const results: Promise<unknown>[] = [];
    const { outcome } = await suspension.during(request(), ({ pause }) => {
      results.push(commands.exec(containerId, echo));
      return pause(60_000, async () => {
        results.push(commands.exec(containerId, echo), freezer.stateOf(containerId));
      });
    });
    const ran = { kind: 'exited', exitCode: 0, output: 'ran\n' };
    expect([outcome, ...(await Promise.all(results))]).toEqual(['held', ran, ran, 'frozen']);
  });

  test('a pause ends at its limit although its work waits for the container', async () => {
    using suspension = suspensionWith(freezer);
    const work = async () => void (await suspension.gate.around(engine).exec(containerId, echo));
    const { outcome } = await suspension.during(request(), ({ pause }) => pause(2_000, work));
    expect([outcome, await freezer.stateOf(containerId)]).toEqual(['expired', 'thawed']);
  });

  test('the agent thaws the container if the freezing process is killed', async () => {
    using suspension = suspensionWith(freezer);
    const kill = async (): Promise<void> => {
      const children = machine('cat', `/proc/${process.pid}/task/${process.pid}/children`).trim().split(' ');
      const isFreezer = (pid: string) =>
        existsSync(`/proc/${pid}`) && machine('cat', `/proc/${pid}/cmdline`).includes('freezer-program');
      process.kill(Number(children.findLast(isFreezer)), 'SIGKILL');
    };
    await expect(suspension.during(request(), ({ pause }) => pause(60_000, kill))).rejects.toThrow('has stopped');
    expect(await freezer.stateOf(containerId)).toBe('thawed');
  });
});

test('a container that a user has paused stays paused, and is reported with a command that resumes it', async () => {
  machine('docker', 'pause', containerId);
  using suspension = suspensionWith(machineFreezer());
  const { outcome } = await suspension.during(request(), ({ pause }) => pause(60_000, async () => undefined));
  expect(outcome).toBe('held');
  await expect.poll(condition, patient).toMatchObject({ status: 'True', reason: 'Frozen' });
  const remedy = /"(.+)"/.exec(condition()?.message ?? '')?.[1] ?? '';
  machine('sh', '-c', remedy);
  await expect.poll(condition, patient).toMatchObject({ status: 'False' });
  // The same without the engine.
  using freezer = new CgroupFreezer(
    await new ContainerCgroups({ commands: new HostCommands(undefined) }).of(containerId),
  );
  freezer.set('frozen');
  await expect.poll(condition, patient).toMatchObject({ status: 'True', reason: 'Frozen' });
  machine('sh', '-c', `exec 2>&1; ${remedy}`);
  expect(await node.exec('db', ['echo', 'ran'])).toBe('ran\n');
});

test('the pause of a stalled agent ends, and the agent then does not trust it', async () => {
  using stack = new DisposableStack();
  const agent = stack.adopt(suspendAndSignal('SIGSTOP', 3_000), (child) => void child.kill('SIGKILL'));
  await expect.poll(() => readFileSync(`/proc/${agent.pid}/status`, 'utf8'), patient).toContain('(stopped)');
  await expect.poll(() => node.exec('db', ['echo', 'ran']), patient).toBe('ran\n');
  agent.kill('SIGCONT');
  expect(await text(agent.stdout)).toBe('expired');
  expect(await node.exec('db', ['cat', '/tmp/SIGSTOP'])).toBe('post\n');
});

test('a new agent resumes the pod, and reports a failing post hook until it succeeds', async () => {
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
    machine('docker', 'pause', containerId);
  });
  await expect
    .poll(condition, patient)
    .toMatchObject({ status: 'True', message: expect.stringContaining('exited with code 1') });
  await restart(() => node.exec('db', ['touch', '/tmp/go']));
  await expect.poll(() => node.exec('db', ['ls', '/tmp']), patient).not.toContain('go');
  await expect.poll(condition, patient).toMatchObject({ status: 'False' });
});

test('the container resumes and the post hook runs when the agent is killed', async () => {
  expect(await text(suspendAndSignal('SIGKILL', 600_000).stdout)).toBe('');
  await expect.poll(() => node.exec('db', ['cat', '/tmp/SIGKILL']), patient).toBe('post\n');
});
