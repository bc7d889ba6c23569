// Requires: root, ip, nft, iptables, haproxy, openssl, curl, socat

import { parseCidr } from '@berth/api';
import { proxyAddressOf } from '@berth/api/ingress';
import { eventually, temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  type Echo,
  type Entries,
  endpoints,
  filtered,
  host,
  ProxyLab,
  prefix,
  route,
} from '../../../../test/support/node-agent/proxy-lab.ts';
import { proxyLink } from '../../src/ipv6/proxy-link.ts';
import { startInNamespace } from '../overlay/lab-calls.ts';
import { PrivateNetwork } from '../support/private-network.ts';
import type { NodeCalls } from './ipv6-node.ts';

const address = '2001:db8::7';
/** The first two share a /64. The last is the 6to4 form of 10.244.1.1. */
const clients = ['2001:db8:a::2', '2001:db8:a::3', '2001:db8:b::2', '2002:af4:101::2'] as const;
const [client, neighbor, stranger] = clients;
const gateway = '10.244.1.1';
const { proxyAddress, hostAddress } = proxyLink({ clusterId: 'c', nodeName: 'n1' });
const stack = new AsyncDisposableStack();
const network = stack.use(new PrivateNetwork());
const onNode = (script: string) => network.shell('node', script);
const settings = () =>
  onNode(
    'cd /proc/sys/net/ipv6/conf; grep . all/forwarding default/forwarding default/accept_ra to-*/forwarding to-*/accept_ra',
  );
let node: NodeCalls;
let entries: Entries;
let settingsBefore: string;

/** The response and its status, which is 000 without one. The IPv4 client is the node itself. */
function curl(from: string, url: string, flags = ''): Promise<string> {
  const port = url.startsWith('https') ? 443 : 80;
  const to =
    from === gateway ? `${proxyAddressOf(parseCidr('10.244.1.0/24'))}:${10_000 + port}` : `[${address}]:${port}`;
  const command = `curl -gsk --noproxy '*' -m 20 -w '%{http_code}' --interface ${from} --connect-to '::${to}'`;
  return network.shell(from === gateway ? 'node' : 'client', `${command} ${flags} '${url}' || true`);
}
const status = async (...request: Parameters<typeof curl>) => (await curl(...request)).slice(-3);
const echo = async (...request: Parameters<typeof curl>) => JSON.parse((await curl(...request)).slice(0, -3)) as Echo;
const untilStatus = (from: string, wanted: string) =>
  expect.poll(() => status(from, 'http://web.test', '--connect-timeout 0.5')).toBe(wanted);

/** `refused` shows that a packet has arrived. */
function knock(from: string, to: string, launcher = ''): Promise<string> {
  return network.shell(from, `${launcher} socat -u /dev/null 'TCP6:${to},connect-timeout=0.5'`).then(
    () => 'open',
    (error: Error) => (error.message.includes('refused') ? 'refused' : 'silent'),
  );
}

/** Sends router advertisements with a lifetime of 30 minutes until the node has its default route. */
async function advertise(): Promise<void> {
  const send = String.raw`printf '\206\0\0\0\100\0\7\10\0\0\0\0\0\0\0\0' | socat -u - 'IP6-SENDTO:[ff02::1]:58,so-bindtodevice=to-node,setsockopt-int=41:18:255'`;
  const route = () => network.shell('router', send).then(() => onNode('ip -6 route show default'));
  await eventually(async () => expect(await route()).toContain('proto ra'));
}

