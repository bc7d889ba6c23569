// Requires: root, restic, rsync

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Backup, BackupContents, StoredBackup } from '@berth/api/backup';
import { patchForRestore } from '@berth/client';
import { eventually, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { storedPath, verify } from '../src/backup/backups.ts';
import { restoreNamespace } from '../src/backup/namespace-restore.ts';
import { limitTarget, setTarget } from '../src/backup/targets.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { BackupNodes, run } from './backup-fixture.ts';
import { useCheapTarget } from './cheap-restic-keys.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// One ordered scenario with a real server and real restic.

const terminal = recordingTerminal();
const flags = { target: 'default', namespace: 'default' };
const claims = '/api/v1/namespaces/default/persistentvolumeclaims';
const group = '/apis/berth.dev/v1/namespaces/default';
let servers: EmbeddedServers;
let nodes: BackupNodes;
let admin: ApiClient;

const pathIn = (name: string): string => join(servers.directory, name);
const post = <T>(path: string, body: object) => admin.json<T>({ method: 'POST', path, body });

async function backUp(name: string, spec: object = {}): Promise<Backup['status']> {
  await post(`${group}/backups`, { metadata: { name }, spec });
  const status = async () => (await admin.json<Backup>({ path: `${group}/backups/${name}` })).status;
  await until(async () => (await status())?.finishedAt !== undefined, 100);
  return await status();
}

async function verification(name: string): Promise<string> {
  terminal.take();
  await verify(admin, terminal, name, flags);
  return Object.values(terminal.take()).flat().join('\n');
}

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  nodes = new BackupNodes(pathIn('nodes'));
  await nodes.startServer(servers, 's1');
  admin = servers.client('s1');
  await eventually(() => admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
  await mkdir(pathIn('target'));
  await writeFile(pathIn('password'), 'right\n');
  await setTarget(admin, terminal, pathIn('target'), { name: 'default', passwordFile: pathIn('password') });
  await useCheapTarget(pathIn('target'), ['default']);
});

afterAll(async () => {
  admin?.[Symbol.dispose]();
  await nodes[Symbol.asyncDispose]();
  await servers[Symbol.asyncDispose]();
});

test('files that have outgrown their claim are backed up, verified and restored', async () => {
  const rows = 'x'.repeat(3 * 2 ** 20);
  await nodes.claimWithData(admin, 'default', 'data', rows, '1Mi');
  expect(await backUp('one', { verify: true })).toMatchObject({ phase: 'Completed', verifiedAt: expect.any(String) });
  const replace = { ...flags, claim: 'data', replace: true, yes: true, wait: true };
  expect(await restoreNamespace(admin, terminal, realWorld, 'one', replace)).toBe(0);
  expect(await readFile(join(await nodes.directoryOf(admin, 'default', 'data'), 'rows'), 'utf8')).toBe(rows);
});

test('a backup of a restored claim that has had no pod is partial, and names the backup with its data', async () => {
  await restoreNamespace(admin, terminal, realWorld, 'one', {
    ...flags,
    claim: 'data',
    as: 'idle',
    yes: true,
    wait: false,
  });
  await patchForRestore(admin, `${claims}/data`, {
    metadata: { annotations: { 'berth.dev/exclude-from-backup': 'true' } },
  });
  expect(await backUp('two')).toMatchObject({
    phase: 'PartiallyFailed',
    message: expect.stringContaining('claim default/idle was not backed up: its data is only in the backup one'),
  });
});

test('in the format of 0.2.0, that backup is not valid, and its restore does not wait for a deleted backup', async () => {
  const restic = (...args: readonly string[]) =>
    run('restic', ['--no-cache', '-r', pathIn('target/cluster'), '-p', pathIn('password'), ...args], {
      cwd: servers.directory,
    });
  const [{ id, tags }] = JSON.parse((await restic('snapshots', '--json', '--tag', 'backup=two')).stdout);
  await restic('restore', id, '--target', '.');
  const manifest = pathIn('backup/manifest.json');
  await writeFile(manifest, JSON.stringify({ ...JSON.parse(await readFile(manifest, 'utf8')), failed: [] }));
  await restic('backup', '--tag', tags.join().replace('complete=false', 'complete=true'), 'backup');
  const contents = () =>
    admin.json<BackupContents>({ method: 'POST', path: `${storedPath('default', 'two')}/restore` });
  expect(await verification('two')).toContain(
    'claim default/idle: it is not in the backup: its data is only in the backup one',
  );
  expect((await contents()).failed).toEqual({});

  await admin.json({ method: 'DELETE', path: `${claims}/idle` });
  await eventually(() => admin.json({ method: 'DELETE', path: storedPath('default', 'one') }));
  const { failed, objects } = await contents();
  expect(failed).toEqual({ idle: 'its data was only in the backup one, which was deleted' });
  const idle = objects.find(({ kind, metadata }) => kind === 'PersistentVolumeClaim' && metadata.name === 'idle');
  expect(idle?.metadata.annotations).not.toHaveProperty(['berth.dev/restore-from']);
});

test('a schedule deletes nothing that it keeps at the limit of the target, at which other backups are refused', async () => {
  await limitTarget(admin, terminal, 'default', 2);
  const spec = { schedule: '@yearly', keep: { last: 2, daily: 2 } };
  const schedule = (changes: object) =>
    post(`${group}/backupschedules`, { metadata: { name: 'often' }, spec: { ...spec, ...changes } });
  await expect(schedule({})).rejects.toThrow(/keeps up to 3 backups.*berth backup target limit 6/);
  await schedule({ keep: { last: 2, daily: 1 } });
  await backUp('first', { schedule: 'often' });
  expect(await backUp('second', { schedule: 'often' })).toMatchObject({
    phase: 'Completed',
    warning: expect.stringContaining('has 3 backups in the target, and its limit is 2'),
  });
  expect((await backUp('manual', { schedule: 'unknown' }))?.message).toContain('its limit is 2');
  const { items } = await admin.json<{ items: StoredBackup[] }>({ path: storedPath('default') });
  expect(items.map(({ name }) => name).toSorted()).toEqual(['first', 'second', 'two']);
});
