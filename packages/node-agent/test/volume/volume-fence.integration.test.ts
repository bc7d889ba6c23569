import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { type TemporaryDirectory, temporaryDirectory, until } from '@berth/testing';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { hostRecordFiles } from '../../src/host/record-files.ts';
import type { Log } from '../../src/logging/log.ts';
import { VolumeFence, watchdogScript } from '../../src/volume/copy/volume-fence.ts';
import type { PodDirectories } from '../../src/volume/pod-directories.ts';

const task = { kind: 'fence', directory: 'data', claim: 'shop/data', seconds: 15 } as const;

let scratch: TemporaryDirectory;
beforeEach(async () => {
  scratch = await temporaryDirectory('volume-fence');
});
afterEach(() => scratch[Symbol.asyncDispose]());

function podUsing(uid: string, claimName: string): Pod {
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName } }];
  return { metadata: { namespace: 'shop', uid }, spec: { containers: [], volumes } } as unknown as Pod;
}

class FencedNode {
  readonly directory = scratch.path;
  readonly evicted = new Set<string>();
  hasContact = true;
  uptime = 1_000;
  pods = [podUsing('db', 'data'), podUsing('other', 'logs')];
  readMountTable = async (): Promise<string> => '';

  async startAgent(): Promise<VolumeFence> {
    const fence = new VolumeFence({
      directory: this.directory,
      hasContact: () => this.hasContact,
      uptimeSeconds: () => this.uptime,
      commands: this,
      directories: { inMemory: '/run' } as PodDirectories,
      pods: () => this.pods,
      containersOf: (uid) => [`id-of-container-${uid}`],
      evict: (uid) => void this.evicted.add(uid),
      ensureWatchdog() {},
      log: { error() {} } as unknown as Log,
    });
    await fence.load();
    fence.assign([task]);
    await fence.arm();
    return fence;
  }

  async run(fence: VolumeFence, seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      this.uptime += 1;
      fence.tick();
    }
    await fence.arm();
  }
}

test("only the claim's pods are evicted, when there was no contact for the time of the fence", async () => {
  const node = new FencedNode();
  const fence = await node.startAgent();
  await node.run(fence, 60);
  node.hasContact = false;
  await node.run(fence, 14);
  expect([...node.evicted]).toEqual([]);
  await node.run(fence, 1);
  expect([...node.evicted]).toEqual(['db']);
  expect(readFileSync(join(node.directory, 'data.lease'), 'utf8')).toBe('1080 id-of-container-db\n');
});

test('the lease names the containers of a deleted pod that still mounts the volume, also after a restart', async () => {
  const node = new FencedNode();
  const lease = () => readFileSync(join(node.directory, 'data.lease'), 'utf8');
  node.readMountTable = async () => '0 0 0:0 /data /run/pods/db/volumes/v\n0 0 0:0 /logs /run/pods/other/volumes/v\n';
  const fence = await node.startAgent();
  node.pods = [];
  await node.run(fence, 1);
  expect(lease()).toBe('1020 id-of-container-db\n');
  await node.run(await node.startAgent(), 1);
  expect(lease()).toBe('1020 id-of-container-db\n');
});

test('a lease that is withdrawn during its renewal is not written as expired', async () => {
  const node = new FencedNode();
  const fence = await node.startAgent();
  await node.run(fence, 1);
  const write = vi.spyOn(hostRecordFiles, 'write');
  using _restore = { [Symbol.dispose]: () => write.mockRestore() };
  node.readMountTable = async () => {
    fence.assign([]);
    return '';
  };
  await node.run(fence, 1);
  expect(write).not.toHaveBeenCalled();
});

test('neither a restart of the agent nor a brief contact extends the lease', async () => {
  const node = new FencedNode();
  node.hasContact = false;
  await node.run(await node.startAgent(), 10);
  const restarted = await node.startAgent();
  node.hasContact = true;
  await node.run(restarted, 2);
  node.hasContact = false;
  await node.run(restarted, 3);
  expect([...node.evicted]).toEqual(['db']);
});

test('an agent that was stalled evicts the pods, although its session still seems open', async () => {
  const node = new FencedNode();
  const fence = await node.startAgent();
  await node.run(fence, 5);
  node.uptime += 60;
  await node.run(fence, 1);
  expect([...node.evicted]).toEqual(['db']);
});

test('the watchdog exits when the last lease is removed', async () => {
  const node = new FencedNode();
  const fence = await node.startAgent();
  const watchdog = spawn('sh', ['-c', watchdogScript, 'sh', node.directory], { stdio: 'ignore' });
  fence.assign([]);
  expect(await once(watchdog, 'exit')).toEqual([0, null]);
});

test('the watchdog exits when its directory is no longer at its path, as after an unmount', async () => {
  const directory = join(scratch.path, 'leases');
  mkdirSync(directory);
  writeFileSync(join(directory, 'data.lease'), '999999999 none\n');
  const watchdog = spawn('sh', ['-xc', watchdogScript, 'sh', directory], { stdio: ['ignore', 'ignore', 'pipe'] });
  using _end = { [Symbol.dispose]: () => watchdog.kill() };
  let trace = '';
  watchdog.stderr.on('data', (bytes: Buffer) => {
    trace += bytes.toString();
  });
  await until(() => trace.includes('+ sleep'));
  renameSync(directory, `${directory}-detached`);
  expect(await once(watchdog, 'exit')).toEqual([0, null]);
});

test('the watchdog exits when the leases of a dead agent have long expired', async () => {
  writeFileSync(join(scratch.path, 'data.lease'), '-1000 id-of-no-container\n');
  const watchdog = spawn('sh', ['-c', watchdogScript, 'sh', scratch.path], { stdio: 'ignore' });
  using _end = { [Symbol.dispose]: () => watchdog.kill() };
  expect(await once(watchdog, 'exit')).toEqual([0, null]);
});
