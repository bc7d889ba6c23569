import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { localVolumeDriver, type PersistentVolume, type PersistentVolumeClaim } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { interfaceStats } from '../../src/cgroup/cgroup-stats.ts';
import { CgroupUsage } from '../../src/cgroup/usage-source.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { cadvisorMetrics, resourceMetrics } from '../../src/metrics/container-metrics.ts';
import { MetricText } from '../../src/metrics/metric-text.ts';
import { statsSummary } from '../../src/metrics/stats-summary.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { ProbeMetrics } from '../../src/probe/probe-metrics.ts';
import { readExposition } from '../../src/usage/exposition.ts';
import { NodeStatsReader } from '../../src/usage/node-stats.ts';
import { StorageStats } from '../../src/usage/storage-stats.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { aPod } from '../support/fake-node.ts';

let root: string;
let world: FakeWorld;
let containers: ObservedContainer[];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'berth-stats-'));
  world = new FakeWorld();
  containers = [member('c1')];
});
afterEach(() => rmSync(root, { recursive: true }));

function member(id: string): ObservedContainer {
  const identity = { uid: 'u1', namespace: 'shop', pod: 'web-0', role: 'container', container: 'app' };
  const limits = { cpuShares: 512, cpuQuotaMicros: 50_000, memoryBytes: 10_000 };
  return {
    id,
    identity,
    image: 'web:1',
    limits,
    state: { kind: 'running', pid: 7, startedAtMs: 5_000 },
  } as ObservedContainer;
}

function files(contents: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(contents)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
}

const controllers = ['cpu,cpuacct', 'memory', 'blkio', 'pids'];
const versions = {
  1: {
    mounts: controllers.map((name) => `1 1 0:1 / /${name} rw - cgroup cgroup rw,${name}`).join('\n'),
    groups: controllers.map((name, at) => `${at + 1}:${name}:/g`).join('\n'),
    files: {
      'cpu,cpuacct/g/cpuacct.usage': '2500000000\n',
      'cpu,cpuacct/g/cpuacct.stat': 'user 200\nsystem 50\n',
      'cpu,cpuacct/g/cpu.stat': 'nr_periods 40\nnr_throttled 4\nthrottled_time 500000000\n',
      'memory/g/memory.usage_in_bytes': '9000\n',
      'memory/g/memory.oom_control': 'under_oom 0\noom_kill 1\n',
      'memory/g/memory.stat': 'rss 1\ntotal_rss 4000\ntotal_cache 3000\ntotal_inactive_file 1000\n',
      'blkio/g/blkio.throttle.io_service_bytes': '99:9 Read 100\n99:9 Write 200\nTotal 300\n',
      'blkio/g/blkio.throttle.io_serviced': '99:9 Read 1\n99:9 Write 2\nTotal 3\n',
      'pids/g/pids.current': '3\n',
    },
  },
  2: {
    mounts: '1 1 0:1 / /all rw - cgroup2 cgroup2 rw',
    groups: '0::/g\n',
    files: {
      'all/g/cpu.stat':
        'usage_usec 2500000\nuser_usec 2000000\nsystem_usec 500000\nnr_periods 40\nnr_throttled 4\nthrottled_usec 500000\n',
      'all/g/memory.current': '9000\n',
      'all/g/memory.events': 'max 0\noom_kill 1\n',
      'all/g/memory.stat': 'anon 4000\nfile 3000\ninactive_file 1000\n',
      'all/g/io.stat': '99:9 rbytes=100 wbytes=200 rios=1 wios=2 dbytes=0 dios=0\n',
      'all/g/pids.current': '3\n',
    },
  },
} as const;

function openReader(version: 1 | 2 = 2): NodeStatsReader {
  files(versions[version].files);
  const readCgroupFile = async (path: string) => versions[version][path === 'mounts' ? 'mounts' : 'groups'];
  const groups = new CgroupUsage({ filePrefix: root, mountTable: 'mounts', readCgroupFile });
  return new NodeStatsReader({ containers: () => containers, groups, filePrefix: root, clock: world.clock });
}

