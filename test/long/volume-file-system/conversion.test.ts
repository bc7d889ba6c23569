// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, mkfs.xfs, restic, rsync

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StorageConversion } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { devDirectory } from '../../../packages/cli/src/dev/cluster-state.ts';
import { fileSystemPaths } from '../../../packages/node-agent/src/volume/file-system/file-system-record.ts';
import { VolumeMachine } from '../../support/node-agent/volume-machine.ts';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { problemsBesideBackups } from '../../system/support/status-problems.ts';
import { until } from '../../system/support/waiting.ts';
import { WritingDatabase } from '../volumes/writing-database.ts';

// The tests are the steps in the life of one node, whose database writes all the time.
const withinMs = 180_000;
const cluster = suiteWithCluster((each) =>
  each.dev('up', '--dcs', '1', '--nodes', '1', '--servers', '1', '--port', '0').then(() => undefined),
);
const database = new WritingDatabase(cluster);
const paths = fileSystemPaths(devDirectory(cluster.directory).dataOf('node-1'));
/** It has the disks and the backups. */
const spare = new VolumeMachine();

beforeAll(async () => {
  await database.create();
  await database.inVolume('head -c 500M /dev/urandom >large');
});
afterAll(() => {
  database.removeAcknowledgements();
  spare[Symbol.dispose]();
});

const storage = (...flags: readonly string[]) => cluster.attemptBerth(['node', 'storage', 'node-1', ...flags]);
const conversion = async () =>
  (await cluster.kubectl.json<StorageConversion>('get', 'storageconversion', 'node-1')).status;
const untilStatus = (what: string, condition: (status: StorageConversion['status']) => boolean) =>
  until({ what, withinMs, poll: conversion, condition });

/** Every acknowledged row is in the volume, once and in order. */
async function expectAllRows(): Promise<void> {
  await database.untilWriting();
  const acknowledged = database.acknowledged();
  expect(acknowledged.map(({ number }) => number)).toEqual(acknowledged.map((_, at) => at + 1));
  expect((await database.stored()).slice(0, acknowledged.length)).toEqual(acknowledged);
}

test('a node without reflinks names the command', async () => {
  const poll = () => cluster.berth('node', 'storage', 'node-1');
  const text = await until({ what: 'the node reports', withinMs, poll, condition: () => true });
  expect(text).toMatch(/are on ext4, without reflinks.*berth node storage node-1 --loop-file/s);
});

test('a conversion ends although its command and, in each phase, the agent or the server are killed', async () => {
  const sum = await database.inVolume('cksum large');
  await cluster.kubectl.apply({
    ...{ apiVersion: 'berth.dev/v1', kind: 'StorageConversion', metadata: { name: 'node-1' } },
    spec: { action: 'UseLoopFile', confirmed: true },
  });
  const moments: readonly (readonly [string, () => Promise<boolean> | boolean])[] = [
    ['node-1', () => existsSync(paths.loopFile)],
    ['server-1', async () => (await conversion())?.phase === 'Copying'],
    ['node-1', async () => (await cluster.kubectl.run('get', 'events')).includes('StorageConversion')],
    ['node-1', () => /switching|oldData/.test(readFileSync(paths.record, 'utf8'))],
  ];
  for (const [host, poll] of moments) {
    await until({ what: `the moment to kill ${host}`, withinMs, poll, condition: Boolean });
    await cluster.killProcess(host);
    await cluster.start(host);
  }
  await untilStatus('the services start', (status) => status?.phase === 'Starting');
  expect(existsSync(paths.oldDirectory)).toBe(true);
  expect((await storage('--loop-file')).code).toBe(0);
  expect([existsSync(paths.oldDirectory), await database.inVolume('cksum large')]).toEqual([false, sum]);
  await expectAllRows();
  expect(await problemsBesideBackups(cluster)).toEqual([]);
  expect((await cluster.attemptBerth(['status'])).stdout).toMatch(
    /node-1: xfs in a loop file, with reflinks; .* free in it, and .* on its disk/,
  );
  expect(await cluster.berth('describe', 'node/node-1')).toContain('The volumes are on xfs in a loop file');
});

test('a backup then uses reflinks, and the agent mounts the loop file again after a stop', async () => {
  const [target, password] = [join(spare.directory, 'target'), join(spare.directory, 'password')];
  mkdirSync(target);
  writeFileSync(password, 'password of the test');
  await cluster.berth('backup', 'target', 'set', target, '--password-file', password);
  await cluster.berth('backup', 'create', 'first', '-n', 'default');
  expect(await cluster.kubectl.run('get', 'backup', 'first', '-o', 'json')).toMatch(/"consistency": "Consistent"/);
  await cluster.dev('down', '--keep-data');
  expect(existsSync(join(paths.volumes, '.berth-volumes'))).toBe(false);
  await cluster.dev('up', '--port', '0');
  await database.untilWriting();
});

test('the volumes move to a disk, and return with the writes since', async () => {
  const before = database.acknowledged().length;
  const moving = storage('--disk', spare.addDisk(2), '--yes');
  await untilStatus('the services start', (status) => status?.phase === 'Starting');
  await database.untilWriting();
  const returned = await storage('--return', '--yes');
  expect([returned.code, (await moving).stderr]).toEqual([0, expect.stringContaining('was cancelled')]);
  expect(returned.stdout).toContain('is no longer mounted, and keeps the old data');
  expect(await cluster.berth('node', 'storage', 'node-1')).toContain('xfs in a loop file');
  await database.untilWriting();
  const since = database.acknowledged().slice(before);
  expect((await database.stored()).map(({ seconds }) => seconds)).toEqual(
    expect.arrayContaining(since.map(({ seconds }) => seconds)),
  );
});
