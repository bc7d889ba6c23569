// Requires: chromium

import type { Deployment } from '@berth/api';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { includeDatabaseInBackups } from './support/demo-backup.ts';
import { expectLayout } from './support/layout.ts';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';
import { replaceInYaml, reviewAndApply, setYaml } from './support/yaml-editor.ts';

const dashboard = simulatedDashboard();

/** The ConfigMap is named `NAME-settings`, but the Deployment refers to `NAME-setings`. */
const manifestOf = (name: string): string => `apiVersion: v1
kind: ConfigMap
metadata: {name: ${name}-settings, namespace: shop}
data: {MODE: live}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}, namespace: shop}
spec:
  replicas: 2
  selector:
    matchLabels: {app: ${name}}
  template:
    metadata:
      labels: {app: ${name}}
    spec:
      containers:
        - name: main
          image: registry.example/shop/${name}:1
          envFrom:
            - configMapRef: {name: ${name}-setings}
          resources:
            requests: {cpu: 200m, memory: 128Mi}
`;

const cpuSummary = async (page: Page): Promise<string> =>
  (await page.getByRole('figure', { name: 'CPU', exact: true }).locator('.chart-summary').allTextContents()).join();

test.each([
  ['admin', 'catalog'],
  ['edit', 'reviews'],
] as const)(
  '%s deploys, finds why pods fail, fixes them, sees the graph move and restores a version',
  async (as, name) => {
    const { page, pageErrors } = await dashboard().open('#/editor', { as });
    const health = page.getByRole('region', { name: 'Health' });
    await setYaml(page, manifestOf(name));
    await reviewAndApply(page);
    await expectLayout(page, 'applied');
    await page.getByRole('link', { name: `Open application ${name}` }).click();
    await health.getByText('Unhealthy').waitFor();
    await health.getByText(new RegExp(`${name}-setings.* not found`)).waitFor();
    await expectAccessible(page, `application-failing-${as}`);
    expect(await cpuSummary(page)).not.toMatch(/Used: latest [1-9]/);

    await page.getByRole('link', { name: 'Edit', exact: true }).click();
    await replaceInYaml(page, `name: ${name}-setings`, `name: ${name}-settings`);
    await reviewAndApply(page);
    await page.getByRole('link', { name: `Open application ${name}` }).click();
    await dashboard().advance('3m');
    await health.getByText('Healthy', { exact: true }).waitFor();
    await expect.poll(() => cpuSummary(page)).toMatch(/Used: latest [1-9]/);

    await page.getByRole('link', { name: 'YAML and history' }).click();
    await page.getByRole('link', { name: 'History', exact: true }).click();
    await page.getByRole('button', { name: 'Restore this version' }).last().click();
    await page.getByRole('button', { name: 'Restore', exact: true }).click();
    await page.getByText(`Deployment ${name} was restored.`).waitFor();
    const { spec } = await dashboard().send<Deployment>({ path: `/apis/apps/v1/namespaces/shop/deployments/${name}` });
    expect(spec.template.spec?.containers[0]?.envFrom).toEqual([{ configMapRef: { name: `${name}-setings` } }]);
    // Chromium also logs every 4xx response.
    expect(pageErrors.filter((text) => !text.startsWith('Failed to load resource'))).toEqual([]);
  },
);

test("an application's page shows its URL, its autoscaler's decisions and its volumes", async () => {
  const { advance, open, send } = dashboard();
  const backend = { service: { name: 'web', port: { number: 80 } } };
  const rules = [{ host: 'shop.example.com', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
  const ingress = { metadata: { name: 'web' }, spec: { rules } };
  await send({ method: 'POST', path: '/apis/networking.k8s.io/v1/namespaces/shop/ingresses', body: ingress });
  await send({
    method: 'PATCH',
    path: '/apis/autoscaling/v2/namespaces/shop/horizontalpodautoscalers/web',
    headers: { 'content-type': 'application/merge-patch+json' },
    body: { spec: { minReplicas: 7 } },
  });
  await advance('3m');
  const { page } = await open('#/applications/deployments/shop/web');
  await page.getByRole('link', { name: 'http://shop.example.com/' }).waitFor();
  await page
    .getByRole('region', { name: 'Autoscaler' })
    .getByText(/^From \d to 7 replicas$/)
    .waitFor();
  await page.getByRole('list', { name: 'Events' }).waitFor();
  await page.getByRole('figure', { name: 'CPU', exact: true }).waitFor();
  await expectAccessible(page, 'application');

  await includeDatabaseInBackups(dashboard());
  const narrow = await open('#/applications/statefulsets/shop/db', { as: 'view', width: 360, colorScheme: 'dark' });
  const volumes = narrow.page.getByRole('region', { name: 'Volumes' });
  await volumes.getByRole('link', { name: 'data-db-0' }).waitFor();
  await volumes.getByText('No backup').waitFor();
  await narrow.page.getByRole('log').waitFor();
  expect(await narrow.page.getByRole('link', { name: /^(Fleet|Map|Edit)$/ }).count()).toBe(0);
  await expectAccessible(narrow.page, 'application-narrow');
});
