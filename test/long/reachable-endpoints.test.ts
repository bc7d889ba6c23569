import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { beforeAll, expect, test } from 'vitest';
import { untilReadyNode } from '../system/scenarios/node-loss.ts';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { answeringPods } from '../system/support/host-requests.ts';
import { runOnHost } from '../system/support/host-shell.ts';
import { record } from '../system/support/measured-times.ts';
import { isActive, isReady, nodeOf } from '../system/support/pod-status.ts';
import { copyTestImages, image } from '../system/support/test-image.ts';
import { elapsed } from '../system/support/waiting.ts';

// Three data centers with one node each run a Compose stack. The client is on node-2.

const nodes = ['node-1', 'node-2', 'node-3'];
const from = 'node-2';
const namespace = 'shop';
const cluster = suiteWithCluster(async (each) => {
  await each.dev('up', '--isolated', '--dcs', '3', '--nodes', '1', '--port', '0');
  await copyTestImages(nodes.map((name) => each.engineSocket(name)));
});
const kubectl = cluster.kubectl.in(namespace);
const clusterIps = new Map<string, string>();
let pods: readonly Pod[] = [];

const deployments = {
  any: { deploy: { replicas: 6, placement: { max_replicas_per_node: 2 } } },
  near: { deploy: { mode: 'global' }, 'x-berth-traffic': 'near' },
  away: {
    deploy: { mode: 'global', placement: { constraints: [`node.hostname != ${from}`] } },
    'x-berth-traffic': 'near',
  },
};
type App = keyof typeof deployments;

const onHost = (host: string, commands: string) =>
  runOnHost(cluster.plan, host, { commands, env: { PATH: process.env['PATH'] } });
const namesOf = (list: readonly Pod[]) => list.map(({ metadata }) => metadata.name ?? '').sort();
const podsOf = (app: App, ...on: string[]) =>
  namesOf(pods.filter((pod) => on.includes(nodeOf(pod)))).filter((name) => name.startsWith(app));

async function untilAllReady(): Promise<void> {
  const read = async () => {
    pods = (await kubectl.json<{ items: Pod[] }>('get', 'pods')).items;
    return pods.map((pod) => isReady(pod) && isActive(pod));
  };
  await expect.poll(read).toEqual(Array(11).fill(true));
}

async function containerOf(pod: string | undefined): Promise<string> {
  return (await cluster.engineOf(from).runningOf({ namespace, pod: pod ?? '' }))[0]?.Id ?? '';
}

/** The pods that the Compose name resolves to on the client's node. */
async function resolved(app: App): Promise<readonly string[]> {
  const client = await containerOf(podsOf('near', from)[0]);
  const output = await cluster
    .engineOf(from)
    .run('exec', client, 'nslookup', '-type=a', `${app}.${namespace}.svc.cluster.local`);
  return namesOf(pods.filter(({ status }) => output.split(/\s+/).includes(status?.podIP ?? '-')));
}

/** The pods that answer through the ingress, and those that answer at the cluster IP. */
function served(app: App, count: number): Promise<(readonly string[])[]> {
  const addresses = [cluster.plan.hosts.find(({ name }) => name === from)?.address, `${clusterIps.get(app)}:8080`];
  return Promise.all(
    addresses.map((to = '') => answeringPods(cluster, { from, to, hostHeader: `${app}.test`, count })),
  );
}

/** Returns the time until the name, the ingress and the cluster IP have used exactly these pods. */
async function untilServedBy(app: App, expected: readonly string[], count = 1000): Promise<number> {
  const tookMs = await elapsed(async () => {
    await expect.poll(() => resolved(app)).toEqual(expected);
    await expect.poll(() => served(app, 15 * expected.length)).toEqual([expected, expected]);
  });
  expect(await served(app, count)).toEqual([expected, expected]);
  return tookMs;
}

async function setLinks(quality: '--cut' | '--heal'): Promise<void> {
  for (const other of ['dc-1', 'dc-3']) await cluster.dev('link', 'dc-2', other, quality);
}

