// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Container, Pod, PodSpec } from '@berth/api';
import { dockerBehaviorAnnotation } from '@berth/api/stack';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { AgentOptions } from '../../src/agent-options.ts';
import { parentCgroupName } from '../../src/cgroup/pod-cgroups.ts';
import { ensureSandboxImage } from '../../src/sandbox/sandbox-image.ts';
import { plainSandbox } from '../../src/sandbox/sandbox-spec.ts';
import { EngineNode, engine, machine, sandboxesOf, testImage, untilTerminated } from '../support/engine-node.ts';
import { json } from '../support/scripted-server.ts';

const size = 6;
const patience = { interval: 100, timeout: 60_000 };
/** A sysctl with its default value: the pod needs a sandbox of its own, and is otherwise the same. */
const ownSandbox = { securityContext: { sysctls: [{ name: 'kernel.shm_rmid_forced', value: '0' }] } };
const restricted = {
  ...{ runAsUser: 1000, readOnlyRootFilesystem: true, allowPrivilegeEscalation: false },
  ...{ capabilities: { drop: ['ALL'] }, seccompProfile: { type: 'RuntimeDefault' } },
} as const;

let node: EngineNode;
beforeAll(async () => {
  node = await EngineNode.open({ spareSandboxes: size, metricsListen: '127.0.0.1:0' });
  node.server.synced();
});
afterAll(() => node[Symbol.asyncDispose]());

async function spares(): Promise<readonly string[]> {
  const all = await engine.list({ 'berth.dev/node': node.name, 'berth.dev/role': 'spare' });
  return all
    .filter(({ name, state }) => name.startsWith('berth_spare_') && state.kind === 'running')
    .map(({ id }) => id);
}

/** Waits for one more than needed, because Docker lists the last one before the agent knows that it runs. */
async function awaitSpares(count: number): Promise<void> {
  await expect.poll(async () => (await spares()).length, patience).toBeGreaterThan(count);
}

async function usesSpare({ metadata }: Pod): Promise<boolean> {
  const id = node.containerId(metadata.name ?? '');
  return (await engine.inspect(id)).labels['berth.dev/hostname'] !== undefined;
}

function logOf({ metadata }: Pod, container = 'web'): Promise<string> {
  return node.server.logs({ podUid: metadata.uid ?? '', container });
}

async function finished(name: string, container: Partial<Container>, spec: Partial<PodSpec> = {}): Promise<Pod> {
  const pod = node.pod(name, container, { restartPolicy: 'Never', ...spec });
  node.server.assign(pod);
  await node.server.until(`${name} has ended`, () => /Succeeded|Failed/.test(node.server.statusOf(name)?.phase ?? ''));
  return pod;
}

async function stop(): Promise<void> {
  await node.stop();
  await node.server.until('the session is closed', () => node.server.sessions.length === 0);
}

async function boot(pods: readonly Pod[], overrides: Partial<AgentOptions> = {}): Promise<void> {
  const { server } = node;
  const assigned = pods.map((pod) => json({ ...pod, status: server.statusOf(pod.metadata.name ?? '') ?? {} }));
  server.opening = [
    { $case: 'node', value: { node: json(node.nodeObject()) } },
    ...assigned.map((pod) => ({ $case: 'pod', value: { pod } }) as const),
    { $case: 'synced', value: { revision: 1 } },
  ];
  server.seen.clear();
  await node.boot(overrides);
}

/** Starts a spare sandbox as a killed agent would have left it. */
async function leaveSpare(name: string): Promise<string> {
  const image = await ensureSandboxImage(engine, (await engine.info()).architecture);
  const labels = { 'berth.dev/cluster': node.clusterId, 'berth.dev/node': node.name, 'berth.dev/role': 'spare' };
  const id = await engine.create({
    ...plainSandbox(image, parentCgroupName(await engine.info())),
    name: `berth_spare_${node.name}_${name}`,
    labels,
  });
  await engine.start(id);
  return id;
}

test.each([
  ['root', {}],
  ['restricted', { securityContext: restricted }],
])('a %s program starts in a spare sandbox exactly as in its own', async (name, settings) => {
  const script = `hostname; cat /etc/hostname; echo $$$$; cat /proc/1/cmdline /proc/1/environ; ls /proc/1/fd
    grep -E '^(Uid|Gid|Groups|Sig(Blk|Ign)|Cap|NoNewPrivs|Seccomp|Umask)' /proc/1/status; exit 3`;
  const container = { command: ['sh', '-c'], args: [script.replace('grep', 'busybox grep'), '', 'a b'], ...settings };
  await awaitSpares(1);
  const spare = await finished(`${name}-spare`, container, { hostname: 'same' });
  const own = await finished(`${name}-own`, container, { hostname: 'same', ...ownSandbox });
  expect([await usesSpare(spare), await usesSpare(own)]).toEqual([true, false]);
  expect(await logOf(spare)).toMatch(/^same\nsame\n1\nsh\0-c\0.*HOSTNAME=same\0.*CapEff/s);
  expect(await logOf(spare)).toBe(await logOf(own));
});

