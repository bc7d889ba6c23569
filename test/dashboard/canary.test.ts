// Requires: chromium

import { expect, test } from 'vitest';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';

const dashboard = simulatedDashboard({ nodesPerDataCenter: 2 });
const route = '#/rollouts/deployments/shop/api';

test('the role edit follows both revisions of a canary, promotes it and aborts it', async () => {
  const { advance, open, send } = dashboard();
  const defaultBackend = { service: { name: 'api', port: { number: 80 } } };
  await send({
    method: 'POST',
    path: '/apis/networking.k8s.io/v1/namespaces/shop/ingresses',
    body: { metadata: { name: 'api' }, spec: { ingressClassName: 'berth', defaultBackend } },
  });
  await send({
    method: 'PATCH',
    path: '/apis/apps/v1/namespaces/shop/deployments/api',
    headers: { 'content-type': 'application/strategic-merge-patch+json' },
    body: {
      metadata: { annotations: { 'berth.dev/canary': '5%:4m, 25%:manual, 50%:1h' } },
      spec: { template: { spec: { containers: [{ name: 'api', image: 'registry.example/shop/api:42' }] } } },
    },
  });
  const { page, pageErrors } = await open(route, { as: 'edit' });
  await page.getByRole('group', { name: 'Revision graphs' }).waitFor();
  await advance('9m');
  const step = (text: string) => page.getByRole('list', { name: 'Steps' }).getByText(text).waitFor();
  await step('25% until promoted running');
  await expect
    .poll(() => page.getByRole('figure', { name: 'Requests' }).locator('.chart-summary').textContent(), {
      timeout: 60_000,
    })
    .toMatch(/^Revision 2 \(new\): latest [1-9].* Revision 1 \(stable\): latest [1-9]/);
  await expectAccessible(page, 'canary');

  const viewer = await open(route, { as: 'view', width: 390 });
  await viewer.page.getByRole('figure', { name: 'Requests' }).waitFor();
  expect(await viewer.page.getByRole('button', { name: 'Abort' }).count()).toBe(0);
  await expectAccessible(viewer.page, 'canary-narrow');

  const confirm = async (name: string): Promise<void> => {
    await page.getByRole('button', { name }).click();
    await page
      .getByRole('group', { name: /revision 2\?/ })
      .getByRole('button', { name })
      .click();
  };
  await confirm('Promote');
  await step('50% for 60m running');
  await confirm('Abort');
  await step('50% for 60m rolled back');
  await page.getByRole('row', { name: '1 (stable) 2/2 100%' }).waitFor();
  await page.getByText('Deployment in shop, aborted').waitFor();
  await expectAccessible(page, 'canary-aborted');

  // Restart must not release the aborted image.
  await page.getByRole('link', { name: 'Replicas and logs' }).click();
  await page.getByRole('button', { name: 'Restart' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText(/^Restarts revision \d \(.*stable\)\. Its template replaces that of revision 2 /).waitFor();
  await expectAccessible(page, 'restart-aborted');
  await dialog.getByRole('button', { name: 'Restart' }).click();
  await dialog.waitFor({ state: 'detached' });
  await advance('1m');
  const pods = JSON.stringify(await send({ path: '/api/v1/namespaces/shop/pods' }));
  expect([pods.includes('shop/api:42'), pods.includes('restartedAt')]).toEqual([false, true]);
  await page.getByRole('button', { name: 'Roll back' }).click();
  expect(await dialog.getByRole('radio', { name: /^Revision 2 .*aborted/ }).isDisabled()).toBe(true);
  expect(await dialog.getByRole('radio', { name: /stable .*api:41$/ }).isChecked()).toBe(true);
  await expectAccessible(page, 'rollback-aborted');
  // The page first tries the lists of the whole cluster.
  expect(pageErrors.filter((text) => !text.includes('403'))).toEqual([]);
});
