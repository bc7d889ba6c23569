import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ContainerProcesses } from '../../src/cgroup/container-processes.ts';
import { HostPodCgroups } from '../../src/cgroup/pod-cgroups.ts';
import type { HostCommands } from '../../src/host/host-commands.ts';

const limits = { cpuShares: 512, cpuQuotaMicros: 50_000, memoryBytes: 2 ** 30 };

/** A host with cgroup v2 on which a sandbox is in `/berth/pod/sandbox`. `files` are below `/berth/pod`. */
function hostWith(files: Readonly<Record<string, string>>) {
  const root = mkdtempSync(join(tmpdir(), 'berth-cgroups-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const pathOf = (name: string) => join(root, 'sys/fs/cgroup/berth/pod', name);
  for (const [name, text] of Object.entries({ ...files, '../../cgroup.controllers': '' })) {
    mkdirSync(dirname(pathOf(name)), { recursive: true });
    writeFileSync(pathOf(name), text);
  }
  const mounts = '30 20 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw';
  const readCgroupFile = async (path: string) => (path === 'mounts' ? mounts : '0::/berth/pod/sandbox\n');
  const commands = { filePrefix: root, mountTable: 'mounts', readCgroupFile } as HostCommands;
  return { commands, read: (name: string) => readFileSync(pathOf(name), 'utf8') };
}

test.each([
  ['an older runtime', '39', '20'],
  ['a newer runtime', '100', '59'],
])(
  'a pod gets the CPU weight that %s gives a container, also without the memory controller',
  async (_, of1024, of512) => {
    const { commands, read } = hostWith({ 'sandbox/cpu.weight': of1024, 'cpu.weight': '100', 'cpu.max': 'max' });
    await new HostPodCgroups(commands, { cgroupDriver: 'cgroupfs', unenforced: ['memory-limits'] }).limit(1, limits);
    expect([read('cpu.weight'), read('cpu.max')]).toEqual([of512, '50000 100000']);
  },
);

test('a pod gets its memory limit without the CPU controller', async () => {
  const { commands, read } = hostWith({ 'memory.max': 'max', 'memory.current': '0', 'memory.stat': 'inactive_file 0' });
  const unenforced = ['cpu-requests', 'cpu-limits'] as const;
  await new HostPodCgroups(commands, { cgroupDriver: 'cgroupfs', unenforced }).limit(1, limits);
  expect(read('memory.max')).toBe(String(2 ** 30));
});

test('the OOM killer is set to kill the whole container', async () => {
  const { commands, read } = hostWith({ 'sandbox/memory.oom.group': '0' });
  await new ContainerProcesses(commands).enableOomGroupKill(1);
  expect(read('sandbox/memory.oom.group')).toBe('1');
});
