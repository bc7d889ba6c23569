// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, chromium

import { expect, test } from 'vitest';
import { openBrowser, openPage } from '../../dashboard/support/dashboard-page.ts';
import { setYaml } from '../../dashboard/support/yaml-editor.ts';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { attempt } from '../../system/support/command.ts';
import { startImageRegistry } from '../../system/support/image-registry.ts';

const cluster = suiteWithCluster((each) => each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1'));

test('Deploy has a node pull an image from a registry, and the stack then runs it', async () => {
  await using cleanups = new AsyncDisposableStack();
  const registry = cleanups.use(await startImageRegistry());
  const image = `127.0.0.1:${registry.port}/site:1`;
  cleanups.defer(async () => void (await attempt('docker', ['rmi', '--force', image])));
  const { page } = await openPage(cleanups.use(await openBrowser()), {});
  page.setDefaultTimeout(90_000);
  const link = (await cluster.berth('dashboard')).trim();
  await page.goto(link);
  await page.getByRole('navigation', { name: 'Views' }).waitFor();
  await page.goto(new URL('#/editor', link).href);
  await setYaml(page, `name: blog\nservices:\n  site:\n    image: ${image}\n    restart: always\n`);
  const press = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();

  registry.publish('site', 'from-the-registry');
  await press('Review');
  await page.getByText('This creates the stack blog').waitFor();
  expect((await attempt('docker', ['image', 'inspect', image])).code, 'a review pulls nothing').not.toBe(0);
  await press('Apply');
  const applied = page.getByRole('dialog', { name: 'Applied', exact: true });
  await applied.getByText(`pulling ${image} on node-1`).waitFor();
  await applied.getByRole('link', { name: 'Open stack blog' }).click();
  await page.getByRole('heading', { name: /^The stack works/ }).waitFor();
  await page.getByRole('link', { name: /^site Service/ }).click();
  await page.getByRole('log').getByText('serving version from-the-registry').waitFor();
});
