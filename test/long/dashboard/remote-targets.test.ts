// Requires: root, chromium, restic, rsync, rclone, ssh, sshd

import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { eventually } from '@berth/testing';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { setTarget } from '../../../packages/cli/src/backup/targets.ts';
import { BackupNodes } from '../../../packages/cli/test/backup-fixture.ts';
import { useCheapTarget } from '../../../packages/cli/test/cheap-restic-keys.ts';
import { EmbeddedServers } from '../../../packages/cli/test/embedded-servers.ts';
import { afterFailure } from '../../after-failure.ts';
import { keepPages, openBrowser, openPage } from '../../dashboard/support/dashboard-page.ts';
import { startS3Server } from '../../support/backup/s3-server.ts';
import { startSftpServer } from '../../support/backup/sftp-server.ts';
import type { RemoteTarget } from '../../support/backup/target-relay.ts';
import { recordingTerminal } from '../../support/commands/recording-terminal.ts';

let browser: Browser;
beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(() => browser?.close());
afterFailure(() => keepPages(browser));

/** The flags as the command passes them on: `--ssh-key FILE` becomes `{ sshKey: FILE }`. */
function credentialsOf({ flags }: RemoteTarget): object {
  const { values } = parseArgs({ args: flags.replaceAll(/(--\S+) /g, '$1=').split(' '), strict: false });
  const camelCase = (name: string): string => name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [camelCase(name), value]));
}

test.each([
  ['SFTP', (root: string) => startSftpServer(root)],
  ['S3', startS3Server],
])('the page backs up to an %s target, restores from it, and says when it denies access', async (_kind, start) => {
  await using servers = await EmbeddedServers.open();
  await using target = await start(join(servers.directory, 'target'));
  await using nodes = new BackupNodes(join(servers.directory, 'nodes'));
  const { url } = await nodes.startServer(servers, 's1');
  using admin = servers.client('s1');
  await eventually(() => admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
  await admin.json({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name: 'shop' } } });
  const passwordFile = join(servers.directory, 'password');
  await writeFile(passwordFile, 'right\n');
  await setTarget(admin, recordingTerminal(), target.url, { name: 'default', passwordFile, ...credentialsOf(target) });
  await useCheapTarget(target.directory, ['shop']);
  const data = await nodes.claimWithData(admin, 'shop', 'data', 'first');

  const { page } = await openPage(browser, {});
  page.setDefaultTimeout(90_000);
  const { code } = await admin.json<{ code: string }>({ method: 'POST', path: '/berth/v1/session/links' });
  await page.goto(`${url}/dashboard/#enter=${code}`);
  await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: 'Backups' }).click();
  const part = page.getByRole('region', { name: 'Backups in the target default' });
  await part.getByText('The target has no backup yet.').waitFor();
  const state = part.locator('.target-state');
  expect(await state.textContent()).toContain(`Available ${target.url}`);

  await part.getByRole('button', { name: 'Back up the cluster now' }).click();
  await part.getByRole('row', { name: /^cluster-.*1 volume.*Completed/ }).waitFor();
  await page.getByRole('heading', { name: /^1 of 1 claims? backed up$/ }).waitFor();

  await writeFile(join(data, 'rows'), 'second');
  await page.getByRole('button', { name: 'Restore shop/data', exact: true }).click();
  await page.getByRole('button', { name: 'Create the claim' }).click();
  await page.getByRole('row', { name: /data-restored/ }).waitFor();
  await nodes.bind(admin, 'old-node', 'shop', 'data-restored');
  await expect
    .poll(async () => readFile(join(await nodes.directoryOf(admin, 'shop', 'data-restored'), 'rows'), 'utf8'))
    .toBe('first');

  await target.replaceKey();
  await part.getByRole('button', { name: 'Refresh' }).click();
  await part.getByRole('alert').filter({ hasText: 'denies access' }).waitFor();
  expect(await state.textContent()).toContain(`Unavailable ${target.url}`);
  expect(await part.getByText('The target has no backup yet.').count()).toBe(0);
  await page.close();
});
