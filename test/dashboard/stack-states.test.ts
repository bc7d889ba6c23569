// Requires: chromium

import type { Pod } from '@berth/api';
import { repeatedCrashesCondition, startLimitReason, unhealthyCondition } from '@berth/api/stack';
import { serviceLabel } from '@berth/compose';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';
import { reviewAndApply, setYaml } from './support/yaml-editor.ts';

// A simulated node runs no program, so these tests write what an agent would report.

const dashboard = simulatedDashboard({ nodesPerDataCenter: 1, demo: false });

const file = `name: wiki
services:
  web:
    image: web:1
    restart: always
    mem_limit: 256m
    x-berth-host: {host: wiki.example.com, port: 8080, https: false}
  db:
    image: db:1
    restart: always
    volumes: [data:/data]
volumes:
  data:
`;
const pods = '/api/v1/namespaces/wiki/pods';

const now = (): string => new Date(dashboard().fork.world.clock.wallMs()).toISOString().replace(/\.\d+/, '');
const condition = (type: string, status: string, more: object = {}) => ({
  type,
  status,
  lastTransitionTime: now(),
  ...more,
});
const patchStatus = (path: string, status: object) =>
  dashboard().send({
    method: 'PATCH',
    path: `${path}/status`,
    headers: { 'content-type': 'application/strategic-merge-patch+json' },
    body: { status },
  });

async function podOf(service: string): Promise<Pod> {
  const { items } = await dashboard().send<{ items: Pod[] }>({
    path: `${pods}?labelSelector=${serviceLabel}=${service}`,
  });
  return items.find(({ status }) => status?.phase === 'Running') ?? expect.unreachable();
}

/** Returns a function that replaces the broken replica. */
async function breakWeb(container: object, ...conditions: readonly object[]): Promise<() => Promise<void>> {
  const { metadata, status } = await podOf('web');
  const path = `${pods}/${metadata.name}`;
  await patchStatus(path, {
    conditions: [condition('Ready', 'False'), ...conditions],
    containerStatuses: [{ ...status?.containerStatuses?.[0], ready: false, ...container }],
  });
  return async () => {
    await dashboard().send({ method: 'DELETE', path });
    await dashboard().advance('2m');
  };
}

const crashed = (exitCode: number, reason: string) => ({
  restartCount: 9,
  state: { waiting: { reason: 'CrashLoopBackOff' } },
  lastState: { terminated: { exitCode, reason, startedAt: now(), finishedAt: now() } },
});
const keepsCrashing = () => condition(repeatedCrashesCondition, 'True', { reason: startLimitReason });

async function openStack(log = ''): Promise<Page> {
  const { page } = await dashboard().open('#/fleet');
  await page.route('**/pods/*/log?*', (route) => route.fulfill({ body: log }));
  await page.getByRole('link', { name: 'Berth home' }).click();
  await page.getByRole('link', { name: /^wiki Stack/ }).click();
  return page;
}

async function expectState(page: Page, name: string, title: string, cause: RegExp, entry: RegExp): Promise<void> {
  const health = page.getByRole('region', { name: 'Health' });
  await health.getByRole('heading', { name: title }).waitFor();
  await expect.poll(() => health.textContent(), { timeout: 30_000 }).toMatch(cause);
  await page.getByRole('list', { name: 'Timeline' }).getByText(entry).first().waitFor();
  await page
    .getByText(/^Loading /)
    .first()
    .waitFor({ state: 'detached' });
  await expectAccessible(page, `stack-${name}`);
}

test('a stack that works says so first, and then has its release, its data and its timeline', async () => {
  const editor = (await dashboard().open('#/editor')).page;
  await editor.route('**/berth/v1/plan', (route) => route.abort());
  await setYaml(editor, file);
  await reviewAndApply(editor);
  await dashboard().advance('2m');
  const page = await openStack();
  await expectState(page, 'healthy', 'The stack works', /2 of 2 ready/, /release 1/i);
  expect(await page.locator('article section > h2').allTextContents()).toEqual([
    expect.stringContaining('The stack works'),
    'The release that serves',
    'How far back the data can go',
    'If a server is lost',
    'Timeline of the last week',
    'Services',
    'Requests',
    'Volumes',
    'Releases',
  ]);
  await page.getByRole('link', { name: 'http://wiki.example.com/' }).waitFor();
  expect(await page.locator('article').textContent()).not.toMatch(/\b(?:pod|Deployment|claim)s?\b/);
});

test('a crash has its exit code, its last log lines and a next step', async () => {
  const repair = await breakWeb(crashed(3, 'Error'), keepsCrashing());
  const page = await openStack(
    'Listening on 8080\nError: relation "pages" does not exist\n    at query (/app/db.js:17:9)\npg://a:hunter2222@db\n',
  );
  const cause =
    /replica web-\S+ keeps crashing.* code 3.*relation "pages" does not exist.*Next step: .*berth stack logs wiki web/s;
  await expectState(page, 'crash', 'web is down', cause, /web exited with code 3/);
  expect(await page.getByRole('log').first().textContent()).toContain('pg://a:***@db');
  await repair();
});

test('a kill for memory is named', async () => {
  const { name, namespace, uid } = (await podOf('web')).metadata;
  const body = {
    metadata: { name: 'memory' },
    involvedObject: { kind: 'Pod', name, namespace, uid },
    ...{ type: 'Warning', reason: 'OOMKilled', lastTimestamp: now() },
    message: 'container web was killed for lack of memory: its limit is 256Mi',
  };
  await dashboard().send({ method: 'POST', path: '/api/v1/namespaces/wiki/events', body });
  const repair = await breakWeb(crashed(137, 'OOMKilled'), keepsCrashing());
  const page = await openStack('Importing 2,000,000 pages\n');
  await expectState(
    page,
    'memory',
    'web is down',
    /lack of memory.*Importing.*Next step/s,
    /killed for lack of memory/,
  );
  await repair();
});

test('a failed health check has its output', async () => {
  const message = 'the health check of web has failed 3 times: curl: (28) Operation timed out';
  const repair = await breakWeb({}, condition(unhealthyCondition, 'True', { message }));
  const page = await openStack('Waiting for a connection from the pool\n');
  await expectState(
    page,
    'health-check',
    'web is down',
    /Operation timed out.*from the pool.*healthcheck\.timeout/s,
    /timed out/,
  );
  await repair();
});

test('a full disk names its server', async () => {
  const { nodeName } = (await podOf('db')).spec;
  const path = `/api/v1/nodes/${nodeName}`;
  await patchStatus(path, {
    conditions: [condition('DiskPressure', 'True', { message: '/var/lib/berth has 0 B free' })],
  });
  const page = await openStack();
  await expectState(
    page,
    'full-disk',
    'The stack works, with warnings',
    new RegExp(`Server ${nodeName}.*0 B free.*Next step`),
    /disk of server .* is full/,
  );
  await patchStatus(path, { conditions: [condition('DiskPressure', 'False')] });
});

test('a lost server is named with the services that it has taken down', async () => {
  const { nodeName } = (await podOf('db')).spec;
  const body = { power: { name: nodeName, state: 'off' } };
  await dashboard().send({ method: 'POST', path: '/berth/v1/simulation', body });
  await dashboard().advance('10m');
  const page = await openStack();
  await expectState(
    page,
    'lost-server',
    'db is down',
    new RegExp(`Server ${nodeName}.*not ready`),
    /server .* is lost/,
  );
});