test('a command that cannot run is reported as in a sandbox of its own', async () => {
  const commands = ['no\nsuch', '/nowhere', '/etc/hosts'];
  await awaitSpares(commands.length);
  const outcome = async (name: string, command: string, spec: Partial<PodSpec>) => {
    const pod = await finished(name, { command: [command] }, spec);
    const { exitCode, message, reason, startedAt } =
      node.server.statusOf(name)?.containerStatuses?.[0]?.state?.terminated ?? {};
    const cause = /unable to start container process: .*?(?=: unknown$|$)/.exec(message ?? '')?.[0];
    return { isSpare: await usesSpare(pod), exitCode, reason, startedAt, cause };
  };
  for (const [index, command] of commands.entries()) {
    const [spare, own] = await Promise.all([
      outcome(`bad-${index}`, command, {}),
      outcome(`bad-own-${index}`, command, ownSandbox),
    ]);
    expect(own).toMatchObject({ isSpare: false, reason: 'StartError', cause: expect.any(String) });
    expect(spare).toEqual({ ...own, isSpare: true });
  }
  const ofBad = node.server.history.filter(({ name }) => name.startsWith('bad-'));
  expect(ofBad.filter(({ status }) => status.containerStatuses?.[0]?.state?.running !== undefined)).toEqual([]);
});

test('a user other than root who keeps capabilities gets a sandbox of its own, and the metric counts it', async () => {
  const counts = async () => {
    const text = await (await fetch(`http://127.0.0.1:${node.agent.metricsPort}/metrics`)).text();
    const count = (result: string) => new RegExp(`sandbox_requests_total{result="${result}"} (\\d+)`).exec(text)?.[1];
    return { hit: Number(count('hit') ?? 0), unsuitable: Number(count('unsuitable') ?? 0) };
  };
  await awaitSpares(1);
  const { hit, unsuitable } = await counts();
  const capable = await finished('capable', { command: ['true'], securityContext: { runAsUser: 1000 } });
  const root = await finished('root', { command: ['true'] });
  expect([await usesSpare(capable), await usesSpare(root)]).toEqual([false, true]);
  expect(await counts()).toEqual({ hit: hit + 1, unsuitable: unsuitable + 1 });
});

test('every kind of container has the host name, also across restarts of the container and of the agent', async () => {
  await awaitSpares(1);
  const isNamed = ['sh', '-c', 'test "$(hostname) $HOSTNAME" = "named named"'];
  const web = {
    command: untilTerminated('hostname;'),
    lifecycle: { postStart: { exec: { command: isNamed } } },
    readinessProbe: { exec: { command: isNamed } },
  };
  const initContainers = [{ name: 'init', image: testImage, command: isNamed }];
  const plain = await node.run(node.pod('named', web, { initContainers }));
  expect(await usesSpare(plain)).toBe(true);
  const ephemeralContainers = [{ name: 'debug', image: testImage, command: isNamed, targetContainerName: 'web' }];
  const pod = { ...plain, spec: { ...plain.spec, ephemeralContainers } };
  node.server.assign(pod);
  const status = () => node.server.statusOf('named');
  const debug = await node.server.until(
    'debug has ended',
    () => status()?.ephemeralContainerStatuses?.[0]?.state?.terminated,
  );
  expect(debug.exitCode).toBe(0);

  // The pod stays as it is, also with an agent that keeps no spare sandboxes.
  const before = status();
  await stop();
  expect(await spares()).toEqual([]);
  await boot([pod], { spareSandboxes: 0 });
  await node.server.until('the pod is reported', () => node.server.seen.has('named'));
  expect(status()).toEqual(before);

  // Like an agent that was killed after it had started the container.
  await stop();
  const id = node.containerId('named');
  machine('docker', 'restart', id);
  await expect.poll(() => machine('docker', 'top', id), patience).toContain('/dev/berth-wait');
  expect(machine('docker', 'logs', id)).toBe('named\n');
  await boot([pod], { spareSandboxes: 0 });
  await expect.poll(() => machine('docker', 'logs', id), patience).toBe('named\nnamed\n');

  await engine.signal(id, 'SIGKILL');
  await node.server.until(
    'it was replaced',
    () => ![id, ''].includes(node.containerId('named')) && status()?.containerStatuses?.[0]?.ready,
  );
  expect(await logOf(pod)).toBe('named\n');
  expect(status()?.podIP).toBe(before?.podIP);
  await node.delete(pod);
  expect(await sandboxesOf(pod.metadata.uid ?? '')).toEqual([]);
  await expect.poll(() => readdirSync(join(node.dataDir, 'sandboxes')), patience).toEqual([]);
});

