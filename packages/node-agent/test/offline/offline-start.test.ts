import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Pod, type PodStatus, parseCidr } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { AddressPool } from '../../src/network/address-pool.ts';
import { OfflineStart } from '../../src/offline/offline-start.ts';
import { offlineSaveIntervalMs } from '../../src/offline/saved-state.ts';
import { stopPodsInOrder } from '../../src/pod/node-shutdown.ts';
import { addressHoldMs } from '../../src/policy/address-holds.ts';
import { Checkpoint, type StoredEntry } from '../../src/session/checkpoint.ts';
import { ReportQueue } from '../../src/session/report-queue.ts';
import { FakeNode, scope } from '../support/fake-node.ts';
import { claimEntries, entry, localVolume, podOf, somePolicies, withClaim } from '../support/offline-state.ts';

const hourMs = 3_600_000;
const writeMs = 100;
const web = podOf('ReplicaSet', withClaim);
const running: PodStatus = { phase: 'Running', podIP: '10.244.0.2' };
const policies = (entries: object) => entry('sections', 'policies', [1, Object.entries(entries)]);

/** A machine whose disk takes `writeMs` for a write. */
class Machine {
  readonly world = new FakeWorld();
  bytes: Uint8Array | undefined;
  writes = 0;
  failing: readonly ('write' | 'erase')[] = [];
  hasContact = true;

  async boot(nodeName = scope.nodeName): Promise<{ offline: OfflineStart; checkpoint: Checkpoint }> {
    const directory = mkdtempDisposableSync(join(tmpdir(), 'berth-offline-'));
    const checkpoint = new Checkpoint(directory.path);
    onTestFinished(() => checkpoint.idle().then(directory.remove));
    const change = async (kind: 'write' | 'erase', bytes?: Uint8Array): Promise<void> => {
      if (kind === 'write') await this.world.timers.sleep(writeMs);
      if (this.failing.includes(kind)) throw new Error('EIO');
      [this.bytes, this.writes] = [bytes, this.writes + 1];
    };
    const offline = await OfflineStart.open({
      ...{ scope: { ...scope, nodeName }, checkpoint, durationMs: 24 * hourMs, world: this.world, log: silentLog },
      disk: { read: async () => this.bytes, write: (bytes) => change('write', bytes), erase: () => change('erase') },
      hasContact: () => this.hasContact,
      onSaved: () => undefined,
    });
    return { offline, checkpoint };
  }

  /** Boots, gets the pod and these entries from a server, and saves them. */
  async serve(pod: Pod = web, more: readonly StoredEntry[] = []) {
    const { checkpoint, offline } = await this.boot();
    const following = offline.saved.following(checkpoint);
    const put = ({ bytes, key, kind }: StoredEntry): void => following.put(kind, key, bytes);
    const reports = new ReportQueue(() => undefined, offline.saved);
    const report = (status?: PodStatus): void => {
      const bytes = Buffer.from(JSON.stringify(status) ?? '');
      reports.podStatus({ namespace: 'default', name: 'web-1', uid: 'u1', status: bytes, gone: status === undefined });
    };
    offline.saved.replace();
    const own = [entry('node', 'self', {}), entry('pods', 'u1', pod), policies(somePolicies)];
    for (const each of [...own, ...claimEntries(localVolume()), ...more]) put(each);
    report(running);
    reports.next();
    await this.world.advance(2_000);
    await checkpoint.idle();
    return { offline, put, report, reports };
  }

  /** What a boot without a server would restore now. */
  async restored(nodeName?: string): Promise<readonly string[]> {
    const copy = new Machine();
    copy.bytes = this.bytes;
    copy.world.wallErrorMs = this.world.clock.wallMs() - copy.world.clock.wallMs();
    let keys: readonly string[] = [];
    const restoreFrom = async (entries: readonly StoredEntry[]): Promise<void> => {
      keys = entries.flatMap(({ key, kind }) => (kind === 'config' ? [] : [key]));
    };
    await (await copy.boot(nodeName)).offline.start({ wasSynced: false, restoreFrom });
    return keys;
  }
}

test('sections with tasks never reach the disk', async () => {
  const machine = new Machine();
  const names = ['overlay', 'ingress', 'pool-addresses', 'volume-tasks', 'upgrade', 'drill', 'unknown'];
  await machine.serve(
    web,
    names.map((name) => entry('sections', name, [1, []])),
  );
  expect(await machine.restored()).toEqual(['self', 'u1', 'policies', 'overlay', 'ingress', 'pool-addresses']);
});

test('ordinary changes share one write, before other nodes reuse an address, and an idle node writes hourly', async () => {
  const machine = new Machine();
  const { put } = await machine.serve();
  for (let version = 0; version < 30; version += 1) {
    put(entry('network', 'table', version));
    await machine.world.advance(500);
  }
  expect(machine.writes).toBe(1);
  await machine.world.advance(4_000);
  expect(machine.writes).toBe(2);
  expect(offlineSaveIntervalMs).toBeLessThan(addressHoldMs);
  await machine.world.advance(2 * hourMs);
  expect(machine.writes).toBe(4);
});

