// Requires: root, busybox, dpkg-deb, ip, kubectl, mkfs.ext4, mmdebstrap, qemu-system-x86_64

import { join } from 'node:path';
import type { Container, Pod, PodSpec } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { RunningCommand, root, run } from '../../system/support/command.ts';
import { singlePod } from '../../system/support/manifests.ts';
import { image, importArguments } from '../../system/support/test-image.ts';
import { until } from '../../system/support/waiting.ts';
import type { VirtualMachine } from '../overlay/virtual-machine.ts';
import { createLan, type Lan, lanAddress, shellCommand } from './debian-root.ts';
import { bootEmulatedMachine } from './emulated-machine.ts';

// The agent runs in a virtual machine, as the service of the Debian package. The server runs outside, where it is fast.
const resources = new AsyncDisposableStack();
const mebibyte = 2 ** 20;
let lan: Lan;
let machine: VirtualMachine;
let dataDir = '';

function onLan(command: readonly string[], input = ''): Promise<string> {
  const [program, ...prefix] = lan.launcher;
  const env = { KUBECONFIG: join(dataDir, 'admin.kubeconfig'), KUBECACHEDIR: join(dataDir, 'kubectl') };
  return run(program, [...prefix, ...command], { env, input });
}

function untilPod(name: string, what: string, condition: (pod: Pod) => boolean): Promise<Pod> {
  const poll = async (): Promise<Pod> => JSON.parse(await onLan(['kubectl', 'get', 'pod', name, '-o', 'json']));
  return until({ what: `pod ${name} ${what}`, withinMs: 900_000, poll, condition });
}

const statusOf = (pod: Pod) => pod.status?.containerStatuses?.[0];
const scopes = new Map<string, string>();
const scopeOf = (name: string): string => scopes.get(name) ?? expect.unreachable(`pod ${name} has not started`);
const read = async (name: string, file: string) => (await machine.shell(`cat '${scopeOf(name)}/${file}'`)).trim();

/** The main process starts each line that is written to `/tmp/commands`, so it outlives a child that is killed alone. */
const commandLoop =
  'busybox mkfifo /tmp/commands; exec 3<>/tmp/commands; while read -r line <&3; do sh -c "$line" & done';

function commandPod(name: string, limits: Container['resources'], spec: Partial<PodSpec> = {}): object {
  const container = { command: ['sh', '-c', commandLoop], ...(limits && { resources: limits }) };
  return singlePod(name, container, { restartPolicy: 'Never', automountServiceAccountToken: false, ...spec });
}

/** A word of the shell for the root directory of the pod's container. */
const rootOf = (name: string): string => `"/proc/$(head -1 '${scopeOf(name)}/cgroup.procs')/root"`;
/** A shell command that starts `command` in the pod. */
const startIn = (name: string, command: string): string => `echo '${command}' >${rootOf(name)}/tmp/commands`;
const allocate = (mebibytes: number): string => `dd if=/dev/zero of=/dev/null bs=${mebibytes}M count=1`;
const spin = 'while [ ! -e /tmp/stop ]; do :; done';

const pods = {
  large: commandPod('large', { requests: { cpu: '400m' } }),
  // Pod-level resources put this one into a slice of its own.
  whole: commandPod('whole', undefined, { resources: { requests: { cpu: '100m' }, limits: { memory: '48Mi' } } }),
  limited: commandPod('limited', { limits: { cpu: '100m', memory: '32Mi' } }),
  resized: commandPod('resized', { limits: { cpu: '200m', memory: '32Mi' } }),
};

beforeAll(async () => {
  lan = resources.use(await createLan());
  dataDir = resources.use(await temporaryDirectory('server')).path;
  machine = resources.use(await bootEmulatedMachine(lan, { name: 'vm', address: '10.99.0.2' }));
  const [program, ...prefix] = lan.launcher;
  const flags = ['--data-dir', dataDir, '--advertise-address', lanAddress, '--node-loss-after', '10m'];
  resources.use(new RunningCommand(program, [...prefix, `${root}berth`, 'server', ...flags]));
  const poll = () => onLan([`${root}berth`, 'token', 'create', '--role', 'agent']);
  const token = await until<string>({ what: 'the server responds', withinMs: 120_000, poll, condition: Boolean });
  // `berth agent install` would load the whole command, and give up on so slow a node.
  await machine.shell(`${shellCommand('docker', ...importArguments('/srv/image.tar', image))}
    mkdir -p /etc/berth
    echo 'BERTH_FLAGS="--name vm --server https://${lanAddress}:6443 --token ${token.trim()} --spare-sandboxes 0"' >/etc/berth/agent.env
    systemctl start berth-agent`);
  await onLan(
    ['kubectl', 'apply', '-f', '-'],
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items: Object.values(pods) }),
  );
  for (const name of Object.keys(pods)) {
    const pod = await untilPod(name, 'is ready', (each) => statusOf(each)?.ready === true);
    const id = statusOf(pod)?.containerID?.replace('docker://', '');
    scopes.set(name, (await machine.shell(`find /sys/fs/cgroup -name docker-${id}.scope`)).trim());
  }
});
afterAll(() => resources.disposeAsync());
beforeEach(() =>
  onTestFailed(async () => void process.stderr.write(await machine.shell('journalctl -u berth-agent -o cat -n 40'))),
);

