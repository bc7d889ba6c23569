import { Agent, get } from 'node:http';
import type { Deployment, Node, Service } from '@berth/api';
import type { RouteHistoryResponse, UsageHistoryResponse } from '@berth/api/health';
import { expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { until } from '../support/waiting.ts';

const namespace = 'ingress';
const withinMs = 90_000;
const labels = { app: 'shop' };

/** Keeps connections open, and on SIGTERM only finishes the requests that it has. */
const program = `
const server = require('http').createServer((request, response) => {
  response.statusCode = request.url === '/healthz' ? 200 : Number(process.env.STATUS);
  response.end(process.env.VERSION + ' ' + request.headers['x-forwarded-for']);
}).listen(8080);
process.on('SIGTERM', () => server.close(() => process.exit(0)));`;

function shop(version: string, status: number, annotations: object = {}): object {
  const container = {
    name: 'web',
    image: 'berth.dev/hello:1',
    imagePullPolicy: 'Never',
    command: ['/bin/node', '-e', program],
    env: Object.entries({ VERSION: version, STATUS: String(status) }).map(([name, value]) => ({ name, value })),
    readinessProbe: { httpGet: { path: '/healthz', port: 8080 }, periodSeconds: 1, timeoutSeconds: 10 },
  };
  const template = { metadata: { labels }, spec: { containers: [container] } };
  const spec = { replicas: 2, selector: { matchLabels: labels }, template };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'shop', annotations }, spec };
}

function routes(...hosts: readonly string[]): object {
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'shop', port: { number: 80 } } } }];
  const spec = { rules: hosts.map((host) => ({ host, http: { paths } })) };
  return { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata: { name: 'shop' }, spec };
}

/** Resolves with the status and the body, or with the error. */
function request(address: string, agent: Agent | false, host = 'shop.test'): Promise<string> {
  return new Promise((resolve) => {
    const sent = get(`http://${address}/`, { agent, headers: { host }, timeout: 30_000 }, (response) => {
      let body = '';
      response.on('data', (part) => {
        body += part;
      });
      response.on('error', (error) => resolve(String(error)));
      response.on('end', () => resolve(`${response.statusCode} ${body}`));
    });
    sent.on('timeout', () => sent.destroy(new Error('no response')));
    sent.on('error', (error) => resolve(String(error)));
  });
}

/** Sends requests one after another until it is disposed of, and collects the statuses and versions. */
function load(address: string, agent: Agent | false): AsyncDisposable & { readonly outcomes: ReadonlySet<string> } {
  const outcomes = new Set<string>();
  let isStopped = false;
  const sending = (async () => {
    while (!isStopped) outcomes.add((await request(address, agent)).replace(/^(\d+ v\d) .*/, '$1'));
    if (agent !== false) agent.destroy();
  })();
  return {
    outcomes,
    [Symbol.asyncDispose]() {
      isStopped = true;
      return sending;
    },
  };
}

