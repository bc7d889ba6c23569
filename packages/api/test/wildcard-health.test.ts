import { expect, test } from 'vitest';
import { ingressStatusAnnotation } from '../src/entry/ingress.ts';
import { networkProblems } from '../src/health/network-health.ts';

function object(kind: string, namespace: string, day: number, spec: object, own: object = {}) {
  const annotations = { [ingressStatusAnnotation]: 'Served', ...own };
  return {
    kind,
    metadata: { name: 'web', namespace, annotations, creationTimestamp: `2026-01-0${day}T00:00:00Z` },
    spec,
  };
}

const host = 'shop.apps.test';
const wildcard = (annotations = {}) => object('Ingress', 'a', 2, { rules: [{ host: '*.apps.test' }] }, annotations);
const listener = (namespace: string, day: number) =>
  object('Gateway', namespace, day, { listeners: [{ hostname: host }] });
const tls = (routed: string, annotations = {}) =>
  object('Ingress', 'b', 1, { rules: [{ host: routed }], tls: [{ hosts: [host] }] }, annotations);
const refused = { [ingressStatusAnnotation]: `Served\nhost ${host} belongs to another namespace` };

test.each([
  ['an earlier listener', [wildcard(), listener('b', 1)], 'Gateway b/web'],
  ['a TLS entry', [wildcard(), tls('b.test')], 'Ingress b/web'],
  ['a TLS entry beside a default backend', [object('Ingress', 'a', 2, {}), tls('b.test')], 'Ingress b/web'],
  ['a later listener', [wildcard(), listener('b', 3)], undefined],
  ['its own listener', [wildcard(), listener('a', 1)], undefined],
  ['the listener of a guest', [wildcard({ 'berth.dev/share-hosts': 'c, b' }), listener('b', 1)], undefined],
  ['a host with a rule', [wildcard(), tls(host)], undefined],
  ['a refused TLS entry', [wildcard(), tls('b.test', refused)], undefined],
])('the status names a wildcard Ingress only if it loses a host: %s', (_title, objects, owner) => {
  const problems = networkProblems(({ kind }) => objects.filter((each) => each.kind === kind) as never);
  expect(problems.map(({ message }) => message)).toEqual(
    owner ? [expect.stringContaining(`${host} while ${owner}`)] : [],
  );
});