/** The CPU time of each cgroup during 10 seconds of the guest, as a fraction of that time. */
async function cpuUse(cgroups: readonly string[]): Promise<readonly number[]> {
  const sample = `cut -d' ' -f1 /proc/uptime; sed -n 's/usage_usec //p' ${cgroups.map((each) => `'${each}/cpu.stat'`).join(' ')}`;
  const numbers = (await machine.shell(`${sample}; sleep 10; ${sample}`)).trim().split('\n').map(Number);
  const [seconds = 0, ...micros] = numbers.slice(cgroups.length + 1).map((end, index) => end - (numbers[index] ?? 0));
  return micros.map((each) => each / 1e6 / seconds);
}

/** Keeps a process busy in each of the pods until the result is disposed. */
async function busy(...names: readonly string[]): Promise<AsyncDisposable> {
  const stopFiles = names.map((name) => `${rootOf(name)}/tmp/stop`).join(' ');
  await machine.shell([`rm -f ${stopFiles}`, ...names.map((name) => startIn(name, spin))].join('\n'));
  return { [Symbol.asyncDispose]: async () => void (await machine.shell(`touch ${stopFiles}`)) };
}

async function expectOomKill(name: string): Promise<void> {
  const pod = await untilPod(name, 'has stopped', (each) => statusOf(each)?.state?.terminated !== undefined);
  expect(statusOf(pod)?.state?.terminated).toMatchObject({ reason: 'OOMKilled', exitCode: 137 });
}

test('the node has cgroup v2 with all controllers, the systemd driver and AppArmor', async () => {
  const info = JSON.parse(await machine.shell('docker info --format json'));
  expect(info).toMatchObject({ CgroupVersion: '2', CgroupDriver: 'systemd', MemoryLimit: true, CPUShares: true });
  expect(info.SecurityOptions).toContain('name=apparmor');
  process.stdout.write(`Linux ${info.KernelVersion}, Docker ${info.ServerVersion} with ${info.Driver}\n`);
});

test('a CPU limit throttles a busy container', async () => {
  await using _ = await busy('limited');
  const [use] = await cpuUse([scopeOf('limited')]);
  process.stdout.write(`a container with a limit of 100m used ${use?.toFixed(3)} CPUs\n`);
  expect(await read('limited', 'cpu.max')).toBe('10000 100000');
  expect(use).toBeGreaterThan(0);
  expect(use).toBeLessThan(0.15);
});

test('busy pods divide the CPU by their requests, also if one has pod-level resources', async () => {
  await using _ = await busy('large', 'whole');
  const [large = 0, whole = 0] = await cpuUse([scopeOf('large'), scopeOf('whole')]);
  process.stdout.write(`requests of 400m and 100m got ${large.toFixed(3)} and ${whole.toFixed(3)} CPUs\n`);
  expect(large / whole).toBeGreaterThan(3);
  expect(large / whole).toBeLessThan(5.5);
});

test("a busy process of the agent's service gets several times the CPU of all busy pods together", async () => {
  const service = `/sys/fs/cgroup${(await machine.shell('systemctl show -P ControlGroup berth-agent')).trim()}`;
  await using _ = await busy('large', 'whole');
  const pid = await machine.shell(`sh -c '${spin}' >/dev/null 2>&1 & echo $! | tee ${service}/cgroup.procs`);
  const [agent = 0, large = 0, whole = 0] = await cpuUse([service, scopeOf('large'), scopeOf('whole')]);
  await machine.shell(`kill ${pid}`);
  process.stdout.write(`the agent got ${agent.toFixed(3)} CPUs, and the pods ${(large + whole).toFixed(3)}\n`);
  expect(agent / (large + whole)).toBeGreaterThan(3);
});

