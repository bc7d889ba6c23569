import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { FakeWorld } from '@berth/testing';
import type { agentV1 } from '@berth/wire';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { runningContainer } from '../../../../test/support/node-agent/running-container.ts';
import { CgroupUsage, hostReading, type UsageReading, type UsageSource } from '../../src/cgroup/usage-source.ts';
import { silentLog } from '../../src/logging/log.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { ProbeTiming } from '../../src/usage/probe-timing.ts';
import { UsageMeter } from '../../src/usage/usage-meter.ts';

describe('container usage from cgroups', () => {
  let root: string;
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'berth-usage-'));
  });
  afterEach(() => rm(root, { recursive: true }));

  async function files(contents: Readonly<Record<string, string>>): Promise<void> {
    for (const [path, text] of Object.entries(contents)) {
      await mkdir(dirname(join(root, path)), { recursive: true });
      await writeFile(join(root, path), text);
    }
  }

  function source(mountInfo: string, groups: string): CgroupUsage {
    const readCgroupFile = async (path: string): Promise<string> => (path === 'mounts' ? mountInfo : groups);
    return new CgroupUsage({ filePrefix: root, mountTable: 'mounts', readCgroupFile });
  }

  test('with cgroup v2', async () => {
    const scope = '/sys/fs/cgroup/system.slice/docker-1.scope';
    await files({
      [`${scope}/cpu.stat`]: 'usage_usec 2500\nuser_usec 2000\nsystem_usec 500\n',
      [`${scope}/memory.current`]: '1048576\n',
      [`${scope}/memory.stat`]: 'anon 4096\ninactive_file 48576\n',
    });
    const mounts = '30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate';
    const usage = await source(mounts, '0::/system.slice/docker-1.scope\n').container('1', 7);
    expect(usage).toEqual({ cpuNanos: 2_500_000, memoryBytes: 1_000_000 });
  });

  test('with cgroup v1, inside a container that sees only a subtree', async () => {
    await files({
      '/sys/fs/cgroup/cpu,cpuacct/docker/1/cpuacct.usage': '77000\n',
      '/sys/fs/cgroup/memory/docker/1/memory.usage_in_bytes': '9000\n',
      '/sys/fs/cgroup/memory/docker/1/memory.stat': 'inactive_file 1\ntotal_inactive_file 1000\n',
    });
    const mounts = [
      '31 30 0:27 /outer /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct',
      '32 30 0:28 /outer /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory',
      '33 30 0:29 / /sys/fs/cgroup/unified ro - cgroup2 cgroup rw',
    ].join('\n');
    const groups = '4:memory:/outer/docker/1\n2:cpu,cpuacct:/outer/docker/1\n0::/outer/docker/1\n';
    expect(await source(mounts, groups).container('1', 7)).toEqual({ cpuNanos: 77_000, memoryBytes: 8_000 });
  });

  test('is undefined after the container has exited', async () => {
    const mounts = '30 24 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw';
    expect(await source(mounts, '0::/gone\n').container('1', 7)).toBeUndefined();
  });
});

test('host usage excludes idle time and reclaimable memory', () => {
  const stat = 'cpu  100 10 50 9000 300 5 5 70 0 0\ncpu0 1 1 1 1\n';
  const memory = 'MemTotal:  1000 kB\nMemFree:  200 kB\nMemAvailable: 700 kB\nInactive(file):  300 kB\n';
  expect(hostReading(stat, memory)).toEqual({ cpuNanos: 1_700_000_000, memoryBytes: 500 * 1024 });
});

