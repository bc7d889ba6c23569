// Requires: restic

import { mkdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { type HealthResponse, notificationSecret } from '@berth/api/health';
import { findObject } from '@berth/client';
import { eventually, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { create } from '../src/backup/backups.ts';
import { listAccounts, restoreCluster } from '../src/backup/cluster-restore.ts';
import { restoreNamespace } from '../src/backup/namespace-restore.ts';
import { enableTarget, setTarget } from '../src/backup/targets.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { addAccount } from '../src/commands/account.ts';
import { restore } from '../src/restore/restore.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// One ordered scenario with real servers and real restic.

const terminal = recordingTerminal();
const bindings = '/apis/rbac.authorization.k8s.io/v1/namespaces/shop/rolebindings';
const pods = '/api/v1/namespaces/shop/pods';
let heartbeats = 0;
const receiver = createServer((_request, response) => {
  heartbeats += 1;
  response.end();
});
let servers: EmbeddedServers;
let admin: ApiClient;
let revision: string;

const pathIn = (name: string): string => join(servers.directory, name);
const post = <T>(path: string, body: object) => admin.json<T>({ method: 'POST', path, body });
const output = (): string => Object.values(terminal.take()).flat().join('\n');

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  await servers.start('s1');
  admin = servers.client('s1');
  await eventually(() => admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
  await post('/api/v1/namespaces', { metadata: { name: 'shop' } });
  for (const name of ['ann', 'bob']) {
    await addAccount(admin, terminal, { name, accountType: 'user' }, {});
    const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' };
    const body = { metadata: { name }, roleRef, subjects: [{ kind: 'User', name }] };
    revision = (await post<{ metadata: { resourceVersion: string } }>(bindings, body)).metadata.resourceVersion;
  }
  await new Promise<void>((resolve) => receiver.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  await post('/api/v1/namespaces/kube-system/secrets', {
    metadata: { name: notificationSecret.name },
    stringData: { url, heartbeat: url },
  });
  await until(async () => heartbeats > 0);
  await mkdir(pathIn('target'));
  await writeFile(pathIn('password'), 'right\n');
  await setTarget(admin, terminal, pathIn('target'), { name: 'default', passwordFile: pathIn('password') });
  await create(admin, terminal, realWorld, 'all', { target: 'default', wait: true });
  terminal.take();
});

afterAll(async () => {
  receiver.close();
  admin?.[Symbol.dispose]();
  await servers[Symbol.asyncDispose]();
});

test('a restore from a backup or the history names who gets a role again, before it asks', async () => {
  await admin.json({ method: 'DELETE', path: `${bindings}/bob` });
  const flags = { namespace: 'shop', target: 'default', replace: true, wait: true };
  for (const attempt of [
    () => restoreNamespace(admin, terminal, realWorld, 'all', flags),
    () => restore(admin, terminal, ['namespace/shop'], { at: revision, content: true }),
  ]) {
    await expect(attempt()).rejects.toThrow('pass --yes');
    expect(output().match(/\S+ gets the role \w+ again/g)).toEqual(['user/bob gets the role edit again']);
  }
});

test('a restore of the cluster asks before accounts get access again, and keeps a revoked one out', async () => {
  await servers.stop('s1');
  const source = { from: pathIn('target'), passwordFile: pathIn('password'), dataDir: pathIn('s2'), name: 's2' };
  await listAccounts(terminal, realWorld, 'all', source);
  expect(JSON.parse(output())).toEqual({ accounts: ['user/ann', 'user/bob'] });
  await expect(restoreCluster(terminal, realWorld, 'all', source)).rejects.toThrow('pass --yes');
  expect(output()).toContain('even if you have revoked them since: user/ann, user/bob.');
  await restoreCluster(terminal, realWorld, 'all', { ...source, revoke: ['user/bob'], trial: true, yes: true });
  heartbeats = 0;
  await servers.start('s2');
  admin[Symbol.dispose]();
  admin = servers.client('s2');
  const { items } = await eventually(() => admin.json<{ items: readonly object[] }>({ path: '/berth/v1/users' }));
  expect(items).toMatchObject([
    { name: 'ann', state: 'valid' },
    { name: 'bob', state: 'revoked' },
  ]);
  expect(await findObject(admin, `${bindings}/ann`)).toBeDefined();
  expect(await findObject(admin, `${bindings}/bob`)).toBeUndefined();
});

test('a trial schedules no pod and sends no notification until its target is enabled', async () => {
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'a', image: 'a' }] } };
  const spec = { selector: { matchLabels: labels }, template };
  const deployments = '/apis/apps/v1/namespaces/shop/deployments';
  await post(deployments, { metadata: { name: 'web' }, spec });
  // The controllers need several writes to count the pod. A scheduler needs one to say that no node fits.
  await until(
    async () =>
      (await admin.json<{ status?: { replicas?: number } }>({ path: `${deployments}/web` })).status?.replicas === 1,
  );
  const isSeen = async () =>
    (await admin.json<{ items: readonly Pod[] }>({ path: pods })).items[0]?.status?.conditions !== undefined;
  const problems = async () =>
    JSON.stringify((await admin.json<HealthResponse>({ path: '/berth/v1/health' })).problems);
  expect([await problems(), await isSeen(), heartbeats]).toEqual([
    expect.stringContaining('is a trial restore'),
    false,
    0,
  ]);
  await enableTarget(admin, terminal, 'default');
  await until(async () => (await isSeen()) && heartbeats > 0);
  expect(await problems()).not.toContain('trial restore');
});