function valuesOf(
  text: string,
  isWanted: (labels: Readonly<Record<string, string>>) => boolean,
): Record<string, number> {
  return Object.fromEntries(
    readExposition(text)
      .filter(({ labels }) => isWanted(labels))
      .map(({ name, value }) => [name, value]),
  );
}

test.each([1, 2] as const)(
  "control groups of version %i are reported under cAdvisor's names and labels",
  async (version) => {
    const text = cadvisorMetrics(await openReader(version).read(), { cpus: 2, memoryBytes: 1e9 });
    expect(text).toContain(
      'container_cpu_usage_seconds_total{container="app",cpu="total",id="/g",image="web:1",name="c1",namespace="shop",pod="web-0"} 2.5\n',
    );
    expect(valuesOf(text, ({ container }) => container === 'app')).toMatchObject({
      container_cpu_user_seconds_total: 2,
      container_cpu_cfs_periods_total: 40,
      container_cpu_cfs_throttled_periods_total: 4,
      container_cpu_cfs_throttled_seconds_total: 0.5,
      container_memory_usage_bytes: 9_000,
      container_memory_working_set_bytes: 8_000,
      container_memory_rss: 4_000,
      container_memory_cache: 3_000,
      container_oom_events_total: 1,
      container_fs_reads_bytes_total: 100,
      container_fs_writes_total: 2,
      container_threads: 3,
      container_spec_cpu_quota: 50_000,
      container_spec_memory_limit_bytes: 10_000,
      container_start_time_seconds: 5,
    });
    expect(text).not.toContain('NaN');
    expect(valuesOf(text, ({ id }) => id === '/')['container_memory_working_set_bytes']).toBeGreaterThan(0);
  },
);

test("resource metrics have timestamps, and a pod's CPU time does not fall when its container is replaced", async () => {
  const reader = openReader();
  const first = await reader.read();
  expect(resourceMetrics(first)).toContain(
    `container_memory_working_set_bytes{container="app",namespace="shop",pod="web-0"} 8000 ${first.atMs}\n`,
  );
  containers = [member('c2')];
  files({ 'all/g/cpu.stat': 'usage_usec 1000000\n' });
  expect(await reader.read()).toBe(first);
  await world.advance(1_000);
  expect(valuesOf(resourceMetrics(await reader.read()), ({ pod }) => pod === 'web-0')).toMatchObject({
    container_cpu_usage_seconds_total: 1,
    pod_cpu_usage_seconds_total: 3.5,
  });
});

test('network counters are read for real interfaces only', () => {
  const columns = '100 2 3 4 0 0 0 0 500 6 7 8 0 0 0 0';
  const text = [
    'Inter-| Receive',
    ' face |bytes',
    ...['lo', 'eth0', 'br-0a1b2c3d', 'bv0a1b2c3d'].map((name) => `  ${name}: ${columns}`),
  ];
  expect(interfaceStats(text.join('\n'))).toEqual([
    {
      name: 'eth0',
      receive: { bytes: 100, packets: 2, errors: 3, dropped: 4 },
      transmit: { bytes: 500, packets: 6, errors: 7, dropped: 8 },
    },
  ]);
});

test('a label value cannot break out of its quotes', () => {
  const text = new MetricText();
  const image = 'a"} 1\nother_metric{b="\\';
  text.add('metric', 'Help.', { image }, 2);
  expect([...readExposition(String(text))]).toEqual([
    { name: 'metric', labels: { image }, value: 2, isCounter: false },
  ]);
});

