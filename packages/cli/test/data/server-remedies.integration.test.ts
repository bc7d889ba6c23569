// Requires: root, restic

import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ComparedObject } from '@berth/api/backup';
import type { HealthResponse } from '@berth/api/health';
import { eventually } from '@berth/testing';
import { messageOf } from '@berth/world';
import { expect, test } from 'vitest';
import { useCheapKeys } from '../cheap-restic-keys.ts';
import { EmbeddedServers } from '../embedded-servers.ts';
import { runCommand } from './data-cluster.ts';
import { mountSmallDisk } from './small-disk.ts';
import { commandIn } from './team.ts';

const path = '/api/v1/namespaces/default/configmaps';

async function write(servers: EmbeddedServers, name: string): Promise<void> {
  using client = servers.client('s1');
  await client.json({ method: 'POST', path, body: { metadata: { generateName: name } } });
}

async function expectSurvival(servers: EmbeddedServers): Promise<void> {
  await eventually(() => write(servers, 'next'), 200);
  using client = servers.client('s1');
  const { items } = await client.json<{ items: readonly ComparedObject[] }>({ path });
  expect(items.map(({ metadata }) => metadata.name).join()).toMatch(/next.*precious/);
}

test('ServerDiskLow, SnapshotOverdue and rejected writes end when space is freed', async () => {
  await using servers = await EmbeddedServers.open();
  await using stack = new AsyncDisposableStack();
  const snapshots = join(servers.directory, 'snapshots');
  const dataDisk = stack.use(await mountSmallDisk(servers.dataDir('s1')));
  const snapshotDisk = stack.use(await mountSmallDisk(snapshots));
  stack.defer(() => servers.stop('s1'));
  await snapshotDisk.fill(0);
  await (await servers.start('s1', ['--snapshot-every', '10s', '--snapshot-dir', snapshots])).ready();
  await eventually(() => write(servers, 'precious'));
  using client = servers.client('s1');
  const problems = async () => {
    const health = await client.json<HealthResponse>({ path: '/berth/v1/health' });
    return health.problems.map(({ action, code }) => `${code}: ${action}`).join('\n');
  };
  const shown = () => expect.poll(problems, { interval: 200 });
  await dataDisk.fill(2 ** 20);
  await shown().toContain('SnapshotOverdue: Check the space');
  await shown().toContain('ServerDiskLow: Free or add disk space');
  await expect.poll(() => write(servers, 'more').then(() => '', messageOf), { interval: 200 }).toContain('almost full');
  for (const disk of [dataDisk, snapshotDisk]) await disk.free();
  await shown().not.toMatch(/SnapshotOverdue|ServerDiskLow|WritesFailing/);
  expect(await readdir(snapshots)).toContainEqual(expect.stringMatching(/\.snapshot$/));
  await expectSurvival(servers);
});

test('a cluster is restored after the remedies of its errors', async () => {
  await using servers = await EmbeddedServers.open();
  const [target, password] = [join(servers.directory, 'target'), join(servers.directory, 'password')];
  const dataDir = servers.dataDir('s1');
  const run = (line: string) => runCommand(line, join(dataDir, 'admin.kubeconfig'));
  const succeed = async (line: string) => expect(await run(line), line).toMatch(/exit 0$/);
  await (await servers.start('s1')).ready();
  await eventually(() => write(servers, 'precious'));
  await mkdir(target);
  await writeFile(password, 'right');
  const access = `${target} --password-file ${password}`;
  await succeed(`berth backup target set ${access}`);
  await useCheapKeys(join(target, 'cluster'), ['right']);
  await succeed('berth backup create good');
  const restore = `berth backup restore --from ${access} --data-dir ${dataDir} --name s1`;
  expect(await run(`${restore} good`)).toMatch(/stop its server, and pass --replace.*exit 1$/s);
  await servers.stop('s1');
  await writeFile(password, 'wrong');
  expect(await run(`${restore} good --replace`)).toMatch(/the password is wrong.*exit 1$/s);
  await writeFile(password, 'right');
  const list = commandIn(await run(`${restore} absent --replace`), 'berth backup list');
  expect(await run(`${list} ${access}`)).toMatch(/^good /m);
  const output = await run(`${restore} good --replace`);
  expect(await readdir(/was moved to (\S+)/.exec(output)?.[1] ?? output)).toContain('pki');
  await (await servers.start('s1')).ready();
  await expectSurvival(servers);
  await succeed(/allow backups again: (.*)/.exec(output)?.[1] ?? '');
  await succeed('berth backup create next');
});