test.each<[string, PodStatus | undefined, boolean]>([
  ['removal', undefined, false],
  ['final phase', { phase: 'Failed' }, false],
  ['new address', { ...running, podIP: '10.244.0.3' }, true],
])('the %s of a pod is reported only after the disk has it', async (_what, status, starts) => {
  const machine = new Machine();
  const { report, reports } = await machine.serve();
  report(status);
  await machine.world.advance(writeMs - 1);
  expect(reports.next()).toBeUndefined();
  await machine.world.advance(1);
  expect(reports.next()?.$case).toBe('podStatus');
  expect((await machine.restored()).includes('u1')).toBe(starts);
});

test('a pod that ends while the write that adds it is in progress waits for the next write', async () => {
  const machine = new Machine();
  const { put, report, reports } = await machine.serve(podOf('StatefulSet'));
  put(entry('pods', 'u1', web));
  await machine.world.advance(offlineSaveIntervalMs - 2_000 + writeMs / 2);
  report();
  expect(reports.next()).toBeUndefined();
  await machine.world.advance(2_000);
  expect(reports.next()?.$case).toBe('podStatus');
  expect(await machine.restored()).not.toContain('u1');
});

test('a disk that cannot be written is erased, and one that cannot be erased delays only that pod', async () => {
  const machine = new Machine();
  const { report, reports } = await machine.serve();
  machine.failing = ['write', 'erase'];
  report();
  reports.networkApplied(1);
  await machine.world.advance(60_000);
  expect([reports.next()?.$case, reports.next()]).toEqual(['sectionApplied', undefined]);
  machine.failing = ['write'];
  await machine.world.advance(2_000);
  expect([reports.next()?.$case, machine.bytes]).toEqual(['podStatus', undefined]);
  machine.failing = [];
  await machine.world.advance(offlineSaveIntervalMs);
  expect(await machine.restored()).toEqual(['self', 'policies']);
});

test('a stricter policy is written at once', async () => {
  const machine = new Machine();
  const { put } = await machine.serve();
  put(policies({ ...somePolicies, rules: { kind: 'rules', rules: [] } }));
  await machine.world.advance(writeMs);
  expect(Buffer.from(machine.bytes ?? []).toString()).toContain('"rules":[]');
});

test('a volume is sent only when no boot would start its pod, even if the node knows of no standby copy', async () => {
  const machine = new Machine();
  const { offline } = await machine.serve();
  await offline.saved.beforeCopy('pvc-of-another-pod');
  expect(await machine.restored()).toContain('u1');
  const restored = offline.saved.beforeCopy('pvc-1').then(() => machine.restored());
  await machine.world.advance(writeMs);
  expect(await restored).toEqual(['self', 'policies']);
});

test('the age counts from the last contact, also if the clock was reset', async () => {
  const machine = new Machine();
  await machine.serve();
  await machine.world.advance(2 * hourMs);
  machine.hasContact = false;
  machine.world.wallErrorMs = 23 * hourMs;
  expect(await machine.restored()).toContain('u1');
  machine.world.wallErrorMs = 25 * hourMs;
  expect(await machine.restored()).toEqual([]);
  machine.world.wallErrorMs = -1e12;
  expect(await machine.restored()).toContain('u1');
  await machine.world.advance(25 * hourMs);
  expect(await machine.restored()).toEqual([]);
});

test("a damaged generation, another node's, and one of a node that has not booted start nothing", async () => {
  const machine = new Machine();
  const { offline } = await machine.serve();
  await offline.start({ wasSynced: false, restoreFrom: () => Promise.reject(new Error('the checkpoint is newer')) });
  expect(await machine.restored('n2')).toEqual([]);
  machine.bytes = machine.bytes?.subarray(0, -1);
  expect(await machine.restored()).toEqual([]);
});

test.each([
  { hasContact: false, tolerations: [], phase: 'Running' },
  { hasContact: true, tolerations: [{ operator: 'Exists' }], phase: 'Running' },
  { hasContact: true, tolerations: [], phase: 'Failed' },
])(
  'a shutdown leaves a pod to the next boot unless servers replace it: %j',
  async ({ hasContact, phase, tolerations }) => {
    const machine = new Machine();
    const pod = podOf('ReplicaSet', { tolerations });
    const { offline } = await machine.serve(pod);
    machine.hasContact = hasContact;
    await using node = new FakeNode();
    await node.boot({ previous: offline });
    const { podManager, world } = node;
    podManager.assign(pod);
    await world.advance(100);
    void stopPodsInOrder({ podManager, world, budgetMs: 30_000, log: silentLog });
    await world.advance(5_000);
    expect([podManager.isRunning('u1'), node.status('web-1').phase]).toEqual([false, phase]);
  },
);

test('a pod keeps its address, no other pod gets it, and without a server no new address is given', () => {
  const previous = {
    isOffline: false,
    addressOf: (uid: string) => (uid === 'u1' ? '10.244.0.2' : undefined),
    addresses: () => ['10.244.0.2'],
  };
  const pool = new AddressPool(parseCidr('10.244.0.0/24'), () => [], { previous });
  expect(pool.reserve('u2')).toBe('10.244.0.3');
  previous.isOffline = true;
  expect(['u1', 'u1', 'u3'].map((uid) => pool.reserve(uid))).toEqual(['10.244.0.2', undefined, undefined]);
});

test('the address that was released last is given out last', () => {
  let inUse = ['10.244.0.2'];
  const pool = new AddressPool(parseCidr('10.244.0.0/29'), () => inUse);
  for (let count = 0; count < 3; count += 1) pool.release(pool.reserve() ?? '');
  inUse = [];
  expect([pool.reserve(), pool.reserve()]).toEqual(['10.244.0.3', '10.244.0.4']);
});