describe('averages between measurements', () => {
  const world = new FakeWorld();
  const readings = new Map<string, UsageReading>();
  const reported: agentV1.NodeUsage[] = [];
  let containers: readonly ObservedContainer[] = [];

  const running = (name: string, uid: string, ageMs: number): ObservedContainer =>
    runningContainer(uid, name, world.clock.wallMs() - ageMs);

  const source: UsageSource = {
    container: async (id) => readings.get(id),
    machine: async () => undefined,
    retainOnly: () => undefined,
  };

  const startMeter = () =>
    new UsageMeter({
      series: () => Promise.resolve([]),
      source,
      containers: () => containers,
      world,
      log: silentLog,
      onUsage: (usage) => reported.push(usage),
    });

  test('a pod is reported as soon as all its containers can be measured', async () => {
    containers = [running('old', 'a', 3_600_000), running('young', 'b', 4_000), running('newborn', 'c', 100)];
    for (const { id } of containers) readings.set(id, { cpuNanos: 2_000_000_000, memoryBytes: 1_000 });
    using _meter = startMeter();
    await world.advance(0);
    // Two seconds of CPU time in the four seconds since its start.
    const first = { name: 'young', usage: { cpuNanocores: 500_000_000, memoryBytes: 1_000, windowMs: 4_000 } };
    expect(reported.at(-1)?.pods).toEqual([{ uid: 'b', containers: [first] }]);

    readings.set('a-old', { cpuNanos: 7_000_000_000, memoryBytes: 1_000 });
    await world.advance(5_000);
    expect(reported.at(-1)?.pods.map(({ uid }) => uid)).toEqual(['a', 'b', 'c']);
    expect(reported.at(-1)?.pods[0]?.containers[0]?.usage?.cpuNanocores).toBe(1_000_000_000);
  });

  test('a pod is omitted if only some of its containers can be measured', async () => {
    containers = [running('web', 'a', 4_000), running('log', 'a', 100), running('web', 'b', 4_000)];
    for (const { id } of containers) readings.set(id, { cpuNanos: 0, memoryBytes: 1_000 });
    using _meter = startMeter();
    await world.advance(0);
    expect(reported.at(-1)?.pods).toMatchObject([{ uid: 'b' }]);
    await world.advance(5_000);
    expect(reported.at(-1)?.pods).toMatchObject([
      { uid: 'a', containers: [{ name: 'web' }, { name: 'log' }] },
      { uid: 'b' },
    ]);
  });

  test.each([
    { cpu: 1.8, load: 0 },
    { cpu: 0, load: 3 },
  ])('probe latencies are reported, with whether the host was busy since the first: %j', async (strain) => {
    containers = [running('web', 'a', 3_600_000)];
    readings.set('a-web', { cpuNanos: 0, memoryBytes: 1_000 });
    const startedMs = world.clock.monotonicMs() + 1;
    const answers = [7, 2.5, 40].map((tookMs) => ({ startedMs, tookMs }));
    const machine = { cpuNanos: 0, memoryBytes: 0, load: 0 };
    using _meter = new UsageMeter({
      series: () => Promise.resolve([]),
      probes: new ProbeTiming({
        timingsOf: () => answers,
        cpus: 2,
        load: () => machine.load,
        clock: world.clock,
      }),
      source: { ...source, machine: async () => machine },
      containers: () => containers,
      world,
      log: silentLog,
      onUsage: (usage) => reported.push(usage),
    });
    const after = async ({ cpu, load }: typeof strain) => {
      await world.advance(0);
      Object.assign(machine, { cpuNanos: machine.cpuNanos + cpu * 5e9, load });
      await world.advance(5_000);
      return reported.at(-1)?.pods[0]?.containers[0]?.probe;
    };
    expect(await after({ cpu: 1, load: 1 })).toEqual({ answers: 3, fastestMs: 3, slowestMs: 40, nodeWasBusy: false });
    await after(strain);
    expect(await after({ cpu: 0, load: 0 })).toMatchObject({ nodeWasBusy: true });
  });

  test('a pod with a slow metrics endpoint does not delay other values', async () => {
    containers = [running('web', 'a', 3_600_000)];
    readings.set('a-web', { cpuNanos: 0, memoryBytes: 1_000 });
    const answer = Promise.withResolvers<readonly agentV1.PodSeries[]>();
    using _meter = new UsageMeter({
      series: () => answer.promise,
      source,
      containers: () => containers,
      world,
      log: silentLog,
      onUsage: (usage) => reported.push(usage),
    });
    await world.advance(0);
    readings.set('a-web', { cpuNanos: 5_000_000_000, memoryBytes: 1_000 });
    await world.advance(5_000);
    expect(reported.at(-1)).toMatchObject({ pods: [{ uid: 'a' }], series: [] });
    const series = { uid: 'a', series: [{ name: 'requests', labels: {}, value: 3 }] };
    answer.resolve([series]);
    await world.advance(0);
    expect(reported.at(-1)).toMatchObject({ pods: [{ uid: 'a' }], series: [series] });
  });
});
