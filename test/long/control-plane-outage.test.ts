import { setTimeout as pause } from 'node:timers/promises';
import type { Event, Pod } from '@berth/api';
import { afterEach, beforeAll, expect, test } from 'vitest';
import { untilLost, untilReadyNode } from '../system/scenarios/node-loss.ts';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { runOnHost } from '../system/support/host-shell.ts';
import { spreadOver } from '../system/support/manifests.ts';
import { nodeOf, untilReady } from '../system/support/pod-status.ts';
import { untilWriteAcknowledged } from '../system/support/rejected-writes.ts';
import { copyTestImages, exitingOnSigterm, image } from '../system/support/test-image.ts';
import { until } from '../system/support/waiting.ts';

// Only the connections to and between servers are cut. Pods keep running and reach each other, so no request to them may fail.

const namespace = 'default';
const withinMs = 120_000;
const nodes = ['node-1', 'node-2', 'node-3'];
const servers = ['server-1', 'server-2', 'server-3'];
const replicas = { web: 3, single: 1, db: 3, client: 3 };
/**
 * A spread Deployment, a Deployment of one pod, the Service of one StatefulSet pod, and the DNS names of two such pods.
 */
const targets = ['web', 'single', 'db-first', 'db-0.db', 'db-2.db'];

const cluster = suiteWithCluster(async (each) => {
  await each.dev('up', '--isolated', '--dcs', '3', '--nodes', '1', '--port', '0');
  await copyTestImages(nodes.map((name) => each.engineSocket(name)));
});
const kubectl = cluster.kubectl.in(namespace);
const cutHosts = new Set<string>();

function workload(kind: string, app: keyof typeof replicas, container: object, spec: object = {}): object {
  const labels = { app };
  const podSpec = {
    terminationGracePeriodSeconds: 5,
    topologySpreadConstraints: [spreadOver('topology.kubernetes.io/zone', app)],
    containers: [{ name: 'main', image, imagePullPolicy: 'Never', ...container }],
  };
  const template = { metadata: { labels }, spec: podSpec };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name: app },
    spec: { selector: { matchLabels: labels }, template, ...spec },
  };
}

function service(name: string, selector: object, spec: object = {}): object {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { selector, ports: [{ port: 8080 }], ...spec },
  };
}

async function untilSettled(
  apps: readonly (keyof typeof replicas)[] = ['web', 'single', 'db', 'client'],
): Promise<Pod[]> {
  for (const name of nodes) await untilReadyNode(cluster.kubectl, name, withinMs);
  const pods: Pod[] = [];
  for (const app of apps) pods.push(...(await untilReady(kubectl, namespace, { app, count: replicas[app], withinMs })));
  return pods;
}

beforeAll(async () => {
  const server = {
    readinessProbe: { httpGet: { path: '/healthz', port: 8080 }, periodSeconds: 1, timeoutSeconds: 5 },
    // Like any server behind a Service, it keeps serving until every node knows that it is terminating.
    lifecycle: { preStop: { sleep: { seconds: 3 } } },
  };
  for (const object of [
    workload('Deployment', 'web', server, { replicas: replicas.web }),
    workload('Deployment', 'single', server),
    workload('StatefulSet', 'db', server, { replicas: replicas.db, serviceName: 'db' }),
    service('web', { app: 'web' }),
    service('single', { app: 'single' }),
    service('db', { app: 'db' }, { clusterIP: 'None' }),
    service('db-first', { 'statefulset.kubernetes.io/pod-name': 'db-0' }),
  ])
    await kubectl.apply(object);
  await untilSettled(['web', 'single', 'db']);
  // The option -T crashes Debian's static wget.
  const request =
    'if answer=$(busybox timeout 10 wget -q -O - http://$target:8080/ 2>&1); then echo ok; else echo "$(date +%T) $target: $answer"; fi';
  const requests = `while true; do for target in ${targets.join(' ')}; do ${request}; done; sleep 0.2; done`;
  await kubectl.apply(workload('DaemonSet', 'client', { command: exitingOnSigterm(requests) }));
  await untilSettled();
  for (const node of nodes)
    await until({
      what: `every target answers the client on ${node}`,
      withinMs: 30_000,
      poll: async () => (await requestsOf(node)).slice(-targets.length),
      condition: (lines) => lines.length === targets.length && lines.every((line) => line === 'ok'),
    });
});

afterEach(async () => {
  for (const host of [...cutHosts]) await heal(host);
});

/**
 * Drops the packets that a host receives from its peers and, unless the cut is one-way, those that it sends to them.
 */
