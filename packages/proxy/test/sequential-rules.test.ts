import type { ProxyHost, ProxyRoute, ProxyRule } from '@berth/api';
import { expect, test } from 'vitest';
import { excessRoutes, unconditional } from '../src/sequential-rules.ts';

const path = { type: 'prefix', value: '/a' } as const;
const plain = (route: string): ProxyRule => ({ route, path });
const conditional = (route: string, length: number) => Array.from({ length }, () => ({ route, path, method: 'GET' }));
const host = (...rules: ProxyRule[]): ProxyHost => ({ kind: 'host', frontend: 'http', host: 'a.test', rules });
const forward = (length: number): ProxyRoute => ({
  kind: 'route',
  source: { kind: 'Ingress', namespace: 'a', name: 'web' },
  action: { type: 'forward', targets: Array.from({ length }, () => ({ weight: 1 })) },
});
const routes = new Map(Object.entries({ 'a-one': forward(1), 'a-two': forward(2) }));
const excessOf = (...hosts: Parameters<typeof excessRoutes>[0]) => [...excessRoutes(hosts, (key) => key[0], routes)];

const filled = Array.from({ length: 4 }, () => host(...conditional('a-small', 1000)));

test('each namespace has its own limit on a host', () => {
  expect(excessOf(host(...conditional('a', 1201), plain('a-one'), ...conditional('b', 1200)))).toEqual(['a']);
});

test('the largest host exceeds the limit of a port', () => {
  const large = host(...conditional('a-large', 1000), plain('a-one'), ...conditional('b', 1));
  expect(excessOf(large, ...filled)).toEqual([]);
  expect(excessOf(large, ...filled, host(...conditional('a-new', 1)))).toEqual(['a-large']);
});

test('weighted backends count once for a port, also for TLS streams', () => {
  const stream = { kind: 'tlsHost', frontend: 'http', host: 'b.test', route: 'a-two' } as const;
  expect(excessOf(...filled, host(...conditional('a', 998), plain('a-two')), stream)).toEqual([]);
  for (const weighted of [stream, host(plain('a-two'))])
    expect(excessOf(...filled, host(...conditional('a', 999)), weighted)).toEqual(['a-small']);
});

test('a rule over the limit still covers its requests', () => {
  expect(conditional('a', 1).map(unconditional)).toEqual([plain('a')]);
  expect(unconditional({ route: 'a', path: { type: 'regex', value: '.*b' } }).path).toEqual({ ...path, value: '/' });
});