beforeAll(async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'berth-reach-'));
  const file = join(directory.path, 'compose.yaml');
  // The file /crash survives a restart in place, and keeps the container from starting again.
  const command = ['sh', '-c', 'test ! -e /crash && exec web'];
  const healthcheck = { test: 'wget -q -O /dev/null http://127.0.0.1:8080/', interval: '5s', start_interval: '1s' };
  const services = Object.entries(deployments).map(([name, own]) => [
    name,
    { image, command, healthcheck, restart: 'always', ports: ['8080'], 'x-berth-host': `${name}.test`, ...own },
  ]);
  await writeFile(file, JSON.stringify({ services: Object.fromEntries(services) }));
  await cluster.berth('stack', 'deploy', '-c', file, namespace);
  for (const app of Object.keys(deployments))
    clusterIps.set(app, await kubectl.run('get', 'service', `${app}-ingress`, '-o', 'jsonpath={.spec.clusterIP}'));
});

test('without a preference, the pods of all zones serve', async () => {
  await untilAllReady();
  await untilServedBy('any', podsOf('any', ...nodes), 200);
});

test('requests stay in the zone', () => untilServedBy('near', podsOf('near', from)));

test('without pods in the zone, requests go to the zone at 20 ms and not to that at 100 ms', async () => {
  await cluster.dev('link', 'dc-2', 'dc-1', '--latency', '50ms');
  await cluster.dev('link', 'dc-2', 'dc-3', '--latency', '10ms');
  record(
    { what: 'latencies changed -> nearest zone serves' },
    await untilServedBy('away', podsOf('away', 'node-3'), 200),
  );
  await setLinks('--heal');
});

test('a restart of every agent in turn fails no request and reloads no proxy', async () => {
  const workers = () =>
    Promise.all(
      nodes.map((node) => onHost(node, 'echo show info | socat -t 10 - /run/berth/ingress-*/socket | grep ^Pid')),
    );
  const before = await workers();
  let isRestarting = true;
  const restart = async () => {
    for (const node of nodes) {
      await cluster.killProcess(node);
      await cluster.start(node);
      await untilReadyNode(cluster.kubectl, node, 60_000);
      await untilAllReady();
    }
  };
  const request = async () => {
    while (isRestarting) {
      for (const app of ['any', 'near', 'away'] as const) await served(app, 10);
    }
  };
  await Promise.all([
    request(),
    restart().finally(() => {
      isRestarting = false;
    }),
  ]);
  expect(await workers()).toEqual(before);
});

test('the status and the metrics show what a node avoids while only its tunnels are blocked', async () => {
  const rules = 'add table ip blocked; add chain ip blocked in { type filter hook input priority -50; }';
  const others = cluster.plan.hosts.filter(({ name }) => name !== from).map(({ address }) => address);
  await onHost(from, `nft '${rules}; add rule ip blocked in ip saddr { ${others} } meta l4proto udp drop'`);
  await expect
    .poll(async () => (await cluster.attemptBerth(['network', 'status', from])).stdout)
    .toContain('node-2: avoids the endpoints on node-1, node-3 (unreachable zones: dc-1, dc-3)');
  expect(await kubectl.run('get', '--raw', `/api/v1/nodes/${from}/proxy/metrics`)).toContain(
    'berth_agent_avoided_nodes 2',
  );
  await onHost(from, 'nft delete table ip blocked');
  await untilServedBy('any', podsOf('any', ...nodes), 200);
});

test('a data center that is cut off serves every request from its own pods', async () => {
  await setLinks('--cut');
  record({ what: 'data center cut off -> only its pods serve' }, await untilServedBy('any', podsOf('any', from)));
});

test('it stops using a pod that crashes meanwhile, also after a restart of its agent', async () => {
  const [crashing, ...others] = podsOf('any', from);
  const container = await containerOf(crashing);
  await cluster.engineOf(from).run('exec', container, 'touch', '/crash');
  await cluster.engineOf(from).run('kill', container);
  record({ what: 'pod crashed without a server -> avoided' }, await untilServedBy('any', others));
  await cluster.killProcess(from);
  await cluster.start(from);
  await untilServedBy('any', others);
});
