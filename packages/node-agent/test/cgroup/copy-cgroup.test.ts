import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CopyCgroup, type CopyCgroupOptions } from '../../src/cgroup/copy-cgroup.ts';
import { cgroupsOfCopies, podCgroupName } from '../../src/cgroup/pod-cgroups.ts';

const MiB = 2 ** 20;

/** A machine with 2 GiB and cgroup v2. The copies in `parent` hold 100 MiB, and cache 300 MiB of files. */
function hostWith(parent: string, engine: Partial<CopyCgroupOptions['engine']> = {}) {
  const root = mkdtempSync(join(tmpdir(), 'berth-cgroups-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const directory = join(root, 'sys/fs/cgroup', parent);
  mkdirSync(directory, { recursive: true });
  const files = {
    ...{ 'memory.max': 'max', 'memory.swap.max': 'max', 'cpu.weight': '100', 'io.weight': 'default 100' },
    'memory.current': String(400 * MiB),
    'memory.stat': `inactive_file ${200 * MiB}\nactive_file ${100 * MiB}\n`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const programs: string[] = [];
  let availableMiB = 0;
  const cgroup = new CopyCgroup({
    commands: {
      filePrefix: root,
      mountTable: 'mounts',
      readCgroupFile: async (path) =>
        path === 'mounts' ? '30 20 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw' : `0::${parent}/pod/sandbox\n`,
      runOnHost: async (program, args) => String(programs.push([program, ...args].join(' '))),
    },
    engine: { cgroupDriver: 'cgroupfs', unenforced: [], memoryBytes: 2048 * MiB, ...engine },
    availableBytes: async () => availableMiB * MiB,
  });
  const read = (name: string): number => Number(readFileSync(join(directory, name), 'utf8'));
  async function limitWith(available: number): Promise<number> {
    availableMiB = available;
    await cgroup.limit(1);
    return read('memory.max') / MiB;
  }
  return { limitWith, programs, read };
}

test.each([
  [{ cgroupDriver: 'cgroupfs' }, '/berth_copies/podu'],
  [{ cgroupDriver: 'cgroupfs', cgroupParent: '/dev/node-1/pods' }, '/dev/node-1/pods_copies/podu'],
  [{ cgroupDriver: 'systemd' }, 'berth_copies-podu.slice'],
])('with %j, the copies are beside the other pods', (engine, name) => {
  expect(podCgroupName('u', cgroupsOfCopies({ ...engine, unenforced: [] }))).toBe(name);
});

test('the copies get what they hold and the available memory beyond the margin, no swap, and low weights', async () => {
  const { limitWith, programs, read } = hostWith('/berth_copies');
  expect(await limitWith(1_000)).toBe(100 + 1_000 - 256);
  expect(['memory.swap.max', 'cpu.weight', 'io.weight'].map(read)).toEqual([0, 10, 10]);
  expect([await limitWith(937), await limitWith(936), await limitWith(10)]).toEqual([844, 780, 100]);
  expect(programs).toEqual([]);
});

test('systemd learns the same settings', async () => {
  const { limitWith, programs } = hostWith('/berth_copies.slice', { cgroupDriver: 'systemd' });
  await limitWith(1_000);
  await limitWith(1_001);
  expect(programs).toEqual([
    `systemctl set-property --runtime berth_copies.slice MemoryMax=${844 * MiB} MemorySwapMax=0 CPUWeight=10 IOWeight=10`,
  ]);
});

test('no other cgroup is limited, and a missing controller is an error', async () => {
  await expect(hostWith('/berth').limitWith(1_000)).rejects.toThrow('is not in the memory cgroup berth_copies');
  await expect(hostWith('/berth_copies', { unenforced: ['memory-limits'] }).limitWith(1_000)).rejects.toThrow(
    'cannot limit memory',
  );
});