test('a restarted agent keeps a spare sandbox, unless its predecessor had begun to give it to a pod', async () => {
  await stop();
  const [kept, claimed] = await Promise.all([leaveSpare('kept'), leaveSpare('claimed')]);
  mkdirSync(join(node.dataDir, 'sandboxes'), { recursive: true });
  writeFileSync(join(node.dataDir, 'sandboxes', claimed), JSON.stringify({ hostname: 'other', labels: {} }));
  await boot([], { spareSandboxes: 2 });
  await expect.poll(spares, patience).not.toContain(claimed);
  await awaitSpares(1);
  expect(await spares()).toContain(kept);
});

test.each([
  { kind: 'spare', spec: {} },
  { kind: 'own', spec: ownSandbox },
])('a pod of a stack in its $kind sandbox keeps its containers through a crash and a boot', async ({ kind, spec }) => {
  const name = `in-place-${kind}`;
  await awaitSpares(1);
  const command = untilTerminated('echo run >>/runs; echo "run $(wc -l </runs) $(hostname) $(cat /mounted/file)";');
  const volumeMounts = [{ name: 'data', mountPath: '/mounted/file', subPath: 'file' }];
  const file = { path: 'file', fieldRef: { fieldPath: 'metadata.namespace' } };
  const volumes = [{ name: 'data', projected: { sources: [{ downwardAPI: { items: [file] } }] } }];
  const plain = node.pod(name, { command, volumeMounts }, { ...spec, volumes });
  const pod = { ...plain, metadata: { ...plain.metadata, annotations: { [dockerBehaviorAnnotation]: 'true' } } };
  await node.run(pod);
  const [id, podIp] = [node.containerId(name), node.server.statusOf(name)?.podIP ?? ''];
  const lines = (count: number) => Array.from({ length: count }, (_, run) => `run ${run + 1} ${name} default\n`);
  const hasRun = async (count: number): Promise<void> => {
    await node.server.until(`run ${count} is ready`, () => {
      const [status] = node.server.statusOf(name)?.containerStatuses ?? [];
      return status?.ready && status.restartCount === count - 1;
    });
    await expect.poll(() => logOf(pod), patience).toBe(lines(count).join(''));
    expect([node.containerId(name), await usesSpare(pod)]).toEqual([id, kind === 'spare']);
    expect(await node.exec(name, ['ip', 'address', 'show', 'dev', 'eth0'])).toContain(`${podIp}/`);
  };
  const killAll = async (): Promise<void> => {
    for (const each of await engine.list({ 'berth.dev/node': node.name }))
      if (each.name.includes(`_${name}_`)) await engine.signal(each.id, 'SIGKILL');
  };
  await hasRun(1);
  await node.exec(name, ['sh', '-c', 'printf first >/dev/termination-log']);
  await engine.signal(id, 'SIGKILL');
  await hasRun(2);
  const lastState = () => node.server.statusOf(name)?.containerStatuses?.[0]?.lastState?.terminated;
  expect([lastState()?.message, await node.exec(name, ['cat', '/dev/termination-log'])]).toEqual(['first', '']);
  // The engine restarts.
  await killAll();
  await hasRun(3);
  expect(await node.server.logs({ podUid: pod.metadata.uid ?? '', container: 'web', previous: true })).toBe(
    lines(2)[1],
  );
  // The machine boots.
  await stop();
  await killAll();
  const inMemory = join(node.runtimeDir, 'pods', pod.metadata.uid ?? '');
  machine('umount', join(inMemory, 'sub-paths/web/0/0'));
  rmSync(inMemory, { recursive: true });
  await boot([pod]);
  await hasRun(4);
  await node.delete(pod);
});

test('a build that can still be rolled back automatically keeps no spare sandboxes', async () => {
  await stop();
  await leaveSpare('trial');
  // The trial never ends, because `trial` cannot replace a directory that has entries.
  for (const path of ['trial', 'current/entry']) mkdirSync(join(node.dataDir, 'builds', path), { recursive: true });
  await boot([]);
  await expect.poll(spares, patience).toEqual([]);
  expect(await usesSpare(await finished('trial', { command: ['true'] }))).toBe(false);
});
