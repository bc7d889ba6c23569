// Requires: root, ip, nft, iptables, haproxy, curl, socat

import { spawn } from 'node:child_process';
import { parseCidr } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { type Entries, endpoints, filtered, route, site } from '../../../../test/support/node-agent/proxy-lab.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { nodeRuleset } from '../../src/network/node-ruleset.ts';
import { rulesetReplacement } from '../../src/network/ruleset.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';
import { startInNamespace } from '../overlay/lab-calls.ts';
import { PrivateNetwork } from '../support/private-network.ts';
import type { NodeCalls } from './ipv6-node.ts';

const [clusterCidr, proxy, pod] = ['10.244.0.0/16', '10.244.1.254', '10.244.2.5'];
/** Only the first node runs a proxy. Neither reports its addresses in 198.51.100.0/24. */
const first = { nodeName: 'n1', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', zone: '' };
const second = { nodeName: 'n2', nodeIp: '192.0.2.2', podCidr: '10.244.2.0/24', zone: '' };
const added = '198.51.100.3';
const outside = '203.0.113.2:8080';
const entrances = [first, second].map(({ nodeIp }) => `${nodeIp}:80`);
const inside = [
  `${pod}:8080`,
  '10.96.0.10:80',
  '10.244.1.1:8080',
  // A program of the node, a node port and a host port.
  ...[first.nodeIp, second.nodeIp, '198.51.100.1', '198.51.100.2', added].flatMap((address) =>
    [8080, 30_080, 9090].map((number) => `${address}:${number}`),
  ),
  // A router forwards this port to the second node.
  '203.0.113.2:30080',
];
const stack = new AsyncDisposableStack();
const network = stack.use(new PrivateNetwork());
let node: NodeCalls;
let directory: string;
let proxyPid: number | undefined;

type Use = 'backend' | 'auth' | 'granted';
const hostOf = (use: Use, destination: string) => `${use}.${destination.replaceAll(':', '-')}.test`;

function routesTo(destination: string): Entries {
  const [, host = '', number] = /(.*):(\d+)/.exec(destination) ?? [];
  const auth = (use: Use, allowed: string[]) =>
    filtered(hostOf(use, destination), {
      type: 'forwardAuth',
      url: `http://${destination}/`,
      destination: { type: 'resolved', allowed },
    });
  return {
    ...site(hostOf('backend', destination), route([{ weight: 1, external: { host, port: Number(number) } }])),
    ...auth('auth', []),
    ...auth('granted', ['0.0.0.0/0']),
  };
}

async function expectStatus(use: Use, destinations: readonly string[], status: number): Promise<void> {
  const curl = `curl -s --noproxy '*' -o /dev/null -w '%{http_code}' http://${proxy}:10080/`;
  const results = destinations.map(
    async (each) => `${each} ${await network.shell('n1', `${curl} -H 'Host: ${hostOf(use, each)}'`)}`,
  );
  expect(await Promise.all(results)).toEqual(destinations.map((each) => `${each} ${status}`));
}

function applyRules(local: typeof first, clusterId = 'c'): Promise<void> {
  const balancerIps = [first.nodeIp, second.nodeIp];
  const services = serviceRuleset({
    services: [
      service([port([endpoint(pod, { nodeName: 'n2' })], { nodePort: 30_080 })]),
      service([port([endpoint(proxy, { port: 10_080 })], { balancerIps })], { name: 'proxy', clusterIp: '10.96.0.11' }),
    ],
    podCidrs: [clusterCidr],
    serviceCidr: '10.96.0.0/16',
    localNodes: [local],
    createdAddresses: [],
    isTaken: () => false,
  });
  const own = nodeRuleset({
    bridge: 'to-pod',
    nodeIps: [],
    openedPorts: [{ protocol: 'tcp', hostIp: '', hostPort: 9090, containerPort: 8080, podIp: pod }],
    destinations: { clusterId, clusterCidr, podCidr: parseCidr(local.podCidr) },
  });
  return new NftTool(network.commands(local.nodeName), directory).apply([
    ...rulesetReplacement('services', services),
    ...rulesetReplacement('node', own),
  ]);
}

async function serveHttp(host: string): Promise<void> {
  const program = "http.createServer((_, response) => response.end()).listen(8080, () => console.log('ready'))";
  const child = spawn('nsenter', [...network.enter(host), process.execPath, '-e', program]);
  stack.defer(() => void child.kill());
  await new Promise((resolve) => child.stdout.once('data', resolve));
}

beforeAll(async () => {
  const forward = 'echo 1 >/proc/sys/net/ipv4/ip_forward';
  await network.add('n1', 'n2', 'pod', 'router');
  await network.link(
    ['n1', '192.0.2.1/24', '198.51.100.1/24', '2001:db8::1/64'],
    ['n2', '192.0.2.2/24', '198.51.100.2/24', '2001:db8::2/64'],
  );
  await network.link(['n2', '10.244.2.1/24'], ['pod', `${pod}/24`]);
  await network.link(['n1', '203.0.113.1/30'], ['router', '203.0.113.2/30']);
  await network.link(['n2', '203.0.113.5/30'], ['router', '203.0.113.6/30']);
  await network.shell('n1', `${forward}; ip route add default via ${second.nodeIp}`);
  await network.shell('n2', `${forward}; ip route add default via ${first.nodeIp}`);
  await network.shell('pod', 'ip route add default via 10.244.2.1');
  await network.shell(
    'router',
    `${forward}; nft 'table ip nat {
      chain enter { type nat hook prerouting priority -100; tcp dport 30080 dnat to 203.0.113.5; }
      chain leave { type nat hook postrouting priority 100; masquerade random; }
    }'`,
  );
  await Promise.all(['n1', 'n2', 'pod', 'router'].map(serveHttp));
  directory = stack.use(await temporaryDirectory('destinations')).path;
  const program = new URL('ipv6-node.ts', import.meta.url);
  const started = await startInNamespace<NodeCalls>(network.namespace('n1'), program, [directory]);
  node = started.calls;
  stack.defer(() => node.removeProxy().finally(started.kill));
  for (const each of [first, second]) await applyRules(each);
  await node.restart('2001:db8::1');
  await node.publish();
  const backend = endpoints('a', [8080]);
  proxyPid = await node.serve({
    http: { kind: 'frontend', port: 80, protocol: 'http' },
    binding: { kind: 'binding', frontend: 'http', port: 10_080 },
    a: { ...backend, endpoints: backend.endpoints.map((each) => ({ ...each, address: pod })) },
    ...filtered('*'),
    ...Object.assign({}, ...[outside, ...entrances, ...inside, `${proxy}:10080`, '2001:db8::2:8080'].map(routesTo)),
  });
  await network.shell('n2', `ip address add ${added}/24 dev to-n1`);
});

afterAll(() => stack.disposeAsync());

test('a route reaches a host outside the cluster, and an authentication request also the ingress', async () => {
  await expectStatus('backend', [outside], 200);
  await expectStatus('auth', [outside, ...entrances], 200);
});

test('pods, Services and all addresses of both nodes are reached only with a grant', async () => {
  await expectStatus('granted', inside, 200);
  await Promise.all([
    expectStatus('backend', [...inside, ...entrances, `${proxy}:10080`], 503),
    expectStatus('auth', [...inside, `${proxy}:10080`], 500),
  ]);
  const status = await node.status();
  const faults = (status?.state === 'ready' && status.faults) || {};
  for (const use of ['backend', 'auth'] as const) {
    expect(faults[`route-${hostOf(use, `${added}:30080`)}`]).toContain('outside the cluster');
    expect(faults[`route-${hostOf(use, outside)}`]).toBeUndefined();
  }
});

test('no destination is reached by IPv6', async () => {
  for (const use of ['backend', 'auth'] as const) await expectStatus(use, ['2001:db8::2:8080'], 500);
  const connect = "socat -u /dev/null 'TCP6:[2001:db8::2]:8080,connect-timeout=1'";
  await network.shell('n1', connect);
  await expect(network.shell('n1', `nsenter --net=/proc/${proxyPid}/ns/net ${connect}`)).rejects.toThrow();
});

test("no connection opens while the node's rules are missing", async () => {
  await network.shell('n1', 'nft delete table ip node');
  await expectStatus('backend', [outside, '198.51.100.1:8080'], 503);
  await applyRules(first);
  await expectStatus('backend', [outside], 200);
});

test('the node of another cluster is an external host', async () => {
  await applyRules(second, 'other');
  await expectStatus('backend', [`${added}:30080`], 200);
});
