// Requires: chromium

import { connect } from 'node:net';
import type { Pod } from '@berth/api';
import type { Page } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import { openPage } from '../../dashboard/support/dashboard-page.ts';
import { startRelay } from '../../support/backup/target-relay.ts';
import { DashboardCluster } from './dashboard-cluster.ts';

// Three machines, each with a server and a node. The first server always runs.

const machines = ['s1', 's2', 's3'] as const;
const cluster = new DashboardCluster(machines);

async function untilAllVote(): Promise<void> {
  const roles = async (): Promise<readonly string[]> => {
    const { items } = await cluster.admin.json<{ items: { role: string }[] }>({ path: '/berth/v1/servers' });
    return items.map(({ role }) => role);
  };
  await expect.poll(roles).toEqual(['voter', 'voter', 'voter']);
}

beforeAll(async () => {
  for (const name of machines) await cluster.addNode(name);
});

async function machineOf(stack: string): Promise<string> {
  const placed = async (): Promise<string | undefined> =>
    (await cluster.admin.json<{ items: Pod[] }>({ path: `/api/v1/namespaces/${stack}/pods` })).items[0]?.spec.nodeName;
  await expect.poll(placed).toBeDefined();
  return (await placed()) ?? '';
}

const connectedTo = (page: Page, server: string) => page.getByText(`You are connected to ${server},`).waitFor();

test('a session outlasts the server that began it, and signing out ends it on every server', async () => {
  await untilAllVote();
  // One address for all servers, as a load balancer gives them.
  let behind = 's2';
  await using balancer = await startRelay('127.0.0.1', () =>
    connect(Number(new URL(cluster.urlOf(behind)).port), '127.0.0.1'),
  );
  const page = await cluster.open('#/why', `https://127.0.0.1:${balancer.port}`);
  await connectedTo(page, 's2');

  await cluster.servers.stop('s2');
  const outage = page.getByRole('alert').filter({ hasText: 'No connection' });
  await outage.waitFor();
  behind = 's3';
  await connectedTo(page, 's3');
  await outage.waitFor({ state: 'detached' });
  await (await cluster.servers.start('s2')).ready();

  // These browsers keep their copy of the cookie, so only the servers can sign them out.
  const copies: Page[] = [];
  for (const server of ['s1', 's2']) {
    const { page: copy } = await openPage(cluster.browser, {});
    copy.setDefaultTimeout(90_000);
    await copy.context().addCookies(await page.context().cookies());
    await copy.goto(`${cluster.urlOf(server)}/dashboard/#/why`);
    await connectedTo(copy, server);
    copies.push(copy);
  }
  await page.locator('summary', { hasText: 'berth-admin@s1' }).click();
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByLabel('Or sign in with a token').waitFor();
  for (const copy of copies) await copy.getByText('Your session has ended.').waitFor();
});

test("a stack's page says what the loss of each machine means, also while a server is down", async () => {
  await untilAllVote();
  const deploy = { update_config: { monitor: '0s' } };
  await cluster.deploy('spread', { services: { web: { image: 'web:1', deploy: { ...deploy, replicas: 3 } } } });
  await cluster.deploy('single', { services: { web: { image: 'web:1', deploy } } });
  await cluster.deploy('notes', {
    services: { db: { image: 'db:1', volumes: ['data:/data'], deploy } },
    volumes: { data: {} },
  });
  const page = await cluster.open('#/applications');
  const losses = page.getByRole('region', { name: 'If a server is lost' });
  const show = (stack: string) => page.goto(`${cluster.urlOf()}/dashboard/#/applications/stacks/${stack}/${stack}`);
  const loss = (text: string | RegExp) => losses.getByRole('listitem').filter({ hasText: text });

  await show('spread');
  await loss(/^Without s\d or s\d or s\d, the stack keeps serving/).waitFor();

  await show('notes');
  await loss(`Without ${await machineOf('notes')}, the stack needs a backup`)
    .getByText(/the volume data has no standby copy/)
    .waitFor();
  await losses.getByText('berth stack protect notes').waitFor();

  await show('single');
  const machine = await machineOf('single');
  await loss(`Without ${machine}, the stack returns by itself`).getByText('it starts on another server').waitFor();
  expect(await losses.getByText('The cluster cannot be managed').count()).toBe(0);

  await cluster.servers.stop(machine === 's3' ? 's2' : 's3');
  await loss(`Without ${machine}, the stack stays down`)
    .getByText('The cluster cannot be managed without this server.')
    .waitFor();
});
