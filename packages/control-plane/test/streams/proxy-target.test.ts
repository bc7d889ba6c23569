import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { type ProxyQuestion, proxyTarget } from '../../src/streams/proxy/proxy-target.ts';

function portOf(name: string, ports: readonly (readonly number[])[]): number {
  const containers = ports.map((numbers) => ({ ports: numbers.map((containerPort) => ({ containerPort })) }));
  const pod = { metadata: { name: 'box', uid: 'u' }, spec: { nodeName: 'n', containers } } as unknown as Pod;
  const server = { cache: { of: () => ({ get: () => pod }) } } as unknown as ProxyQuestion['server'];
  const path = { plural: 'pods', namespace: 'default', name } as ProxyQuestion['path'];
  return proxyTarget({ path, server }).port;
}

test.each([
  { name: 'box', ports: [[], [8080, 9090]], wanted: 8080 },
  { name: 'https:box:', ports: [[8443]], wanted: 8443 },
  { name: 'box:81', ports: [[8080]], wanted: 81 },
  { name: 'box', ports: [[]], wanted: 80 },
  { name: 'https:box:', ports: [[]], wanted: 443 },
])('$name with the ports $ports means port $wanted', ({ name, ports, wanted }) => {
  expect(portOf(name, ports)).toBe(wanted);
});

test.each([
  ['web:metrics', 9999],
  ['web:9090', 9999],
  ['web:80', 8080],
])('of a service with two ports %s means port %i of its endpoint', (name, wanted) => {
  const service = {
    spec: {
      ports: [
        { name: 'http', port: 80 },
        { name: 'metrics', port: 9090 },
      ],
    },
  };
  const slice = {
    ports: [
      { name: 'http', port: 8080 },
      { name: 'metrics', port: 9999 },
    ],
    endpoints: [{ addresses: ['192.0.2.7'] }],
  };
  const cache = { of: () => ({ get: () => service, labelled: () => [slice] }) };
  const server = { cache, world: { random: { integer: () => 0 } } } as unknown as ProxyQuestion['server'];
  const path = { plural: 'services', namespace: 'default', name } as ProxyQuestion['path'];
  expect(proxyTarget({ path, server }).port).toBe(wanted);
});
