import type { NetworkPolicy, Service } from '@berth/api';
import { type ConnectionEnd, policyDirections, policyVerdict, proxyPeer } from '@berth/api/network-policy';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import { type Stack, templateOf, type Workload } from '../src/index.ts';

const internet: ConnectionEnd = { kind: 'address', address: '192.0.2.1' };

function podEnd(namespace: string, name: string, labels: Readonly<Record<string, string>> = {}): ConnectionEnd {
  const pod = {
    uid: `${namespace}/${name}`,
    namespace,
    name,
    labels,
    nodeName: 'n1',
    address: '10.244.0.2',
    namedPorts: [],
  };
  return { kind: 'pod', address: pod.address, pod, namespaceLabels: { 'kubernetes.io/metadata.name': namespace } };
}

/** A pod of the service, as if the stack were deployed in that namespace. */
function podOf({ services }: Stack, name: string, namespace = 'shop'): ConnectionEnd {
  return podEnd(
    namespace,
    name,
    templateOf(services.find((service) => service.name === name)?.workload as Workload).metadata?.labels,
  );
}

function reaches(
  stack: Stack,
  from: string | ConnectionEnd,
  to: string | ConnectionEnd,
  port = 80,
  protocol = 'TCP',
): boolean {
  const policies = stack.shared.filter((object): object is NetworkPolicy => object.kind === 'NetworkPolicy');
  const endOf = (end: string | ConnectionEnd) => (typeof end === 'string' ? podOf(stack, end) : end);
  const connection = { source: endOf(from), destination: endOf(to), port, protocol };
  return policyDirections.every((direction) => policyVerdict(policies, connection, direction).kind !== 'denied');
}

const tiers = convert(`
services:
  edge: {image: a, networks: [front], ports: ["443:8443", "5000-5002:5000-5002/udp"]}
  vpn: {image: a, network_mode: "service:edge", ports: ["127.0.0.1:81:81"]}
  app: {image: a, networks: [front, back]}
  my_db: {image: a, networks: [back]}
  other: {image: a}
  tool: {image: a, networks: [back], profiles: [tools]}
  agent: {image: a, network_mode: host}
networks: {front: , back: {internal: true}}
`);

test('services reach each other only if they share a network', () => {
  expect([tiers.errors, tiers.warnings]).toEqual([[], []]);
  const names = ['edge', 'app', 'my_db', 'other'];
  const pairs = names.flatMap((from) =>
    names.filter((to) => to !== from && reaches(tiers.stack, from, to)).map((to) => `${from}>${to}`),
  );
  expect(pairs).toEqual(['edge>app', 'app>edge', 'app>my_db', 'my_db>app']);
});

test('a service of another profile keeps its access', () => {
  expect(
    reaches(tiers.stack, podEnd('shop', 'tool', { 'berth.dev/stack': 'shop', 'berth.dev/service': 'tool' }), 'my_db'),
  ).toBe(true);
});

test('published ports are open to every client, except those of a loopback address, and all ports to the ingress proxy', () => {
  const open = [80, 81, 443, 8443].filter((port) => reaches(tiers.stack, internet, 'edge', port));
  expect(open).toEqual([8443]);
  expect([4999, 5000, 5002, 5003].filter((port) => reaches(tiers.stack, internet, 'edge', port, 'UDP'))).toEqual([
    5000, 5002,
  ]);
  expect(reaches(tiers.stack, podEnd(proxyPeer.namespace, 'proxy', proxyPeer.labels), 'app')).toBe(true);
  expect(reaches(tiers.stack, podEnd('other', 'proxy', proxyPeer.labels), 'app')).toBe(false);
});

test('a service with only internal networks reaches nothing outside them', () => {
  expect(reaches(tiers.stack, 'my_db', internet)).toBe(false);
  expect(reaches(tiers.stack, 'app', internet)).toBe(true);
});

test('the default network excludes other stacks, even if they name it', () => {
  const { stack } = convert('services: {web: {image: a}, db: {image: a}}');
  const guest = convert(
    'services: {web: {image: a, networks: [n]}}\nnetworks: {n: {external: true, name: shop_default}}',
  );
  expect(reaches(stack, 'web', 'db')).toBe(true);
  expect(reaches(stack, podOf(guest.stack, 'web', 'guest'), 'db')).toBe(false);
  expect(guest.warnings).toEqual([
    expect.stringContaining('the stack shop admits other stacks only if it sets networks.default.attachable'),
  ]);
});

