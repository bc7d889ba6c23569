import type { Deployment } from '@berth/api';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';

test("a service's own Service has the names that Docker gives its containers and networks", () => {
  const { errors, find } = convert(`
services:
  my_db: {image: a, networks: [default, back, shared, outer], hostname: dbhost}
  9lives: {image: a, container_name: Shop_Cat, network_mode: bridge}
  member: {image: a, network_mode: "service:my_db"}
  local: {image: a, network_mode: host}
networks: {back: {}, shared: {name: Proxy}, outer: {external: true}}
`);
  expect(errors).toEqual([]);
  expect(
    ['my-db', 's-9lives', 'dbhost', 'member', 'local'].map((name) => find('Service', name).metadata.annotations),
  ).toEqual([
    {
      'docker.berth.dev/container-name': 'shop-my_db-{n}',
      'docker.berth.dev/networks': 'shop_default,shop_back,proxy,outer',
    },
    { 'berth.dev/dns-aliases': '9lives', 'docker.berth.dev/container-name': 'shop_cat' },
    undefined,
    undefined,
    undefined,
  ]);
});

test('the names for host-gateway reach the node, and an IPv6 name server causes a warning', () => {
  const { find, warnings } = convert(`
services:
  web:
    image: a
    extra_hosts: ["host.docker.internal:host-gateway", "DB.test:host-gateway", "fixed.test:192.0.2.1"]
    dns: [192.0.2.53, "fd00::53"]
`);
  const { annotations } = find<Deployment>('Deployment', 'web').spec.template.metadata ?? {};
  expect(annotations?.['docker.berth.dev/host-gateway']).toBe('host.docker.internal,db.test');
  expect(warnings).toEqual([expect.stringMatching(/^compose.yaml:6.*fd00::53 is unreachable/)]);
});

const withAddress = (address: string) =>
  convert(`
services:
  unbound: {image: a, networks: {default: {ipv4_address: 172.20.0.53}}}
  pihole: {image: a, networks: {default: {ipv4_address: "${address}"}}}
`);

test('a static address is kept, with a warning', () => {
  const { differences, errors, find } = withAddress('172.20.0.2');
  expect(errors).toEqual([]);
  expect(find('Service', 'pihole').metadata.annotations?.['docker.berth.dev/static-addresses']).toBe('172.20.0.2');
  expect(differences).toContainEqual(expect.stringMatching(/ipv4_address \(also line 4\) \[pod-addresses\]$/));
});

test.each([
  ['172.20.0.53', 'already the address of unbound'],
  ['127.0.0.11', 'expected a unicast address'],
  ['224.0.0.1', 'expected a unicast address'],
  ['172.20.0.2/24', 'expected an IPv4 address'],
])('the static address %s is refused', (address, reason) => {
  expect(withAddress(address).errors).toEqual([expect.stringMatching(`^compose.yaml:4.*${reason}`)]);
});

test('a service with a network that DNS cannot name lists none, so that its neighbors still find it', () => {
  const long = 'n'.repeat(70);
  const { find } = convert(`{services: {web: {image: a, networks: [default, ${long}]}}, networks: {${long}: {}}}`);
  expect(find('Service', 'web').metadata.annotations).not.toHaveProperty(['docker.berth.dev/networks']);
});
