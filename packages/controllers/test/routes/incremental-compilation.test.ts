import { gatewayResources, type Kind, pemText } from '@berth/api';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { AnyObject } from '../../src/controller.ts';
import { compileRoutes } from '../../src/routes/route-compiler.ts';
import type { RouteView } from '../../src/routes/route-inputs.ts';
import { reviewedResources, reviewRouteObject } from '../../src/routes/route-review.ts';
import { RouteCluster } from './route-cluster.ts';

const group = 'gateway.networking.k8s.io';
const acme = { 'kubernetes.io/tls-acme': 'true' };
const tooLarge = `/${'x{1000}'.repeat(40)}`;
const pem = pemText('CERTIFICATE', 'AA');
type Choose = <T>(...values: readonly T[]) => T;

const host = (one: Choose): string => one('x.test', 'y.test', '*.test');
const reference = (one: Choose) => ({ namespace: one('a', 'b'), name: 'web' });
function listeners(one: Choose): readonly object[] {
  const allowedRoutes = {
    namespaces: { from: one('All', 'Same', 'Selector'), selector: { matchLabels: { open: 'yes' } } },
  };
  return [
    { name: 'http', port: one(80, 81), protocol: 'HTTP', allowedRoutes },
    { name: 'https', port: 443, protocol: 'HTTPS', hostname: host(one), tls: { certificateRefs: [reference(one)] } },
  ];
}

const contents: Readonly<
  Record<string, (one: Choose) => { readonly metadata?: object; readonly [field: string]: unknown }>
> = {
  Namespace: (one) => ({ metadata: { labels: { open: one('yes', 'no') } } }),
  Service: (one) => ({ spec: { ports: [{ port: one(80, 80, 81) }] } }),
  Secret: (one) => ({ data: { 'tls.crt': btoa(pem), 'tls.key': btoa(pemText(one('PRIVATE KEY', 'OTHER'), 'AA')) } }),
  ConfigMap: (one) => ({ data: { 'ca.crt': one(pem, '') } }),
  Ingress(one) {
    const path = { path: one('/', '/api', tooLarge), backend: { service: { name: 'web', port: { number: 80 } } } };
    const annotations = {
      ...acme,
      'berth.dev/share-hosts': one('*', 'c'),
      'nginx.ingress.kubernetes.io/use-regex': one('true', 'false'),
    };
    const tls = [{ secretName: one('web', ''), hosts: one([], [host(one)]) }];
    return { metadata: { annotations }, spec: { rules: [{ host: host(one), http: { paths: [path] } }], tls } };
  },
  Gateway: (one) => ({
    metadata: { annotations: acme },
    spec: {
      gatewayClassName: one('berth', 'berth', 'other'),
      listeners: listeners(one),
      allowedListeners: { namespaces: { from: 'All' } },
    },
  }),
  ListenerSet: (one) => ({ spec: { parentRef: reference(one), listeners: listeners(one) } }),
  HTTPRoute(one) {
    const matches = [{ path: { type: 'RegularExpression', value: one('/a', '/b', tooLarge) } }];
    const parentRefs = [reference(one), { ...reference(one), kind: 'ListenerSet' }];
    return {
      spec: {
        parentRefs,
        hostnames: [host(one)],
        rules: [{ matches, backendRefs: [{ ...reference(one), port: 80 }] }],
      },
    };
  },
  ReferenceGrant: (one) => ({
    spec: {
      from: ['Gateway', 'HTTPRoute'].map((kind) => ({ group, kind, namespace: one('a', 'b') })),
      to: [{ group: '', kind: one('Service', 'Secret') }],
    },
  }),
  BackendTLSPolicy: (one) => ({
    spec: {
      targetRefs: [{ name: 'web' }],
      validation: { hostname: one('x.test', 'y.test'), caCertificateRefs: [{ name: 'web' }] },
    },
  }),
};

/** Creates, changes or deletes an object, or only proposes the change to admission. */
function change(cluster: RouteCluster, kind: string, namespace: string, one: Choose): void {
  const { resource } = cluster.kinds().find((each) => each.kind === kind) as Kind;
  const key = kind === 'Namespace' ? namespace : `${namespace}/web`;
  const content = contents[kind]?.(one) ?? {};
  const stored = cluster.get(resource, key);
  const changed = { ...stored, ...content, metadata: { ...stored?.metadata, ...content.metadata } } as AnyObject;
  const action = one('edit', 'edit', 'delete', 'propose');
  if (stored === undefined) cluster.add(kind, key, content);
  else if (action === 'delete') cluster.delete(resource, key);
  else if (action === 'propose' && reviewedResources.includes(resource)) reviewRouteObject(cluster, resource, changed);
  else cluster.edit(resource, key, () => changed);
}

/** The text of everything that the compiler returns. */
function compiledText(view: RouteView): string {
  return JSON.stringify(compileRoutes(view), (key, value) => {
    if (key === 'gateway' && value?.key !== undefined) return value.key;
    if (value?.metadata?.resourceVersion !== undefined) return value.metadata.resourceVersion;
    return value instanceof Map || value instanceof Set ? [...value] : value;
  });
}

test('after any changes, the cached compilation equals a full one', () => {
  fc.assert(
    fc.property(fc.noBias(fc.infiniteStream(fc.nat())), (numbers) => {
      const one: Choose = (...values) => values[numbers.next().value % values.length] as never;
      const cluster = new RouteCluster();
      cluster.add('ConfigMap', 'kube-system/berth-acme', {
        data: { directory: 'https://ca.test', acceptTerms: 'true' },
      });
      // New indexes have no cached results.
      const uncached = { of: (resource: string) => ({ ...cluster.of(resource) }) } as unknown as RouteView;
      for (let step = 0; step < 80; step += 1) {
        change(cluster, one(...Object.keys(contents), 'Ingress'), one('a', 'b'), one);
        if (one(true, false)) cluster.settle();
        expect(compiledText(cluster)).toBe(compiledText(uncached));
      }
    }),
    { numRuns: 10 },
  );
});

test('a change recompiles only what has read the object, for all views of the cluster', () => {
  const cluster = new RouteCluster();
  const first: Choose = (value) => value;
  for (const kind of ['Service', 'Gateway', 'Ingress', 'HTTPRoute']) change(cluster, kind, 'a', first);
  const defaultBackend = { service: { name: 'web', port: { number: 80 } } };
  cluster.add('Ingress', 'b/web', { spec: { defaultBackend } });
  const before = compileRoutes(cluster);
  cluster.addCertificate('a/unused');
  expect(compileRoutes({ of: cluster.of.bind(cluster) })).toBe(before);
  cluster.addServices('b/web');
  cluster.edit(gatewayResources.gateways, 'a/web', ({ metadata }) => ({
    metadata: { ...metadata, labels: { a: 'b' } },
  }));
  const rebuilt = Object.entries(compileRoutes(cluster).table).flatMap(([key, entry]) =>
    entry.kind === 'route' && entry !== before.table[key] ? entry.source.namespace : [],
  );
  expect(rebuilt).toEqual(['b']);
});