async function cut(host: string, peers: readonly string[], ways: 'both ways' | 'one way' = 'both ways'): Promise<void> {
  const addresses = cluster.plan.hosts.filter(({ name }) => peers.includes(name)).map(({ address }) => address);
  const chains = [
    `chain in { type filter hook input priority -300; ip saddr { ${addresses} } drop; }`,
    ...(ways === 'both ways'
      ? [`chain out { type filter hook output priority -300; ip daddr { ${addresses} } drop; }`]
      : []),
  ];
  await onHost(host, `nft -f - <<END\ntable ip cut {\n${chains.join('\n')}\n}\nEND`);
  cutHosts.add(host);
}

async function heal(host: string): Promise<void> {
  await onHost(host, 'nft delete table ip cut');
  cutHosts.delete(host);
}

function onHost(host: string, commands: string): Promise<string> {
  return runOnHost(cluster.plan, host, { commands, env: process.env });
}

/** One line for each request that the client of a node has made. */
async function requestsOf(node: string): Promise<readonly string[]> {
  const engine = cluster.engineOf(node);
  const running = await engine.runningOf({ namespace });
  const client = running.find(({ Config }) => Config.Labels['berth.dev/pod']?.startsWith('client-'));
  return (await engine.run('logs', client?.Id ?? '')).trimEnd().split('\n');
}

/** From the fault until the cluster has settled, every node's requests succeed, and the same containers run afterwards. */
async function expectNoOutage(fault: (pods: readonly Pod[]) => Promise<void>): Promise<void> {
  const identity = ({ metadata, status }: Pod) => `${metadata.name} ${status?.containerStatuses?.[0]?.containerID}`;
  const pods = await untilSettled();
  const earlier = await Promise.all(nodes.map(async (node) => (await requestsOf(node)).length));
  await fault(pods);
  const podsAfterwards = await untilSettled();
  for (const [at, node] of nodes.entries()) {
    const requests = (await requestsOf(node)).slice(earlier[at]);
    process.stdout.write(`${node}: ${requests.length} requests\n`);
    expect
      .soft(
        requests.filter((line) => line !== 'ok'),
        `failed requests on ${node}`,
      )
      .toEqual([]);
    expect.soft(requests.length, `requests on ${node}`).toBeGreaterThan(10 * targets.length);
  }
  expect(podsAfterwards.map(identity).sort()).toEqual(pods.map(identity).sort());
}

test.each([
  ['the leader', 'both ways'],
  ['the leader', 'one way'],
  ['a follower', 'both ways'],
] as const)('%s is cut from the other servers (%s)', async (role, ways) => {
  await expectNoOutage(async () => {
    const leader = await cluster.leader();
    const server = role === 'the leader' ? leader : (servers.find((name) => name !== leader) ?? '');
    await cut(
      server,
      servers.filter((name) => name !== server),
      ways,
    );
    await pause(25_000);
    await heal(server);
    await untilWriteAcknowledged(kubectl, `after-${role}-${ways}`.replaceAll(' ', '-'), withinMs);
  });
});

test('all nodes lose the servers for a minute and return one by one', async () => {
  await expectNoOutage(async () => {
    await Promise.all(nodes.map((node) => cut(node, servers)));
    for (const node of nodes) await untilLost(cluster.kubectl, node, withinMs);
    await pause(60_000);
    for (const node of nodes) {
      await heal(node);
      await untilReadyNode(cluster.kubectl, node, withinMs);
      await pause(18_000);
    }
  });
});

test('one node loses the servers for 5 seconds, ten times', async () => {
  await expectNoOutage(async (pods) => {
    const [node = ''] = pods.filter(({ metadata }) => metadata.name === 'db-0').map(nodeOf);
    const losses = async (): Promise<number> => {
      const selector = `reason=NodeNotReady,involvedObject.name=${node}`;
      const { items } = await cluster.kubectl.json<{ items: Event[] }>(
        'get',
        'events',
        '-A',
        '--field-selector',
        selector,
      );
      return items.reduce((sum, { count = 1 }) => sum + count, 0);
    };
    const lossesBefore = await losses();
    const client = pods.find((pod) => nodeOf(pod) === node && pod.metadata.labels?.['app'] === 'client');
    for (let time = 0; time < 10; time++) {
      await cut(node, servers);
      await pause(5_000);
      await heal(node);
      const poll = () => kubectl.run('logs', client?.metadata.name ?? '', '--tail=1');
      await until({ what: `the agent of ${node} answers`, withinMs, poll, condition: () => true });
      await pause(3_000);
    }
    expect.soft((await losses()) - lossesBefore, 'times that the node was marked NotReady').toBeLessThanOrEqual(3);
  });
});
