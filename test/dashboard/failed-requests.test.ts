// Requires: chromium

import type { ObjectList, Pod } from '@berth/api';
import { dice, randomCases } from '@berth/testing';
import type { Page, Request } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import { viewNames } from '../../packages/dashboard/src/page/model/route.ts';
import { simulatedDashboard } from './support/simulated-dashboard.ts';
import { reviewAndApply, setYaml } from './support/yaml-editor.ts';

const dashboard = simulatedDashboard({ dataCenters: 2, nodesPerDataCenter: 2 });
const seed = Number(process.env['PROPERTY_SEED'] ?? 1);
const failure = 'this request was made to fail';

const routes = [
  ...viewNames,
  'fleet/node/node-1',
  'map/zone/dc-1',
  'applications/stacks/shop/wiki',
  'applications/statefulsets/shop/db',
  'rollouts/deployments/shop/api',
  'resources/pods',
  'resources/deployments.apps/shop/api',
  'resources/deployments.apps/shop/site/history',
  'why/shop/huge',
  'editor/deployments.apps/shop/api',
];

// The cluster has problems and settings, so that "none", "off" and "healthy" would be wrong.
beforeAll(async () => {
  const { advance, closePages, open, send } = dashboard();
  const create = (path: string, body: object) => send({ method: 'POST', path, body });
  const containers = [{ name: 'a', image: 'a:1', resources: { requests: { cpu: '900' } } }];
  await create('/api/v1/namespaces/shop/pods', { metadata: { name: 'huge' }, spec: { containers } });
  await create('/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies', {
    metadata: { name: 'db' },
    spec: { podSelector: { matchLabels: { app: 'db' } } },
  });
  const { page } = await open('#/editor', { as: 'edit' });
  const site = '{image: "site:1", expose: [80], volumes: ["uploads:/uploads"], x-berth-host: wiki.example.com}';
  await setYaml(page, `name: wiki\nservices:\n  site: ${site}\nvolumes:\n  uploads:\n`);
  await reviewAndApply(page);
  await closePages();
  await advance('6m');
  const { items } = await send<ObjectList<Pod>>({ path: '/api/v1/namespaces/shop/pods' });
  expect(items.some(({ metadata }) => metadata.name?.startsWith('site'))).toBe(true);
});

/** Names a request without the parameters that change from one visit to the next. Files and watches have no name. */
function nameOf(request: Request): string | undefined {
  const { pathname, searchParams } = new URL(request.url());
  if (pathname.startsWith('/dashboard/') || searchParams.has('watch')) return undefined;
  const stable = ['fieldSelector', 'labelSelector', 'glance', 'history', 'causes', 'by'].filter((key) =>
    searchParams.has(key),
  );
  return [pathname, ...stable.map((key) => `${key}=${searchParams.get(key)}`)].join(' ');
}

/** The words with which the view says that something is zero, empty, off or healthy, without its notes of failures. */
async function claimsOf(page: Page): Promise<readonly string[]> {
  const text = await page.evaluate<string>(`(() => {
    const skipped = [...document.querySelectorAll('[data-unknown], .charts, [role=log], .stories, .event-list, .cm-editor')];
    for (const { style } of skipped) style.display = 'none';
    const text = document.querySelector('main')?.innerText ?? '';
    for (const { style } of skipped) style.display = '';
    return text;
  })()`);
  const claim = /(?<![\w.:-])(?:0(?![\w.:-])|(?:no|none|nothing|never|off|healthy|done)\b) ?[a-z%]*/gi;
  // Logs arrive over WebSockets, which this test neither fails nor waits for.
  const lines = text.replaceAll('No logs yet.', '').split('\n');
  return lines.flatMap((line) => (line.includes(failure) ? [] : (line.match(claim) ?? [])));
}

test.each(routes)(`%s reports each failed request, and invents no figure (seed ${seed})`, async (route) => {
  const { page } = await dashboard().open(`#/${route}`);
  const requested = new Set<string>();
  const pending = new Set<Request>();
  let failing: string | undefined;
  let sent = 0;
  page.on('request', (request) => {
    if (nameOf(request) === undefined) return;
    pending.add(request);
    sent++;
  });
  page.on('requestfinished', (request) => pending.delete(request));
  page.on('requestfailed', (request) => pending.delete(request));
  await page.route(/:\d+\/(?!dashboard\/)/, (intercepted) => {
    const name = nameOf(intercepted.request());
    if (name !== undefined) requested.add(name);
    if (name === undefined || name !== failing) return intercepted.continue();
    return intercepted.fulfill({ status: 503, json: { reason: 'ServiceUnavailable', message: failure } });
  });
  // A response can mount a part that sends its own requests, so the page must also stay quiet while it renders.
  const isAtRest = async (): Promise<boolean> => {
    const [wasQuiet, sentBefore] = [pending.size === 0, sent];
    await page.evaluate('new Promise((done) => requestIdleCallback(() => requestAnimationFrame(done)))');
    return wasQuiet && (await page.locator('.loading').count()) === 0 && sent === sentBefore;
  };
  const reload = async (): Promise<void> => {
    pending.clear();
    await page.reload();
    if (failing === undefined) await page.getByRole('heading', { level: 1 }).waitFor();
    else
      await page
        .getByText(failure)
        .first()
        .waitFor({ timeout: 20_000 })
        .catch(() => expect.unreachable(`${failing} is not reported`));
    await expect.poll(isAtRest, { timeout: 60_000, message: `${failing}: loading` }).toBe(true);
  };
  await reload();
  const truths = new Set(await claimsOf(page));
  const random = dice(seed + routes.indexOf(route));
  const names = [...requested].sort();
  for (let count = Math.min(names.length, randomCases(names.length)); count > 0; count--) {
    [failing] = names.splice(random(names.length), 1);
    await reload();
    expect
      .soft(
        (await claimsOf(page)).filter((claim) => !truths.has(claim)),
        failing,
      )
      .toEqual([]);
  }
});