export function ingress(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  let names: string[] = [];
  let nodes: string[] = [];
  const untilServed = (address: string, version: string, host?: string) =>
    until({
      what: `${address} responds with ${version}`,
      withinMs,
      poll: () => request(address, false, host),
      condition: (answer) => answer.startsWith(`200 ${version}`),
    });

  test("every node serves an Ingress, and the pod sees the client's address", async () => {
    await kubectl.apply(shop('v1', 200));
    await kubectl.run('expose', 'deployment', 'shop', '--type=NodePort', '--port=80', '--target-port=8080');
    await kubectl.apply(routes('shop.test'));
    await kubectl.run('rollout', 'status', 'deployment/shop', '--timeout=90s');
    const { items } = await kubectl.json<{ items: Node[] }>('get', 'nodes');
    names = items.map(({ metadata }) => metadata.name ?? '');
    nodes = items.map(({ status }) => status?.addresses?.find(({ type }) => type === 'InternalIP')?.address ?? '');
    // A connection to an address of this machine has that address as its source.
    for (const address of nodes) expect(await untilServed(address, 'v1')).toBe(`200 v1 ${address}`);
  });

  test('no request through the cluster IP, a node port or the Ingress fails during a rolling update with route changes', async () => {
    const { spec } = await kubectl.json<Service>('get', 'service', 'shop');
    const [first = '', second = ''] = nodes;
    const direct = [`${spec.clusterIP}:80`, `${first}:${spec.ports?.[0]?.nodePort}`];
    for (const address of direct) await untilServed(address, 'v1');
    await using loads = new AsyncDisposableStack();
    const clients = [
      ...[...direct, first].map((address) => load(address, false)),
      load(second, new Agent({ keepAlive: true })),
    ].map((client) => loads.use(client));
    await kubectl.apply(shop('v2', 200));
    let changes = 0;
    await until({
      what: 'only the pods of the new revision are left, after several route changes',
      withinMs,
      async poll() {
        changes += 1;
        await kubectl.apply(routes('shop.test', `more-${changes}.test`));
        return kubectl.run('get', 'pods', '-o', 'jsonpath={.items[*].spec.containers[0].env[0].value}');
      },
      condition: (versions) => versions.trim() === 'v2 v2' && changes >= 5,
    });
    await untilServed(second, 'v2', `more-${changes}.test`);
    await loads.disposeAsync();
    for (const { outcomes } of clients) expect([...outcomes].sort()).toEqual(['200 v1', '200 v2']);
  });

  test('a revision that is Ready but responds with 500 is rolled back, and the metrics show its errors', async () => {
    const [address = ''] = nodes;
    const monitored = { 'berth.dev/auto-rollback': '5m' };
    await using _client = load(address, new Agent({ keepAlive: true }));
    await kubectl.apply(shop('v3', 500, monitored));
    const { status } = await until({
      what: 'the rollout is rolled back',
      withinMs,
      poll: () => kubectl.json<Deployment>('get', 'deployment', 'shop'),
      condition: (seen) => seen.status?.conditions?.some(({ type }) => type === 'RolledBack') === true,
    });
    expect(status?.conditions?.find(({ type }) => type === 'RolledBack')).toMatchObject({
      reason: 'RequestErrors',
      message: expect.stringMatching(/(\d+) of \1 requests to new replicas failed, and 0 of \d+ to old ones/),
    });
    // The nodes share this machine, so any of their proxies may have the connection.
    const pages = names.map((name) => kubectl.run('get', '--raw', `/api/v1/nodes/${name}/proxy/metrics`));
    expect(
      (await Promise.all(pages))
        .join('')
        .match(/^berth_ingress_requests_total.*/gm)
        ?.join('\n'),
    ).toMatch(/^berth_ingress_requests_total\{namespace="ingress".*revision="shop-\w+",code="5xx"\} [1-9]/m);
    const path = `/apis/custom.metrics.k8s.io/v1beta2/namespaces/${namespace}/ingresses.networking.k8s.io/shop`;
    const { items } = JSON.parse(await kubectl.run('get', '--raw', `${path}/berth_ingress_requests_per_second`));
    expect(Number.parseFloat(items[0].value)).toBeGreaterThan(0);
  });

  test('the usage history has the CPU, memory, network and rollouts of the Deployment, and the requests of its route', async () => {
    const read = async <T>(path: string): Promise<T> =>
      JSON.parse(await kubectl.run('get', '--raw', `/berth/v1/usage/namespaces/${namespace}/${path}`));
    const isAboveZero = (values: readonly (number | null)[] = []) => values.some((value) => (value ?? 0) > 0);
    await using _client = load(nodes[0] ?? '', new Agent({ keepAlive: true }));
    const { series } = await until({
      what: 'a step of the history has measured values',
      withinMs,
      poll: () => read<UsageHistoryResponse>('workloads/deployments/shop'),
      condition: ({ rollouts, series: { cpuCores, receiveBytesPerSecond, transmitBytesPerSecond } }) =>
        rollouts.length > 0 && [cpuCores, receiveBytesPerSecond, transmitBytesPerSecond].every(isAboveZero),
    });
    // A Node.js process takes more than this.
    expect(Math.max(...(series.memoryBytes ?? []).map(Number))).toBeGreaterThan(4 * 2 ** 20);
    await until({
      what: 'a step of the history has requests',
      withinMs,
      poll: () => read<RouteHistoryResponse>('routes?services=shop'),
      condition: ({ routes: [route] }) => isAboveZero(route?.series.requestsPerSecond),
    });
  });
}