test('the kernel kills the agent after the pods when memory runs out', async () => {
  const adjustment = async (pid: string) => Number(await machine.shell(`cat /proc/$(${pid})/oom_score_adj`));
  expect(await adjustment('systemctl show -P MainPID berth-agent')).toBe(-900);
  expect(await adjustment(`head -1 '${scopeOf('large')}/cgroup.procs'`)).toBeGreaterThan(0);
});

test('a process that exceeds the memory limit gets its whole container killed', async () => {
  expect(await read('limited', 'memory.max')).toBe(String(32 * mebibyte));
  await machine.shell(startIn('limited', allocate(64)));
  await expectOomKill('limited');
});

test('a resize changes the limits of the running container, and an OOM kill at the new limit still kills all of it', async () => {
  const limits = { cpu: '300m', memory: '96Mi' };
  const containers = [{ name: 'main', resources: { limits, requests: limits } }];
  await onLan([
    'kubectl',
    'patch',
    'pod',
    'resized',
    '--subresource=resize',
    '-p',
    JSON.stringify({ spec: { containers } }),
  ]);
  await untilPod('resized', 'is resized', (pod) => statusOf(pod)?.resources?.limits?.['memory'] === '96Mi');
  expect(await read('resized', 'memory.max')).toBe(String(96 * mebibyte));
  expect(await read('resized', 'cpu.max')).toBe('30000 100000');
  await machine.shell(startIn('resized', allocate(64)));
  const poll = async () => Number(await read('resized', 'memory.peak'));
  await until({
    what: 'the old limit is exceeded',
    withinMs: 120_000,
    poll,
    condition: (peak) => peak > 64 * mebibyte,
  });
  expect(await read('resized', 'memory.events')).toContain('oom_kill 0');
  expect(await read('resized', 'memory.oom.group')).toBe('1');
  await machine.shell(startIn('resized', allocate(128)));
  await expectOomKill('resized');
});

test('a pod-level memory limit outlasts a reload of systemd, and kills the container that exceeds it', async () => {
  await machine.shell('systemctl daemon-reload');
  expect(await read('whole', '../memory.max')).toBe(String(48 * mebibyte));
  const poll = () => read('whole', 'memory.oom.group');
  await until({ what: 'the group kill is on', withinMs: 180_000, poll, condition: (value) => value === '1' });
  await machine.shell(startIn('whole', allocate(96)));
  await expectOomKill('whole');
});

test('a snapshot freezes a writing container in its scope of systemd, and thaws it', async () => {
  const apply = (object: object) => onLan(['kubectl', 'apply', '-f', '-'], JSON.stringify(object));
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  await apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec });
  const command = ['sh', '-c', 'while sleep 0.2; do echo row >>/data/rows; done'];
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  const container = { command, volumeMounts: [{ name: 'data', mountPath: '/data' }] };
  await apply(singlePod('writer', container, { volumes, automountServiceAccountToken: false }));
  const pod = await untilPod('writer', 'is ready', (each) => statusOf(each)?.ready === true);
  const id = statusOf(pod)?.containerID?.replace('docker://', '');
  scopes.set('writer', (await machine.shell(`find /sys/fs/cgroup -name docker-${id}.scope`)).trim());
  const watch = `inotifywait -qq -e modify ${scopeOf('writer')}/cgroup.events && touch /tmp/paused`;
  await machine.shell(shellCommand('systemd-run', '--quiet', 'sh', '-c', watch));
  await apply({
    ...{ apiVersion: 'snapshot.storage.k8s.io/v1', kind: 'VolumeSnapshot', metadata: { name: 'first' } },
    spec: { source: { persistentVolumeClaimName: 'data' } },
  });
  const poll = () => onLan(['kubectl', 'get', 'volumesnapshot', 'first', '-o', 'jsonpath={.status}']);
  const hasEnded = (status: string): boolean => /"readyToUse":true|"error"/.test(status);
  const status = await until({ what: 'the snapshot has ended', withinMs: 600_000, poll, condition: hasEnded });
  expect(JSON.parse(status)).toMatchObject({ readyToUse: true });
  expect(await machine.shell('ls /tmp')).toContain('paused');
  expect(await read('writer', 'cgroup.events')).toContain('frozen 0');
  const rows = () => machine.shell(`wc -l <${rootOf('writer')}/data/rows`).then(Number);
  const before = await rows();
  await until({ what: 'it writes again', withinMs: 60_000, poll: rows, condition: (count) => count > before });
});