test('probe results are counted for each container, until its pod is gone', async () => {
  const probes = new ProbeMetrics();
  const pod = aPod({}, { name: 'web-0' });
  for (const ok of [true, false, false]) probes.record({ pod, container: 'app', kind: 'readiness', ok, seconds: 0.1 });
  const labels = {
    container: 'app',
    namespace: 'default',
    pod: 'web-0',
    pod_uid: 'u1',
    probe_type: 'Readiness',
    result: 'failed',
  };
  expect([...readExposition(await probes.registry.metrics())]).toContainEqual({
    name: 'prober_probe_total',
    labels,
    value: 2,
    isCounter: true,
  });
  probes.forget('u1');
  expect([...readExposition(await probes.registry.metrics())]).toEqual([]);
});

describe('storage', () => {
  const mebibyte = 2 ** 20;
  const pod = aPod(
    {
      volumes: [
        { name: 'data', persistentVolumeClaim: { claimName: 'db' } },
        { name: 'tmp', emptyDir: {} },
      ],
    },
    { namespace: 'shop' },
  );

  function openStorage(commands: Pick<HostCommands, 'runOnHost'> = new HostCommands(undefined)): StorageStats {
    const config = new ConfigStore();
    config.put('PersistentVolumeClaim', {
      metadata: { name: 'db', namespace: 'shop' },
      spec: { volumeName: 'pv' },
    } as PersistentVolumeClaim);
    const spec = { capacity: { storage: '10Mi' }, csi: { driver: localVolumeDriver, volumeHandle: 'pv' } };
    config.put('PersistentVolume', { metadata: { name: 'pv' }, spec } as unknown as PersistentVolume);
    files({
      'run/pods/u1/volumes/data/file': 'x'.repeat(4 * mebibyte),
      'data/pods/u1/volumes/tmp/file': 'x'.repeat(mebibyte),
      'engine/containers/c1/log': 'x'.repeat(mebibyte),
    });
    const directories = new PodDirectories({ root: '', dataDir: join(root, 'data'), runtimeDir: join(root, 'run') });
    return new StorageStats({
      commands,
      engine: { writtenBytes: async () => mebibyte },
      engineDirectory: join(root, 'engine'),
      directories,
      config,
      world,
    });
  }

  const mebibytes = (bytes: number): number => Math.round(bytes / mebibyte);

  test('the summary has CPU, memory, volumes and ephemeral storage of each pod', async () => {
    const usage = { cpuNanocores: 7, memoryBytes: 0, windowMs: 0 };
    const summary = JSON.parse(
      await statsSummary({
        nodeName: 'n1',
        memoryBytes: 2 ** 50,
        stats: await openReader().read(),
        usage: { node: usage, pods: [{ uid: 'u1', containers: [{ name: 'app', usage }] }] },
        podOf: () => pod,
        storage: { stats: openStorage(), dataDir: root, engineDirectory: root },
      }),
    );
    expect(summary.node).toMatchObject({
      nodeName: 'n1',
      cpu: { usageNanoCores: 7 },
      fs: { capacityBytes: expect.any(Number) },
    });
    const [found] = summary.pods;
    expect(found).toMatchObject({
      podRef: { name: 'web-0', namespace: 'shop', uid: 'u1' },
      containers: [
        {
          name: 'app',
          cpu: { usageNanoCores: 7, usageCoreNanoSeconds: 2.5e9 },
          memory: { workingSetBytes: 8_000, availableBytes: 2_000 },
        },
      ],
      volume: [
        { name: 'data', pvcRef: { name: 'db', namespace: 'shop' }, capacityBytes: 10 * mebibyte },
        { name: 'tmp' },
      ],
    });
    const sizes = [found.volume[0].usedBytes, found.volume[0].availableBytes, found['ephemeral-storage'].usedBytes];
    expect(sizes.map(mebibytes)).toEqual([4, 6, 3]);
  });

  test('an unresponsive volume is omitted after a short wait, and is not queried again meanwhile', async () => {
    let asked = 0;
    const storage = openStorage({ runOnHost: () => new Promise(() => void asked++) });
    const first = storage.volumes(pod, { emptyDirs: false });
    await world.advance(120_000);
    expect([await first, await storage.volumes(pod, { emptyDirs: false }), asked]).toEqual([[], [], 1]);
  });
});