test.each([
  ['{name: web_proxy}', '{external: true, name: web_proxy}'],
  ['{external: {name: web_proxy}}', '{name: web_proxy}'],
  ['{external: true}', '{external: true}'],
  ['{attachable: true}', '{external: true, name: shop_shared}'],
])('a network with %s admits a stack that has it with %s', (own, theirs) => {
  const file = (network: string) =>
    `services: {a: {image: a, networks: [shared]}, b: {image: a}}\nnetworks: {shared: ${network}}`;
  const [{ stack }, guest] = [convert(file(own)), convert(file(theirs))];
  expect(reaches(stack, podOf(guest.stack, 'a', 'guest'), 'a')).toBe(true);
  expect(reaches(stack, podOf(guest.stack, 'a', 'guest'), 'b')).toBe(false);
  expect(reaches(stack, podOf(guest.stack, 'b', 'guest'), 'a')).toBe(false);
});

test('a network with an empty name is private, like one without a name', () => {
  const stack = (network: string) =>
    convert(`{services: {web: {image: a, networks: [n]}}, networks: {n: ${network}}}`).stack;
  expect(stack('{name: ""}').shared).toEqual(stack('{}').shared);
});

/** The Services and host ports through which other machines reach the stack. */
function openings({ services, shared }: Stack): readonly unknown[] {
  const ports = services.flatMap(({ workload }) =>
    templateOf(workload).spec?.containers.flatMap((each) => each.ports ?? []),
  );
  return [
    ...(shared as readonly Service[]).flatMap(({ kind, spec }) =>
      kind === 'Service' && spec.type ? `${spec.type} ${spec.ports?.[0]?.port}` : [],
    ),
    ...ports.flatMap((port) => (port?.hostPort ? `${port.hostIP ?? ''}:${port.hostPort}` : [])),
  ];
}

test.each([
  ['db: {image: a, networks: [back], ports: ["5432:5432", "127.0.0.1:81:81", "82"]}', [], /only internal networks/],
  [
    'db: {image: a, networks: [back]}, log: {image: a, network_mode: "service:db", ports: ["81:81"]}',
    [],
    /only internal/,
  ],
  ['db: {image: a, networks: [back, default], ports: ["5432:5432"]}', ['LoadBalancer 5432'], undefined],
  ['db: {image: a, network_mode: host, ports: ["8080:80", "81", "82:82"]}', [':82'], /network_mode: host/],
  ['db: {image: a, ports: ["127.0.0.1:80:80", "[::]:80:80"]}', ['127.0.0.1:80'], undefined],
  ['db: {image: a, expose: [80]}, debug: {image: a, profiles: [debug], ports: ["81:81"]}', [], undefined],
])('%s opens only what Compose opens', (services, expected, warning) => {
  const { errors, stack, warnings } = convert(`{services: {${services}}, networks: {back: {internal: true}}}`);
  expect([errors, openings(stack)]).toEqual([[], expected]);
  expect(warnings).toEqual(warning ? [expect.stringMatching(warning)] : []);
});

test('a closed port admits no client, but stays the port of the host name', () => {
  const { stack } = convert(`services: {web: {image: a, networks: [back], ports: ["81:3000"], x-berth-host: a.test}}
networks: {back: {internal: true}}`);
  expect(reaches(stack, internet, 'web', 3000)).toBe(false);
  expect(stack.shared.find(({ metadata }) => metadata.name === 'web-ingress')).toMatchObject({
    spec: { ports: [{ port: 3000 }] },
  });
});

test('a port of all IPv6 addresses is not opened for IPv4 instead', () => {
  expect(convert('services: {web: {image: a, ports: ["[::]:80:80"]}}').errors).toEqual([
    expect.stringContaining('IPv6 addresses such as ::; publish the port at an IPv4 address'),
  ]);
});

test('network_mode: none gives the pod no network and no port, also for a service that shares it', () => {
  const file = `services:
  tool: {image: a, network_mode: none, expose: [80]}
  helper: {image: a, network_mode: "service:tool", ports: ["81:81"]}`;
  const { errors, stack, warnings } = convert(file);
  const { metadata, spec } = templateOf(stack.services[0]?.workload as Workload);
  expect([errors, openings(stack), spec?.containers.flatMap(({ ports = [] }) => ports)]).toEqual([[], [], []]);
  expect(metadata?.annotations).toMatchObject({ 'docker.berth.dev/network': 'none' });
  expect(warnings).toEqual([expect.stringContaining('with network_mode: none, a service has no network')]);
  expect(convert(file, { cluster: { lacksNoNetwork: true } }).errors).toEqual([
    expect.stringContaining('0.7.0 on every node'),
  ]);
  expect(convert('services: {web: {image: a, network_mode: none, x-berth-host: a.test}}').errors).toEqual([
    expect.stringContaining('the proxy cannot reach a service with network_mode: none'),
  ]);
});
