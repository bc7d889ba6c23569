import { afterAll, expect, inject, test } from 'vitest';
import { simulatedDashboard } from '../dashboard/support/simulated-dashboard.ts';
import { record, reportTimes } from '../system/support/measured-times.ts';

const dashboard = simulatedDashboard({ dataCenters: 24, nodesPerDataCenter: 50 });
afterAll(() => reportTimes(inject('timesFile')));

test('the views open on 1,200 nodes and 10,000 pods, and the start page loads neither editor nor charts', async () => {
  const { open, send, url } = dashboard();
  const labels = { app: 'bulk' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'registry.example/bulk:1' }] } };
  const body = { metadata: { name: 'bulk' }, spec: { replicas: 9_615, selector: { matchLabels: labels }, template } };
  await send({ method: 'POST', path: '/apis/apps/v1/namespaces/shop/deployments', body });
  await send({ method: 'POST', path: '/berth/v1/simulation', body: { advance: '2m' }, timeoutMs: 600_000 });
  const page = await (await open('#/timeline')).page.context().newPage();
  page.setDefaultTimeout(120_000);
  const scripts: string[] = [];
  page.on('request', (request) => void (request.resourceType() === 'script' && scripts.push(request.url())));
  const measure = async (what: string, route: string, shown: RegExp): Promise<void> => {
    const begunMs = performance.now();
    await page.goto(`${url}/dashboard/${route}`);
    await page.getByText(shown).first().waitFor();
    record({ what }, performance.now() - begunMs);
  };
  await measure('the fleet has loaded 1,200 nodes and 10,000 pods', '#/', /1,200 nodes ready, 10,0\d\d pods running/);
  const paintMs = await page.evaluate<number>('performance.getEntriesByName("first-contentful-paint")[0].startTime');
  record({ what: 'first paint of the dashboard on 24 data centers' }, paintMs);
  expect(scripts.filter((script) => /editor|history-panels|plot/.test(script))).toEqual([]);
  await measure('the list of applications', '#/applications', /9615 of 9615 ready/);
  await measure('an application with 9,615 replicas', '#/applications/deployments/shop/bulk', /10 of 9,615 replicas/);
  await measure('the table of 10,000 pods', '#/resources/pods', /^api-\w+-\w+$/);
  await measure('the map of 24 data centers', '#/map', /^dc-24$/);
});