beforeAll(async () => {
  await network.add('node', 'router', 'client', 'lan');
  await network.link(['node', `${address}/64`], ['router', '2001:db8::1/64']);
  await network.link(
    ['client', ...clients.map((each) => `${each}/64`)],
    ['router', '2001:db8:a::1/64', '2001:db8:b::1/64', '2002:af4:101::1/64'],
  );
  await network.link(['node', '2001:db8:c::1/64'], ['lan', '2001:db8:c::2/64']);
  await network.shell('client', 'ip route add ::/0 via 2001:db8:a::1');
  await network.shell('lan', 'ip route add ::/0 via 2001:db8:c::1');
  await network.shell(
    'router',
    `echo 1 >/proc/sys/net/ipv6/conf/all/forwarding; ip route add ::/0 via ${address}; ip link set to-client mtu 1280`,
  );
  await advertise();
  settingsBefore = await settings();
  const { path } = stack.use(await temporaryDirectory('ipv6'));
  const started = await startInNamespace<NodeCalls>(
    network.namespace('node'),
    new URL('ipv6-node.ts', import.meta.url),
    [path],
  );
  node = started.calls;
  stack.defer(() => node.removeProxy().finally(started.kill));
  const certificate = await stack.use(await ProxyLab.open()).certificate('web.test');
  await node.listen('::', 8080);
  await node.listen(gateway, 8443, certificate);
  const backend = (name: string, port: number) => {
    const entry = endpoints(name, [port]);
    return { ...entry, endpoints: entry.endpoints.map((each) => ({ ...each, address: gateway })) };
  };
  entries = {
    http: { kind: 'frontend', port: 80, protocol: 'http' },
    tls: { kind: 'frontend', port: 443, protocol: 'tls' },
    'bind-http': { kind: 'binding', frontend: 'http', port: 10_080 },
    'bind-tls': { kind: 'binding', frontend: 'tls', port: 10_443 },
    certificate,
    web: { kind: 'tlsHost', frontend: 'tls', host: 'web.test', certificate: 'certificate' },
    a: backend('a', 8080),
    db: backend('db', 8443),
    ...filtered('web.test'),
    ...host('web.test', [prefix('/', 'route-web.test')], { frontend: 'tls' }),
  };
  await node.restart(address);
  await node.serve(entries);
  await node.publish();
});
afterAll(() => stack.disposeAsync());

test('an IPv6-only client gets HTTPS over a path with a smaller MTU, and the backend sees its address', async () => {
  await untilStatus(client, '200');
  expect(await node.verify()).toEqual([]);
  // Only the node must learn the MTU from ICMPv6.
  await network.shell('client', 'ip route replace ::/0 via 2001:db8:a::1 mtu 1280 advmss 1440');
  const { headers } = await echo(client, `https://web.test/${'x'.repeat(6000)}`, '-H x-forwarded-for:192.0.2.1');
  expect(headers).toMatchObject({ 'x-forwarded-for': client, 'x-real-ip': client, 'x-forwarded-proto': 'https' });
  expect(await knock('node', `[${address}]:80`)).toBe('open');
});

test('an autoconfigured host keeps its default route, and accepts further advertisements', async () => {
  expect(await onNode('ip -6 route show default')).toContain('proto ra');
  expect(await settings()).toBe(settingsBefore.replace('all/forwarding:0', 'all/forwarding:1'));
  await onNode('ip -6 route delete default');
  await advertise();
});

const everyone = [gateway, ...clients];
const stream = { kind: 'tlsHost', frontend: 'tls', host: 'db.test', route: 'route-db' } as const;

test.each([
  [['10.0.0.0/8'], [gateway]],
  [['0.0.0.0/0'], [gateway]],
  [['::/0'], [...clients]],
  [
    [gateway, '2001:db8:a::/48'],
    [gateway, client, neighbor],
  ],
])(
  'the ranges %j match exactly %j in routes, entrances and TLS passthrough',
  async (ranges: string[], matched: string[]) => {
    const admitted = async (url: string) => {
      const codes = await Promise.all(everyone.map((from) => status(from, url)));
      return everyone.filter((_, at) => codes[at] === '200');
    };
    const allow = { type: 'sources', allow: ranges } as const;
    await node.serve({
      ...entries,
      ...filtered('web.test', allow),
      ...filtered('deny.test', { type: 'sources', deny: ranges }),
      stream,
      'route-db': route('db', { filters: [allow] }),
    });
    for (const url of ['http://web.test', 'https://web.test', 'https://db.test'])
      expect(await admitted(url), url).toEqual(matched);
    expect(await admitted('http://deny.test')).toEqual(everyone.filter((each) => !matched.includes(each)));
    const tls = { kind: 'frontend', port: 443, protocol: 'tls', allowSources: ranges } as const;
    await node.serve({ ...entries, tls, stream, 'route-db': route('db') });
    for (const url of ['https://web.test', 'https://db.test']) expect(await admitted(url), url).toEqual(matched);
  },
);

test('proxies are trusted by IPv6 range, and a rate limit counts a /64 as one client', async () => {
  await node.serve({
    ...entries,
    http: {
      kind: 'frontend',
      port: 80,
      protocol: 'http',
      trustedProxies: ['2001:db8:b::/64', '10.0.0.0/8'],
    },
    tls: { kind: 'frontend', port: 443, protocol: 'tls', proxyProtocolSources: [stranger] },
    ...filtered('rate.test', { type: 'rateLimit', requests: 1, burst: 1, periodMs: 3_600_000 }),
  });
  for (const from of clients) {
    const { headers } = await echo(from, 'http://web.test', '-H x-forwarded-for:192.0.2.1');
    expect(headers['x-real-ip']).toBe(from === stranger ? '192.0.2.1' : from);
  }
  expect(await status(stranger, 'https://web.test', '--haproxy-protocol')).toBe('200');
  const codes: string[] = [];
  for (const from of [client, neighbor, stranger]) codes.push(await status(from, 'http://rate.test'));
  for (const last of [1, 2, 2])
    codes.push(await status(stranger, 'http://rate.test', `-H x-forwarded-for:::ffff:192.0.2.${last}`));
  expect(codes).toEqual(['200', '429', '200', '200', '200', '429']);
});

