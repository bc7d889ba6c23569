import { expect, test } from 'vitest';
import { type ProxyEntries, routeFaults, rulesOfEntry, withClosedNamespaces } from '../src/index.ts';

const route = (namespace: string) =>
  ({
    kind: 'route',
    source: { kind: 'Ingress', namespace, name: 'web' },
    action: { type: 'respond', status: 204 },
  }) as const;
const rule = (key: string) => ({ route: key, path: { type: 'regex', value: '/admin/[0-9]+' }, method: 'GET' }) as const;
const host = (...keys: readonly string[]) =>
  ({ kind: 'host', frontend: 'http', host: 'web.test', rules: keys.map(rule) }) as const;
const certificate = { kind: 'certificate', chainPem: '', keyPem: '' } as const;

test('a closed namespace keeps only rules that cover its paths, and the others keep everything', () => {
  const kept = { b: route('b'), 'certificate b/tls': certificate, own: host('b', 'missing') };
  const all: ProxyEntries = { ...kept, a: route('a'), 'certificate a/tls': certificate, shared: host('a', 'b') };
  const { entries, faults } = withClosedNamespaces(all, new Map([['a', 'slow']]));
  const covering = { route: 'a', path: { type: 'regex', value: '/admin.*', ignoreCase: true } };
  expect(entries).toEqual({ ...kept, shared: { ...host(), rules: [covering, rule('b')] } });
  expect(entries['own']).toBe(kept.own);
  expect(Object.fromEntries(faults)).toEqual({ a: 'slow', 'certificate a/tls': 'slow' });
  expect(withClosedNamespaces(all, new Map()).entries).toBe(all);
});

test('entries of an unknown shape have no rules', () => {
  for (const entry of [{ kind: 'host' }, { ...host('a'), kind: 'newer' }])
    expect(rulesOfEntry(entry as never)).toEqual([]);
});

test('an unchanged entry is not checked again', () => {
  const { proxy, revoke } = Proxy.revocable(route('a'), {});
  routeFaults({ proxy });
  revoke();
  expect(routeFaults({ proxy }).size).toBe(0);
});
