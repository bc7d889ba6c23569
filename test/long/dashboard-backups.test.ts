import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually } from '@berth/testing';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { setTarget } from '../../packages/cli/src/backup/targets.ts';
import type { ApiClient } from '../../packages/cli/src/client/api-client.ts';
import { loadKubeconfig } from '../../packages/cli/src/client/kubeconfig.ts';
import { BackupNodes } from '../../packages/cli/test/backup-fixture.ts';
import { useCheapKeys } from '../../packages/cli/test/cheap-restic-keys.ts';
import { recordingTerminal } from '../../packages/cli/test/cluster-fixture.ts';
import { EmbeddedServers } from '../../packages/cli/test/embedded-servers.ts';
import { openBrowser, openPage } from '../dashboard/support/dashboard-page.ts';
import { expectAccessible } from '../dashboard/support/simulated-dashboard.ts';

// One ordered scenario with a real server and real restic. A simulated cluster makes no backups.

const parts = new AsyncDisposableStack();
let browser: Browser;
let nodes: BackupNodes;
let admin: ApiClient;
let url: string;
let data: string;
let team: Page;

const post = <T>(path: string, body?: object) => admin.json<T>({ method: 'POST', path, body });
const rowsIn = (directory: string): Promise<string> => readFile(join(directory, 'rows'), 'utf8');
const claimRow = (page: Page, text: RegExp) =>
  page.getByRole('table', { name: 'Claims' }).getByRole('row').filter({ hasText: text });

async function open(role: 'admin' | 'edit' | 'view'): Promise<Page> {
  const { page } = await openPage(browser, {});
  page.setDefaultTimeout(90_000);
  const proof =
    role === 'admin' ? await post<{ code: string }>('/berth/v1/session/links') : { token: await tokenOf(role) };
  await page.goto(`${url}/dashboard/`);
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(proof) };
  await page.evaluate(`fetch('/berth/v1/session', ${JSON.stringify(request)})`);
  await page.goto(`${url}/dashboard/#/backups${role === 'admin' ? '' : '?namespace=shop'}`);
  await page.reload();
  return page;
}

async function tokenOf(name: string): Promise<string> {
  await post('/api/v1/namespaces/shop/serviceaccounts', { metadata: { name } });
  await post('/apis/rbac.authorization.k8s.io/v1/namespaces/shop/rolebindings', {
    metadata: { name },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name },
    subjects: [{ kind: 'ServiceAccount', name, namespace: 'shop' }],
  });
  const path = `/api/v1/namespaces/shop/serviceaccounts/${name}/token`;
  return (await post<{ status: { token: string } }>(path, { spec: {} })).status.token;
}

let directory: string;

