import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Fork, loadForks, type SimulatedTopology, serverPlanner } from '@berth/fork';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { afterFailure } from '../../after-failure.ts';
import { type ApiClient, type ApiRequest, keepAliveClient } from '../../system/support/api-client.ts';
import { accessibilityViolations, closePages, keepPages, openBrowser, openPage, type Visit } from './dashboard-page.ts';
import { expectLayout } from './layout.ts';

/** `edit` and `view` are service accounts with the role of that name in the namespace `shop`. */
export type Role = 'admin' | 'edit' | 'view';

interface OpenOptions {
  readonly as?: Role;
  readonly width?: number;
  readonly colorScheme?: 'dark' | 'light';
}

/** The cluster of `berth dev up --simulated` with its demo shop, in this process, and a browser. */
export interface SimulatedDashboard extends AsyncDisposable {
  readonly url: string;
  readonly fork: Fork;
  /** Sends a request as the administrator. Throws for any status code except 2xx. */
  send<T>(request: ApiRequest): Promise<T>;
  /** Lets simulated time pass at once, e.g. `5m`. */
  advance(duration: string): Promise<void>;
  /** Signs in and opens a route such as `#/applications`. */
  open(route: string, options?: OpenOptions): Promise<Visit>;
  keepPages(): Promise<void>;
  closePages(): Promise<void>;
}

const smallCluster: SimulatedTopology = { dataCenters: 3, nodesPerDataCenter: 4, servers: 3, demo: true };

async function openSimulatedDashboard(topology: Partial<SimulatedTopology> = {}): Promise<SimulatedDashboard> {
  await using parts = new AsyncDisposableStack();
  const browser = parts.adopt(await openBrowser(), (opened) => opened.close());
  const { openSimulatedCluster, serveFork } = await loadForks();
  const fork = await openSimulatedCluster({ ...smallCluster, ...topology }, Date.now());
  await fork.world.runFor(Math.max(0, Date.now() - fork.world.clock.wallMs()));
  const options = {
    kind: 'simulated',
    name: 'test',
    port: 0,
    planner: serverPlanner,
    onStop: () => undefined,
  } as const;
  const { kubeconfig, url } = parts.use(await serveFork(fork, options));
  parts.defer(() => closePages(browser));
  const client = parts.use(clientOf(url, kubeconfig));
  const send = async <T>(request: ApiRequest): Promise<T> => {
    const { body, status } = await client.send<T>(request.path, { timeoutMs: 120_000, ...request });
    if (status >= 300) throw new Error(`${request.method ?? 'GET'} ${request.path}: ${status} ${JSON.stringify(body)}`);
    return body;
  };
  const tokens = new Map<Role, Promise<string>>();
  const linkFor = async (role: Role): Promise<string> => {
    const request = { method: 'POST', path: '/berth/v1/session/links' };
    if (role === 'admin') return (await send<{ code: string }>(request)).code;
    if (!tokens.has(role)) tokens.set(role, createAccount(send, role));
    using anonymous = clientOf(url, kubeconfig, 'anonymous');
    const headers = { authorization: `Bearer ${await tokens.get(role)}` };
    return (await anonymous.send<{ code: string }>(request.path, { ...request, headers, timeoutMs: 120_000 })).body
      .code;
  };
  const closing = parts.move();
  return {
    url,
    fork,
    send,
    advance: (advance) => send({ method: 'POST', path: '/berth/v1/simulation', body: { advance } }),
    async open(route, { as = 'admin', ...appearance } = {}) {
      const visit = await openPage(browser, appearance);
      const { page } = visit;
      page.setDefaultTimeout(90_000);
      await page.goto(`${url}/dashboard/#enter=${await linkFor(as)}`);
      await page.getByRole('navigation', { name: 'Views' }).waitFor();
      if (as !== 'admin') await page.waitForURL(/namespace=shop/);
      const needsNamespace = as !== 'admin' && !route.includes('?');
      await page.goto(`${url}/dashboard/${route}${needsNamespace ? '?namespace=shop' : ''}`);
      return visit;
    },
    keepPages: () => keepPages(browser),
    closePages: () => closePages(browser),
    [Symbol.asyncDispose]: () => closing.disposeAsync(),
  };
}

/** Starts one cluster for the tests of a file, and closes the pages after each test. */
export function simulatedDashboard(topology: Partial<SimulatedTopology> = {}): () => SimulatedDashboard {
  let dashboard: SimulatedDashboard | undefined;
  beforeAll(async () => {
    dashboard = await openSimulatedDashboard(topology);
  });
  afterEach(() => dashboard?.closePages());
  afterAll(() => dashboard?.[Symbol.asyncDispose]());
  afterFailure(() => dashboard?.keepPages());
  return () => dashboard ?? expect.unreachable('the cluster has not started');
}

/** Expects a correct layout at both widths, and no accessibility violation. */
export async function expectAccessible(page: Page, name: string): Promise<void> {
  expect(await accessibilityViolations(page), name).toEqual([]);
  await expectLayout(page, name);
}

function clientOf(url: string, kubeconfig: string, identity: 'admin' | 'anonymous' = 'admin'): ApiClient {
  const directory = mkdtempSync(join(tmpdir(), 'berth-dashboard-'));
  try {
    writeFileSync(join(directory, 'kubeconfig'), kubeconfig);
    const {
      ca = '',
      clientCertificate = '',
      clientKey = '',
    } = loadKubeconfig(join(directory, 'kubeconfig'), undefined);
    return keepAliveClient(url, identity === 'admin' ? { ca, certificate: clientCertificate, key: clientKey } : { ca });
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Returns the account's token. */
async function createAccount(send: SimulatedDashboard['send'], name: Role): Promise<string> {
  const accounts = '/api/v1/namespaces/shop/serviceaccounts';
  await send({ method: 'POST', path: accounts, body: { metadata: { name } } });
  await send({
    method: 'POST',
    path: '/apis/rbac.authorization.k8s.io/v1/namespaces/shop/rolebindings',
    body: {
      metadata: { name },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name },
      subjects: [{ kind: 'ServiceAccount', namespace: 'shop', name }],
    },
  });
  const request = { method: 'POST', path: `${accounts}/${name}/token`, body: { spec: { expirationSeconds: 86_400 } } };
  return (await send<{ status: { token: string } }>(request)).status.token;
}
