// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, chromium

import { afterAll, beforeAll, expect, test } from 'vitest';
import { openBrowser, openPage } from '../dashboard/support/dashboard-page.ts';
import { expectLayout } from '../dashboard/support/layout.ts';
import { Cluster } from '../system/support/cluster.ts';
import { image } from '../system/support/test-image.ts';

const cluster = new Cluster();
const output = 'table orders is missing';

beforeAll(async () => {
  const { kubectl } = cluster;
  await cluster.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1');
  const containers = [
    { name: 'main', image, imagePullPolicy: 'Never', command: ['sh', '-c', `echo ${output}; exit 1`] },
  ];
  const spec = { backoffLimit: 1, template: { spec: { restartPolicy: 'OnFailure', containers } } };
  await kubectl.apply({ apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'nightly' }, spec });
  await kubectl.run('wait', 'job/nightly', '--for=condition=Failed', '--timeout=150s');
  await kubectl.run('wait', 'pods', '--all', '--for=delete', '--timeout=60s');
});
afterAll(() => cluster.down());

test('the command that "berth status" gives for a failed Job prints the output of its deleted pod', async () => {
  const status = async () => (await cluster.attemptBerth(['status'])).stdout.replaceAll(/\s+/g, ' ');
  await expect.poll(status).toContain('berth logs job/nightly');
  const [, command = ''] = /"berth (logs [^"]+)"/.exec(await status()) ?? [];
  expect(await cluster.berth(...command.split(' '))).toContain(output);
});

test('the dashboard shows that output, and names its node once that is unreachable', async () => {
  await using browser = await openBrowser();
  const { page } = await openPage(browser, {});
  await page.goto((await cluster.berth('dashboard')).trim());
  await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: 'Applications' }).click();
  await page.getByRole('link', { name: /^nightly / }).click();
  await page.getByRole('log').getByText(output).first().waitFor();
  await page.getByText('Includes 1 deleted pod.').waitFor();
  await expectLayout(page, 'deleted-pod-logs');

  await cluster.killProcess('node-1');
  await page.reload();
  await page.getByText(/unreachable: node-1/).waitFor();
});