test('a redirect keeps an IPv6 literal in the Host header', async () => {
  await node.serve({ ...entries, ...filtered('*', { type: 'redirectScheme', scheme: 'https', status: 308 }) });
  for (const port of ['', ':8080'])
    expect(await curl(client, `http://[${address}]${port}/a`, '-i')).toContain(`location: https://[${address}]/a`);
});

test('loadBalancerSourceRanges hold, and neither a pool address nor a Service of a team opens a port', async () => {
  await node.publish({ sourceRanges: ['0.0.0.0/0'] });
  await untilStatus(client, '000');
  await node.publish({ sourceRanges: ['10.0.0.0/8', '2001:db8:a::1/64'] });
  await untilStatus(client, '200');
  await untilStatus(stranger, '000');
  for (const close of [() => node.publish({}, '192.0.2.200'), () => node.publish({ namespace: 'shop' })]) {
    await close();
    await untilStatus(client, '000');
    await node.publish();
    await untilStatus(stranger, '200');
  }
});

test('the proxy opens no IPv6 connection, and its own address is closed to clients', async () => {
  const launcher = `nsenter --net=/proc/${await node.serve(entries)}/ns/net`;
  for (const to of [`[${hostAddress}]:8080`, `[${address}]:8080`, '[::1]:10080'])
    expect(await knock('node', to, launcher), to).not.toBe('open');
  expect(await knock('client', `[${proxyAddress}]:10080`)).toBe('silent');
});

test('the host does not route for others, but still bridges, until another program enables forwarding', async () => {
  expect(await knock('client', '[2001:db8:c::2]:9')).toBe('silent');
  await network.add('vm1', 'vm2');
  for (const n of [1, 2]) await network.link(['node'], [`vm${n}`, `2001:db8:d::${n}/64`]);
  await onNode(
    'ip link add vms up type bridge mcast_snooping 0; ip link set to-vm1 master vms; ip link set to-vm2 master vms',
  );
  await expect.poll(() => knock('vm1', '[2001:db8:d::2]:9')).toBe('refused');
  await onNode(
    'ip link delete to-vm1; ip link delete to-vm2; cd /proc/sys/net/ipv6/conf; echo 2 >to-router/accept_ra; echo 1 >all/forwarding',
  );
  await expect.poll(() => node.verify().then(() => knock('client', '[2001:db8:c::2]:9'))).toBe('refused');
  await onNode('cd /proc/sys/net/ipv6/conf; echo 0 >all/forwarding; echo 1 >to-router/accept_ra');
});

test('IPv6 returns after a reload of a firewall that drops forwarded packets, and with a new proxy', async () => {
  await onNode('nft flush ruleset; ip6tables -F; ip6tables -P FORWARD DROP');
  await node.verify();
  await untilStatus(client, '200');
  await node.removeProxy();
  await node.restart(address);
  await node.serve(entries);
  await untilStatus(client, '200');
});

test('a process of the host keeps its port, and a missing address is reported', async () => {
  await node.listen(address, 80);
  await node.publish();
  await expect.poll(() => node.verify()).toEqual([expect.stringContaining(`cannot use [${address}]:80`)]);
  await expect.poll(async () => (await echo(client, 'http://web.test')).name).toBe(address);
  await node.restart('2001:db8::8');
  await node.publish();
  await expect.poll(() => node.verify()).toEqual([expect.stringContaining('2001:db8::8, but no interface')]);
});

test('an agent without the address removes everything, and serves IPv4 on a host with IPv6 disabled', async () => {
  await node.restart(undefined);
  await expect.poll(() => onNode('nft list tables ip6; ip6tables -S; ip -6 address')).not.toMatch(/berth|fdbe:/);
  expect(await settings()).toBe(settingsBefore);
  await node.removeProxy();
  await onNode('echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6');
  await expect(node.restart(address)).rejects.toThrow(`--node-ip has the address ${address}, but IPv6 is disabled`);
  await node.restart(undefined);
  await node.serve(entries);
  await untilStatus(gateway, '200');
});
