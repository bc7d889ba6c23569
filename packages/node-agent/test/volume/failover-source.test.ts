import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { containerProcesses } from '../../src/host/container-processes.ts';
import { FailoverSource, type FailoverSourceOptions } from '../../src/volume/copy/failover-source.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { VolumeDisk } from '../../src/volume/volume-disk.ts';

const mountAt = (point: string) => `1 1 8:1 /volumes/data//deleted ${point} rw - ext4 /dev/sda rw\n`;

/** Pod `a` is assigned, and pod `b` was deleted by force but still has the volume. Each has one container. */
function openSource(dataDir: string, options: Partial<FailoverSourceOptions> = {}): FailoverSource {
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: '/run/test' });
  const spec = { containers: [], volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] };
  return new FailoverSource({
    commands: { readMountTable: async () => mountAt('/run/test/pods/b/volumes/v') },
    directories,
    disk: new VolumeDisk(directories, realWorld.timers),
    engineResponds: () => true,
    pods: () => [
      { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'shop', uid: 'a' }, spec },
      { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'other', uid: 'c' }, spec },
    ],
    containersOf: (uid) => [uid.repeat(64)],
    evict() {},
    processes: () => containerProcesses(dataDir),
    kill() {},
    timers: realWorld.timers,
    ...options,
  });
}

test('a check finds a dead engine, a missing directory and a missing disk', async () => {
  await using scratch = await temporaryDirectory('failover');
  const fault = async (directory: string, options = {}) =>
    (await openSource(scratch.path, options).check({ kind: 'check', directory })).fault;
  mkdirSync(join(scratch.path, 'volumes', 'data'), { recursive: true });
  expect(await fault('data')).toBeUndefined();
  expect(await fault('data', { engineResponds: () => false })).toContain('engine is not responding');
  expect(await fault('lost')).toContain('cannot be read: ENOENT');
  rmSync(join(scratch.path, 'volumes'), { recursive: true });
  expect(await fault('data')).toContain('probably not mounted');
});

test.each([
  ['/data', 20_000],
  ['/host/run/test/pods/b/volumes/v', 5_500],
])(
  "a release kills only the claim's containers, and with another mount at %s it ends after %i ms",
  async (point, endMs) => {
    await using scratch = await temporaryDirectory('failover');
    const setProcess = (pid: number, letter: string, state: string, mountinfo = '') => {
      mkdirSync(join(scratch.path, `${pid}`), { recursive: true });
      const files = { cgroup: `0::/docker/${letter.repeat(64)}\n`, stat: `${pid} (x) Z) ${state} 1`, mountinfo };
      for (const [name, text] of Object.entries(files)) writeFileSync(join(scratch.path, `${pid}`, name), text);
    };
    for (const [pid, letter] of ['a', 'b', 'c'].entries()) setProcess(pid, letter, 'S');
    setProcess(3, 'd', 'S', mountAt(point));
    const events = new Set<string>();
    let nowMs = 0;
    await openSource(scratch.path, {
      evict: (uid) => void events.add(`evict ${uid}`),
      kill(pid) {
        events.add(`kill ${pid} at ${nowMs}`);
        setProcess(pid, 'a', 'Z');
      },
      timers: {
        async sleep(ms) {
          nowMs += ms;
          if (nowMs === 20_000) rmSync(join(scratch.path, '3'), { recursive: true });
        },
      },
    }).release({ kind: 'release', claim: 'shop/data', directory: 'data' }, new AbortController().signal);
    expect([...events, nowMs]).toEqual(['evict a', 'evict b', 'kill 0 at 5000', 'kill 1 at 5000', endMs]);
  },
);

test('an inventory waits for a disk that is not mounted yet', async () => {
  await using scratch = await temporaryDirectory('failover');
  const [volumes, away] = [join(scratch.path, 'volumes'), join(scratch.path, 'away')];
  for (const name of ['.copies', 'whole']) mkdirSync(join(volumes, name), { recursive: true });
  writeFileSync(join(volumes, '.copies', 'whole'), 'complete standby-1 true {}');
  const source = openSource(scratch.path, { timers: { sleep: async () => renameSync(away, volumes) } });
  await source.check({ kind: 'check', directory: 'whole' });
  renameSync(volumes, away);
  expect(await source.check({ kind: 'check', directory: 'whole', inventory: ['whole'] })).toHaveProperty(
    'copies.whole',
  );
});

test('an inventory has only the complete copies that exist', async () => {
  await using scratch = await temporaryDirectory('failover');
  const volumes = join(scratch.path, 'volumes');
  const records = { whole: 'complete standby-1 true {"captureId":"c"}', partial: 'incomplete\n', gone: 'complete x' };
  for (const name of ['.copies', 'whole', 'partial']) mkdirSync(join(volumes, name), { recursive: true });
  for (const [name, text] of Object.entries(records)) writeFileSync(join(volumes, '.copies', name), text);
  expect(
    await openSource(scratch.path).check({ kind: 'check', directory: 'gone', inventory: Object.keys(records) }),
  ).toEqual({
    copies: { whole: { taskId: 'standby-1', result: { captureId: 'c' }, isTrusted: true } },
  });
});
