import {
  buildVersionAnnotation,
  type ConversionTask,
  resources,
  type StorageConversion,
  type Stored,
} from '@berth/api';
import type { TaskReport } from '@berth/api/backup';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { conversionTaskSource } from '../../control-plane/src/storage-conversion/conversion-tasks.ts';
import { type NodeStorageFlags, nodeStorage } from '../src/volume/node-storage.ts';

const cluster = await VirtualCluster.open();
afterAll(() => cluster[Symbol.asyncDispose]());
const user = cluster.contextOf();
const { client, timers } = cluster.background;
const path = '/apis/berth.dev/v1/storageconversions/node-1';
await cluster.client.json({
  method: 'POST',
  path: '/api/v1/nodes',
  body: {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: 'node-1', annotations: { [buildVersionAnnotation]: '0.6.0' } },
  },
});

const plan = {
  ...{ source: 'the directory /volumes', target: 'the loop file /volumes.img', oldDataID: 'earlier' },
  ...{ dataBytes: 3 * 2 ** 30, files: 1_200, neededBytes: 8 * 2 ** 30, freeBytes: 60 * 2 ** 30, downtimeSeconds: 14 },
};
let reports: Record<ConversionTask['step'], TaskReport>;
let tasks: Map<string, ConversionTask>;
beforeEach(() => {
  const done = (result?: unknown): TaskReport => ({ state: 'done', result });
  reports = {
    plan: done(plan),
    copy: done(),
    switch: done({ switchedMs: 1 }),
    remove: done('the old data was removed'),
  };
  tasks = new Map();
  user.terminal.take();
});

// The node, which reports as the test says.
timers.every(700, () => {
  const conversion = cluster.core.cache.of(resources.storageConversions).get('node-1') as
    | Stored<StorageConversion>
    | undefined;
  for (const { id, task } of conversion === undefined ? [] : conversionTaskSource.tasks(conversion)) {
    tasks.set(task.step, task);
    const body =
      conversion && conversionTaskSource.withReports(conversion, 'node-1', new Map([[id, reports[task.step]]]), 0);
    if (body !== undefined) void client.json({ method: 'PUT', path: `${path}/status`, body }).catch(() => undefined);
  }
});

const storage = (flags: NodeStorageFlags) => nodeStorage(user, 'node-1', flags);
const output = (): string => user.terminal.take().out.join('\n');

test('the command states the space and the downtime, and changes nothing without a confirmation', async () => {
  await expect(storage({ loopFile: true })).rejects.toThrow('pass --yes');
  expect(output()).toMatch(/3\.0 GiB in 1200 files.*8\.0 GiB of the 60 GiB that are free.*about 14s/s);
  expect([...tasks.keys()]).toEqual(['plan']);
  await expect(cluster.client.json({ path })).rejects.toThrow('not found');
});

test('it follows the conversion to its end', async () => {
  expect(await storage({ disk: '/dev/sdb', yes: true })).toBe(0);
  expect(output()).toMatch(
    /the disk is formatted.*are in the loop file \/volumes\.img, and the old data was removed\.$/s,
  );
  expect([...tasks.keys()]).toEqual(['plan', 'copy', 'switch', 'remove']);
  expect(tasks.get('remove')).toMatchObject({ disk: '/dev/sdb', conversion: tasks.get('switch')?.conversion });
});

test('a repeated command follows the same conversion, another one is refused, and a cancelled one fails', async () => {
  reports.copy = { state: 'running', text: 'copying' };
  await cluster.client.json({ method: 'DELETE', path });
  const body = {
    apiVersion: 'berth.dev/v1',
    kind: 'StorageConversion',
    metadata: { name: 'node-1' },
    spec: { action: 'UseLoopFile', confirmed: true },
  };
  await cluster.client.json({ method: 'POST', path: '/apis/berth.dev/v1/storageconversions', body });
  await expect(storage({ return: true, yes: true })).rejects.toThrow('another conversion of node-1 is under way');
  const cancelling = cluster.whileWaiting(10_000, () => storage({ cancel: true }));
  await expect(storage({ loopFile: true })).rejects.toThrow('the conversion of node-1 was cancelled');
  expect([await cancelling, [...tasks.keys()]]).toEqual([0, ['plan', 'copy']]);
});

test('only the old data that the plan has named is given up', async () => {
  expect(await storage({ removeOldData: true, yes: true })).toBe(0);
  expect([[...tasks.keys()], tasks.get('remove')?.conversion]).toEqual([['plan', 'remove'], 'earlier']);
});

test('refusals of the node and of the API, and malformed reports, fail the command', async () => {
  await expect(storage({ disk: '/dev/../etc/passwd', yes: true })).rejects.toThrow('must be a path below /dev');
  reports.switch = { state: 'done', result: { switchedMs: 2 ** 52 } };
  await expect(storage({ loopFile: true, yes: true })).rejects.toThrow('malformed');
  reports.plan = { state: 'failed', error: '/dev/sdb is not formatted, because it contains data' };
  await expect(storage({ disk: '/dev/sdb', yes: true })).rejects.toThrow(
    'nothing was changed: /dev/sdb is not formatted',
  );
});
