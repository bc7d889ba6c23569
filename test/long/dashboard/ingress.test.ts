// Requires: chromium, haproxy, pebble

import { afterAll, beforeAll, expect, test } from 'vitest';
import { startPebble } from '../../support/control-plane/pebble.ts';
import { ProxyLab } from '../../support/node-agent/proxy-lab.ts';
import { DashboardCluster } from './dashboard-cluster.ts';
import { addProxyNode } from './proxy-node.ts';

let lab: ProxyLab;
beforeAll(async () => {
  lab = await ProxyLab.open();
});
afterAll(() => lab[Symbol.asyncDispose]());
const cluster = new DashboardCluster(['s1'], () => [
  `--host-resolver-rules=MAP shop.example.test:443 127.0.0.1:${lab.tlsPort}`,
]);
beforeAll(() => addProxyNode(cluster, lab));

const site = (image: string, host: string, more: object = {}): object => ({
  services: {
    web: { image, expose: [80], 'x-berth-host': host, deploy: { update_config: { monitor: '0s' } }, ...more },
  },
});

test('Abort takes the requests from a canary, and none of them fails', async () => {
  const release = (image: string) => cluster.deploy('api', site(image, 'api.test', { 'x-berth-canary': '50%:manual' }));
  const request = async (): Promise<string> => {
    const { body, status } = await lab.get('api.test', '/');
    return status === 200 ? body : `status ${status}`;
  };
  await release('api:1');
  await expect.poll(request).toBe('api:1');
  const page = await cluster.open('#/applications/stacks/api/api');
  await page.getByRole('row', { name: /^1 served/ }).waitFor();

  const answers = new Set<string>();
  const nextAnswers = async (): Promise<readonly string[]> => {
    const batch = await Promise.all(Array.from({ length: 20 }, () => request().catch(String)));
    for (const answer of batch) answers.add(answer);
    return [...new Set(batch)].sort();
  };
  const traffic = setInterval(() => void nextAnswers(), 250);
  using _traffic = { [Symbol.dispose]: () => clearInterval(traffic) };

  await release('api:2');
  await page.goto(`${cluster.urlOf()}/dashboard/#/rollouts/deployments/api/web`);
  const steps = page.getByRole('list', { name: 'Steps' });
  await steps.getByText('50% until promoted running').waitFor();
  // The columns are the revision, its replicas, its share, its requests and its errors.
  await page.getByRole('row', { name: /^2 \(new\) 1\/1 50% [1-9]\d* 0\.0%/ }).waitFor();
  await page.getByRole('row', { name: /^1 \(stable\) 1\/1 50% [1-9]\d* 0\.0%/ }).waitFor();
  await expect.poll(nextAnswers).toEqual(['api:1', 'api:2']);

  await page.getByRole('button', { name: 'Abort' }).click();
  await page
    .getByRole('group', { name: 'Take all traffic from revision 2?' })
    .getByRole('button', { name: 'Abort' })
    .click();
  await steps.getByText('50% until promoted rolled back').waitFor();
  await page.getByRole('row', { name: /^1 \(stable\) 1\/1 100%/ }).waitFor();
  await expect.poll(nextAnswers).toEqual(['api:1']);
  expect([...answers].sort()).toEqual(['api:1', 'api:2']);
});

test("a stack's URL changes to HTTPS when its certificate is issued, and leads to the stack", async () => {
  await cluster.deploy('shop', site('shop:1', 'shop.example.test'));
  const page = await cluster.open('#/applications/stacks/shop/shop');
  const plain = page.getByRole('link', { name: 'http://shop.example.test/' });
  await plain.waitFor();
  await page.getByText('(HTTPS is not set up in this cluster)').waitFor();

  await using pebble = await startPebble(lab.httpPort);
  await cluster.post('/api/v1/namespaces/kube-system/configmaps', {
    metadata: { name: 'berth-acme' },
    data: { directory: pebble.directory, ca: pebble.ca, acceptTerms: 'true', email: 'admin@example.test' },
  });
  const secure = page.getByRole('link', { name: 'https://shop.example.test/' });
  await secure.waitFor();
  expect(await plain.or(page.getByText(/HTTPS is not set up|no certificate yet/)).count()).toBe(0);

  // The proxy gets the certificate shortly after the servers.
  const visit = async (): Promise<readonly (string | undefined)[]> => {
    await using tab = await page.context().newPage();
    const response = await tab.goto((await secure.getAttribute('href')) ?? '');
    return [(await response?.securityDetails())?.issuer, await response?.text()];
  };
  await expect.poll(visit).toEqual([expect.stringMatching(/^Pebble Intermediate CA/), 'shop:1']);
});
