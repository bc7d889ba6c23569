// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, chromium

import { readFile } from 'node:fs/promises';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { afterFailure } from '../after-failure.ts';
import { accessibilityViolations, keepPages, openBrowser, openPage } from '../dashboard/support/dashboard-page.ts';
import { expectLayout } from '../dashboard/support/layout.ts';
import { openDashboardHost, token } from './support/dashboard-host.ts';

let host: Awaited<ReturnType<typeof openDashboardHost>>;
let browser: Browser;
beforeAll(async () => {
  host = await openDashboardHost('\u001b[32mready\u001b[0m <b>now</b>\nwaiting for guests\n', 'out of memory\n');
  browser = await openBrowser();
});
afterAll(async () => {
  await browser?.close();
  await host?.[Symbol.asyncDispose]();
});
afterFailure(() => keepPages(browser));

/** Prints text that is bold, coloured and underlined. */
const coloured = "printf '\\033[1;4;38;2;90;200;90m%s sails\\033[0m\\n' $((40 + 2))\n";

/** Signs in with a token and opens the pod's page. */
async function visitPod(): Promise<{ readonly page: Page; pageErrors(): readonly string[] }> {
  const { pageErrors, page } = await openPage(browser, {});
  await page.goto(`${host.url}/dashboard/#/applications/pods/default/box`);
  await page.getByLabel('Or sign in with a token').fill(token);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('heading', { level: 1, name: 'box' }).waitFor();
  // Requests before the sign-in get 401, and this server has no reviews, health model or usage history.
  return { page, pageErrors: () => pageErrors.filter((each) => !/401|404/.test(each)) };
}

test('a user who signs in with a token sees container logs as plain text', async () => {
  const { pageErrors, page } = await visitPod();
  const log = page.getByRole('log', { name: 'Container logs' });
  await log.getByText('waiting for guests').waitFor();
  expect(await log.getByRole('listitem').allTextContents()).toEqual(['ready <b>now</b>', 'waiting for guests']);
  expect(pageErrors()).toEqual([]);
});

test('logs can be searched and downloaded, also those of the previous container', async () => {
  const { page } = await visitPod();
  const lines = (): Promise<string[]> => page.getByRole('log').getByRole('listitem').allTextContents();
  await page.getByRole('searchbox', { name: 'Search the logs' }).fill('GUEST');
  await page.getByText('1 of the last 2 lines match.').waitFor();
  expect(await lines()).toEqual(['waiting for guests']);
  await page.getByRole('searchbox', { name: 'Search the logs' }).clear();
  await page.getByRole('checkbox', { name: 'Previous container' }).check();
  await expect.poll(lines).toEqual(['out of memory']);
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Download' }).click(),
  ]);
  expect(download.suggestedFilename()).toBe('box-c-previous.log');
  expect(await readFile(await download.path(), 'utf8')).toBe('==> box/c <==\nout of memory\n\n');
});

test('a shell opens in the page, whose content security policy allows only its own styles', async () => {
  const { pageErrors, page } = await visitPod();
  await page.getByRole('button', { name: 'Shell' }).click();
  const shell = page.getByRole('region', { name: 'Shell in box' });
  await shell.getByRole('textbox', { name: 'Terminal input' }).pressSequentially(coloured);
  await shell.getByText('42 sails').first().waitFor();
  await expectLayout(page, 'shell');
  expect(await accessibilityViolations(page)).toEqual([]);
  await shell.getByRole('textbox', { name: 'Terminal input' }).pressSequentially('exit\n');
  await shell.getByText('The shell has exited.').waitFor();
  await page.getByRole('button', { name: 'Shell' }).click();
  await shell.getByText('The shell has exited.').waitFor({ state: 'detached' });
  expect(pageErrors()).toEqual([]);
});

test('for an image without a shell, the page says so and names kubectl debug', async () => {
  using _removed = host.removeShell();
  const { page } = await visitPod();
  await page.getByRole('button', { name: 'Shell' }).click();
  await page.getByText(/image has no shell.*kubectl debug -it -n default box/s).waitFor();
  await expectLayout(page, 'no-shell');
});
