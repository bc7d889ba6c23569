// Requires: chromium

import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { builtPage, manual } from '../../packages/dashboard/src/built-page.ts';
import { simulatedDashboard } from './support/simulated-dashboard.ts';

await builtPage(manual);
const dashboard = simulatedDashboard({ dataCenters: 1, nodesPerDataCenter: 1, servers: 1, demo: false });

test.each([1280, 360])('at %i px, the dashboard leads to the manual, whose search finds a command', async (width) => {
  const { page } = await dashboard().open('#/applications', { width });
  const save = async (name: string): Promise<void> => {
    const directory = process.env['SCREENSHOTS'];
    if (directory) await page.screenshot({ path: join(directory, `manual-${name}-${width}.png`) });
  };
  await page.locator('.person summary').click();
  const href = await page.getByRole('link', { name: 'Manual' }).getAttribute('href');
  await save('link');
  const errors: string[] = [];
  page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
  await page.goto(`${dashboard().url}${href}`, { waitUntil: 'networkidle' });
  await page.getByRole('button', { name: 'Search' }).click();
  await page.locator('#localsearch-input').fill('volume failover');
  const result = page.locator('a[href$="cli.html#berth-volume-failover"]');
  await result.waitFor();
  await save('search');
  await result.click();
  await page.locator('main').getByText('berth volume failover <claim>').waitFor();
  await save('command');
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
  expect(errors).toEqual([]);
});

test('a broken link fails the build', async () => {
  await using directory = await temporaryDirectory('manual');
  await mkdir(join(directory.path, 'docs'));
  await writeFile(join(directory.path, 'docs/README.md'), '# Manual\n\nSee [this page](absent.md).\n');
  const site = new URL('../../packages/dashboard/src/manual/manual-site.ts', import.meta.url).href;
  const script = 'await (await import(process.argv[1])).buildSite(...process.argv.slice(2))';
  const build = promisify(execFile)(process.execPath, [
    '-e',
    script,
    site,
    directory.path,
    join(directory.path, 'out'),
  ]);
  await expect(build).rejects.toThrow(/dead link.*absent/);
});