beforeAll(async () => {
  const servers = parts.use(await EmbeddedServers.open());
  directory = servers.directory;
  browser = parts.adopt(await openBrowser(), (opened) => opened.close());
  nodes = parts.use(new BackupNodes(join(directory, 'nodes')));
  await nodes.startServer(servers, 's1');
  admin = parts.use(servers.client('s1'));
  url = new URL(loadKubeconfig(join(directory, 's1', 'admin.kubeconfig')).server).origin;
  await eventually(() => admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
  for (const name of ['shop', 'bank']) await post('/api/v1/namespaces', { metadata: { name } });
  data = await nodes.claimWithData(admin, 'shop', 'data', 'first');
  await nodes.claimWithData(admin, 'bank', 'ledger', 'bank');
});

afterAll(() => parts.disposeAsync());

test("a namespace's user learns that there is no target", async () => {
  team = await open('edit');
  await team.getByRole('heading', { name: 'No backup target is set' }).waitFor();
  await claimRow(team, /data.*No backup/).waitFor();
  expect(await team.getByRole('button', { name: /Back up|Restore/ }).count()).toBe(0);
});

test('an administrator backs up the cluster, and sees which claim failed and why', async () => {
  await mkdir(join(directory, 'target'));
  const passwordFile = join(directory, 'password');
  await writeFile(passwordFile, 'right\n');
  await setTarget(admin, recordingTerminal(), join(directory, 'target'), { name: 'default', passwordFile });
  await useCheapKeys(join(directory, 'target/cluster'), ['right']);
  await post('/apis/berth.dev/v1/namespaces/kube-system/backupschedules', {
    metadata: { name: 'yearly' },
    spec: { scope: 'Cluster', schedule: '0 3 29 2 *', keep: { last: 3 } },
  });
  const annotations = { 'pre-backup.berth.dev/db': '["false"]' };
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'ledger' } }];
  const pod = { metadata: { name: 'db', namespace: 'bank', annotations }, spec: { containers: [], volumes } };
  nodes.running.push({ pod: { apiVersion: 'v1', kind: 'Pod', ...pod }, containers: new Map([['db', 'c1']]) });
  const page = await open('admin');
  await page.getByRole('button', { name: 'Back up the cluster now' }).click();
  await claimRow(page, /shop\/data.* ago.*\d B.*yearly/).waitFor();
  await claimRow(page, /bank\/ledger.*Failed, no backup.*hook/).waitFor();
  await page.getByRole('row', { name: /^cluster-.*1 volume.*Partially failed/ }).waitFor();
  await expectAccessible(page, 'backups-failing');
  nodes.running.pop();
  await page.getByRole('button', { name: 'Back up the cluster now' }).click();
  await page.getByRole('heading', { name: '2 of 2 claims backed up', exact: true }).waitFor();
  await page.getByRole('row', { name: /^cluster-.*2 volumes.*Completed/ }).waitFor();
  await page.close();
});

test("a namespace's user restores into a new claim, and replaces the data only after a confirmation", async () => {
  await writeFile(join(data, 'rows'), 'second');
  await team.reload();
  await team.getByRole('button', { name: 'Restore shop/data', exact: true }).click();
  await team.getByRole('button', { name: 'Create the claim' }).click();
  await claimRow(team, /data-restored.*Waits for a service/).waitFor();
  await nodes.bind(admin, 'old-node', 'shop', 'data-restored');
  await expect
    .poll(
      () =>
        nodes
          .directoryOf(admin, 'shop', 'data-restored')
          .then(rowsIn)
          .catch(() => ''),
      { timeout: 90_000 },
    )
    .toBe('first');
  expect(await rowsIn(data)).toBe('second');
  await nodes.claimWithData(admin, 'shop', 'wal', 'log');
  const volumes = ['data', 'wal'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  const spec = { volumes, containers: [{ name: 'c', image: 'i' }] };
  await post('/api/v1/namespaces/shop/pods', { metadata: { name: 'db' }, spec });
  await team.getByRole('button', { name: 'Restore shop/data', exact: true }).click();
  await team.getByRole('radio', { name: 'Replace the data of data' }).check();
  await team.getByText(/^Warning: claim data is restored without claim wal/).waitFor();
  await admin.json({ method: 'DELETE', path: '/api/v1/namespaces/shop/pods/db', query: { gracePeriodSeconds: 0 } });
  await team.getByText(/^Everything that was written to data since .* will be lost\.$/).waitFor();
  const replace = team.getByRole('button', { name: 'Replace the data' });
  expect(await replace.isDisabled()).toBe(true);
  await expectAccessible(team, 'backups-restore');
  await team.getByLabel('Type data to confirm').fill('data');
  await replace.click();
  await expect
    .poll(
      () =>
        nodes
          .directoryOf(admin, 'shop', 'data')
          .then(rowsIn)
          .catch(() => ''),
      { timeout: 90_000 },
    )
    .toBe('first');
  await claimRow(team, /Restored .* ago: from cluster-/).waitFor();
  await team.close();
});

test('a user with the role view sees the backups, and is offered no action', async () => {
  const page = await open('view');
  await page.getByRole('row', { name: /^cluster-.*Completed/ }).waitFor();
  expect(await page.getByRole('button', { name: /Back up|Restore/ }).count()).toBe(0);
});
