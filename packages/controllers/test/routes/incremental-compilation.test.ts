import { buildVersionAnnotation, type Kind, PersistentMap } from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import { FakeWorld, randomCases } from '@berth/testing';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { certificatePem, tlsData } from '../../../../test/support/controllers/test-certificate.ts';
import { proxyProvider } from '../../../control-plane/src/ingress/proxy-provider.ts';
import { publicDnsProvider } from '../../../control-plane/src/public-dns/public-dns-provider.ts';
import { entryDifference, type SerializedEntries } from '../../../control-plane/src/sections/entry-difference.ts';
import { SectionFeed } from '../../../control-plane/src/sections/section-feed.ts';
import type { SectionContext } from '../../../control-plane/src/sections/section-provider.ts';
import { ObjectIndex } from '../../../registry/src/cache/object-index.ts';
import type { ObjectChange } from '../../../registry/src/index.ts';
import { readKeyPair } from '../../../world/src/index.ts';
import type { AnyObject } from '../../src/controller.ts';
import { objectKey } from '../../src/object-key.ts';
import { proxyServiceController } from '../../src/proxy/proxy-service-controller.ts';
import { connectRouteCompiler } from '../../src/routes/inputs/compiler-ports.ts';
import type { RouteView } from '../../src/routes/inputs/route-inputs.ts';
import { reviewedResources, reviewRouteObject } from '../../src/routes/status/route-review.ts';
import { compileRoutes, routeCompiler } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const group = 'gateway.networking.k8s.io';
const acme = { 'kubernetes.io/tls-acme': 'true' };
const tooLarge = `/${'x{1000}'.repeat(40)}`;
const pem = certificatePem('web');
type Choose = <T>(...values: readonly T[]) => T;

let domain = 'test';
const host = (one: Choose): string => `${one('x', 'y', '*')}.${domain}`;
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
  Service: (one) => ({ spec: { selector: { app: 'web' }, ports: [{ port: one(80, 80, 81) }] } }),
  Pod: (one) => ({ metadata: { labels: { app: 'web', role: one('db', 'login') } }, spec: { containers: [] } }),
  NetworkPolicy: () => ({ spec: { podSelector: { matchLabels: { role: 'db' } }, policyTypes: ['Ingress'] } }),
  Secret: (one) => ({ data: tlsData(pem, one(undefined, 'no key')) }),
  ConfigMap: (one) => ({ data: { 'ca.crt': one(pem, '') } }),
  Ingress(one) {
    const path = { path: one('/', '/api', tooLarge), backend: { service: { name: 'web', port: { number: 80 } } } };
    const annotations = {
      ...one<object>(acme, {}),
      ...one<object>({}, { 'nginx.ingress.kubernetes.io/auth-url': 'http://web.a.svc/' }),
      'traefik.ingress.kubernetes.io/router.entrypoints': one('', '', 'web', 'websecure', 'vpn'),
      'berth.dev/share-hosts': one('*', 'c'),
      'nginx.ingress.kubernetes.io/use-regex': one('true', 'false'),
    };
    const tls = one([{ secretName: one('web', 'web', ''), hosts: one([], [host(one)], [`*.${domain}`]) }], []);
    return {
      metadata: { annotations },
      spec: { rules: [{ host: one(host(one), host(one), host(one), undefined), http: { paths: [path] } }], tls },
    };
  },
  Entrance: (one) => ({
    spec: {
      ...one<object>({}, { ports: { http: 8080, https: 8443 } }, { sourceRanges: ['10.0.0.0/8'] }),
      ...one<object>(
        {},
        { defaultCertificate: reference(one) },
        { hsts: { maxAgeSeconds: 60 } },
        { trustedProxies: ['10.0.0.0/8'] },
      ),
      https: { acme: one(true, false), redirect: one(true, false) },
      entryPoints: one({ http: ['vpn'] }, {}),
    },
  }),
  EndpointSlice: (one) => ({
    metadata: { labels: { 'kubernetes.io/service-name': one('web', 'web', 'other') } },
    addressType: 'IPv4',
    ports: [{ port: 8080 }],
    endpoints: [{ addresses: [one('10.244.0.2', '10.244.0.3')] }],
  }),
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
function change(cluster: RouteCluster, kind: string, namespace: string, one: Choose, view: RouteView = cluster): void {
  const { resource } = cluster.kinds().find((each) => each.kind === kind) as Kind;
  const keys: Record<string, string> = {
    Namespace: namespace,
    Entrance: one('default', 'lan'),
    Ingress: `${namespace}/${one('web', 'api')}`,
  };
  const key = keys[kind] ?? `${namespace}/web`;
  const content = contents[kind]?.(one) ?? {};
  const stored = cluster.get(resource, key);
  const changed = { ...stored, ...content, metadata: { ...stored?.metadata, ...content.metadata } } as AnyObject;
  const action = one('edit', 'edit', 'delete', 'propose');
  if (stored === undefined) cluster.add(kind, key, content);
  else if (action === 'delete') cluster.delete(resource, key);
  else if (action === 'propose' && reviewedResources.includes(resource)) reviewRouteObject(view, resource, changed);
  else cluster.edit(resource, key, () => changed);
}

/** The text of everything that the compiler returns. */
function compiledText(view: RouteView): string {
  return JSON.stringify(compileRoutes(view), (key, value) => {
    if (key === 'table') return undefined;
    if (key === 'gateway' && value?.key !== undefined) return value.key;
    if (value?.metadata?.resourceVersion !== undefined) return value.metadata.resourceVersion;
    return value instanceof PersistentMap || value instanceof Map || value instanceof Set ? [...value] : value;
  });
}

/** A server's indexes of the cluster, which record their changes, and what a proxy node has received from it. */
class Server {
  readonly #indexes = new Map<string, ObjectIndex>();
  readonly #received = new Map<string, string>();
  readonly #feed: SectionFeed;
  #sent: SerializedEntries | undefined;
  readonly view: RouteView;
  reads = 0;

  constructor(cluster: RouteCluster, provider = proxyProvider(routeCompiler), isSliced = false) {
    const of = (kind: Kind | string) => {
      const resource = typeof kind === 'string' ? kind : kind.resource;
      const index = this.#indexes.get(resource) ?? new ObjectIndex(resource);
      if (!this.#indexes.has(resource))
        for (const object of cluster.list(resource)) index.put(objectKey(object), object);
      this.#indexes.set(resource, index);
      this.reads += 1;
      return index;
    };
    this.view = { of } as unknown as RouteView;
    // Each reading of this clock takes time, so that the compilations yield at many points.
    let cpuMs = 0;
    const runFor = (_timeoutMs: number, work: () => void): boolean => {
      work();
      return true;
    };
    connectRouteCompiler(this.view, {
      readKeyPair,
      thread: isSliced ? { cpuMs: () => cpuMs++, runFor, soon: () => undefined } : undefined,
    });
    const context = { cache: this.view, world: new FakeWorld() } as unknown as SectionContext;
    this.#feed = new SectionFeed(provider, context, () => undefined);
  }

  static following(cluster: RouteCluster, provider = proxyProvider(routeCompiler), isSliced = false): Server {
    const server = new Server(cluster, provider, isSliced);
    cluster.onChange((resource, before, after) => {
      const key = objectKey((after ?? before) as AnyObject);
      if (after === undefined) server.#indexes.get(resource)?.delete(key);
      else server.#indexes.get(resource)?.put(key, after);
      server.#feed.consider({ resource, key, before, after, revision: 1 } as ObjectChange);
    });
    return server;
  }

  updateNode(): Readonly<Record<string, string>> {
    const section = this.#feed.read('n1');
    const { changed, removedKeys } = entryDifference(this.#sent, section.entries);
    for (const key of removedKeys) this.#received.delete(key);
    for (const { json, key } of changed) this.#received.set(key, json);
    this.#sent = section.entries;
    return Object.fromEntries(this.#received);
  }
}

const endlessNumbers = fc.noBias(fc.iterator(fc.nat(), { minLength: Infinity }));

test('after any changes, the cached compilation and the entries of a node equal fresh ones', async () => {
  await fc.assert(
    fc.property(endlessNumbers, (numbers) => {
      const one: Choose = (...values) => values[(numbers.next().value ?? 0) % values.length] as never;
      const cluster = new RouteCluster();
      const [server, services] = [
        Server.following(cluster, undefined, one(true, false)),
        proxyServiceController(routeCompiler),
      ];
      cluster.add('Namespace', 'kube-system', {});
      cluster.add('Node', 'n1', { spec: {} });
      cluster.add('ConfigMap', 'kube-system/berth-acme', {
        data: { directory: 'https://ca.test', acceptTerms: 'true' },
      });
      for (let step = 0; step < 120; step += 1) {
        change(cluster, one(...Object.keys(contents), 'Ingress', 'Ingress', 'Secret'), one('a', 'b'), one, server.view);
        if (one(true, false)) cluster.settle();
        if (one(true, false)) cluster.apply(services.reconcile(cluster, '', cluster.now));
        if (one(true, false, false)) continue;
        const fresh = new Server(cluster);
        const expected = compiledText(fresh.view);
        if (step % 10 === 0) expect(compiledText(cluster)).toBe(expected);
        expect(compiledText(server.view)).toBe(expected);
        expect(server.updateNode()).toEqual(fresh.updateNode());
      }
    }),
    { numRuns: randomCases(20) },
  );
});

test('after any changes, the public zone of a name server equals a fresh one', async () => {
  domain = 'apps.test';
  onTestFinished(() => {
    domain = 'test';
  });
  await fc.assert(
    fc.property(endlessNumbers, (numbers) => {
      const one: Choose = (...values) => values[(numbers.next().value ?? 0) % values.length] as never;
      const cluster = new RouteCluster();
      const server = Server.following(cluster, publicDnsProvider);
      cluster.add('Node', 'n1', { metadata: { labels: { 'berth.dev/public-dns': 'true' } }, spec: {} });
      cluster.add('ConfigMap', 'kube-system/berth-acme', {
        data: { directory: 'https://ca.test', acceptTerms: 'true' },
      });
      for (let step = 0; step < 80; step += 1) {
        const data = { ingress: 'on', dnsZone: one(domain, domain, `x.${domain}`, '') };
        if (step % 10 === 0) cluster.edit('configmaps', 'kube-system/berth-network', () => ({ data }));
        change(cluster, one('Ingress', 'Ingress', 'Gateway', 'HTTPRoute', 'Entrance', 'Service'), one('a', 'b'), one);
        const fresh = new Server(cluster, publicDnsProvider);
        expect(compiledText(server.view)).toBe(compiledText(fresh.view));
        expect(server.updateNode()).toEqual(fresh.updateNode());
      }
    }),
    { numRuns: randomCases(10) },
  );
});

function addSites(cluster: RouteCluster, count: number): void {
  for (let at = 0; at < count; at += 1)
    cluster.create('ingresses.networking.k8s.io', {
      metadata: { namespace: `n${at}`, name: 'web' },
      spec: { rules: [{ host: `h${at}.test` }] },
    });
}

test('a changed Ingress causes as many reads among 200 namespaces as among 2', () => {
  const [few, many] = [2, 200].map((count) => {
    const cluster = new RouteCluster();
    addSites(cluster, count);
    const server = Server.following(cluster);
    const before = compileRoutes(server.view);
    server.reads = 0;
    cluster.edit('ingresses.networking.k8s.io', 'n1/web', ({ metadata }) => ({
      metadata: { ...metadata, labels: { a: 'b' } },
    }));
    return { changed: compileRoutes(server.view).namespaces.changedKeys(before.namespaces), reads: server.reads };
  });
  expect(many).toEqual({ changed: ['n1'], reads: few?.reads });
});

test('a new host changes the results of only its own namespace', () => {
  const cluster = new RouteCluster();
  addSites(cluster, 20);
  cluster.settle();
  const server = Server.following(cluster);
  const before = compileRoutes(server.view);
  cluster.replaceSpec('ingresses.networking.k8s.io', 'n1/web', { rules: [{ host: 'new.test' }] });
  const after = compileRoutes(server.view);
  expect(after.owners.byHost.changedKeys(before.owners.byHost).sort()).toEqual(['h1.test', 'new.test']);
  expect(after.namespaces.changedKeys(before.namespaces)).toEqual(['n1']);
});

test("proxies get the cluster's addresses also when all nodes have the packet rules", () => {
  const cluster = new RouteCluster();
  const server = Server.following(cluster);
  cluster.add('Node', 'n1', { metadata: { annotations: { [buildVersionAnnotation]: '0.3.0' } }, spec: {} });
  cluster.add('Node', 'n2', { spec: {} });
  addSites(cluster, 1);
  for (const version of ['0.2.0', '0.3.0', '0.2.0']) {
    cluster.edit('nodes', 'n2', ({ metadata }) => ({
      metadata: { ...metadata, annotations: { [buildVersionAnnotation]: version } },
    }));
    expect('+cluster' in server.updateNode()).toBe(true);
  }
});

test("a node learns at once that a policy has begun to protect an authentication server's pod", () => {
  const cluster = new RouteCluster();
  const server = Server.following(cluster);
  const first: Choose = (value) => value;
  cluster.add('Node', 'n1', { spec: {} });
  for (const kind of ['Service', 'NetworkPolicy']) change(cluster, kind, 'a', first);
  cluster.add('Pod', 'a/login', { metadata: { labels: { app: 'web' } }, spec: { containers: [] } });
  cluster.addServices('b/web');
  cluster.add('Ingress', 'b/web', {
    metadata: { annotations: { 'nginx.ingress.kubernetes.io/auth-url': 'http://web.a.svc/' } },
    spec: { defaultBackend: { service: { name: 'web', port: { number: 80 } } } },
  });
  expect(server.updateNode()).toHaveProperty(['+endpoints/a/web:80']);
  cluster.create('pods', {
    metadata: { namespace: 'a', name: 'db', labels: { app: 'web', role: 'db' } },
    spec: { containers: [] },
  });
  expect(server.updateNode()).not.toHaveProperty(['+endpoints/a/web:80']);
});

test('a change is found even if the index no longer has its record', () => {
  const cluster = new RouteCluster();
  const server = Server.following(cluster);
  change(cluster, 'Ingress', 'a', (value) => value);
  compileRoutes(server.view);
  cluster.create('secrets', { metadata: { namespace: 'a', name: 'web' }, data: tlsData(pem) });
  for (let at = 0; at < 1_100; at += 1) cluster.create('secrets', { metadata: { namespace: 'b', name: `s${at}` } });
  expect(compileRoutes(server.view).entries.has('certificate a/web')).toBe(true);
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

test.each([
  ['a', {}],
  ['b', { 'berth.dev/share-hosts': 'b' }],
])('a new wildcard certificate reaches the unchanged Ingresses of namespace %s', (namespace, annotations) => {
  const cluster = new RouteCluster();
  const tls = [{ hosts: ['*.test'], secretName: 'web' }];
  cluster.add('Ingress', 'a/web', { metadata: { annotations }, spec: { rules: [{ host: 'x.test' }], tls } });
  cluster.add('Ingress', `${namespace}/api`, { spec: { rules: [{ host: 'y.test' }] } });
  cluster.create('secrets', { metadata: { namespace: 'a', name: 'web' }, data: tlsData(pem) });
  expect(compiledText(cluster)).toBe(compiledText(new Server(cluster).view));
});

test('a node gets the pods of a headless authentication server at the port of the URL', () => {
  const cluster = new RouteCluster();
  const server = Server.following(cluster);
  cluster.add('Node', 'n1', { spec: {} });
  cluster.addServices('a/web', 'a/login');
  cluster.replaceSpec('services', 'a/login', { clusterIP: 'None', selector: { app: 'login' } });
  cluster.add('Ingress', 'a/web', {
    metadata: { annotations: { 'nginx.ingress.kubernetes.io/auth-url': 'http://login:9091/' } },
    spec: { defaultBackend: { service: { name: 'web', port: { number: 80 } } } },
  });
  expect(JSON.parse(server.updateNode()['+endpoints/a/login:9091'] ?? '{}').endpoints).toMatchObject([{ port: 9091 }]);
  const { annotations } = cluster.at('ingresses.networking.k8s.io', 'a/web').metadata;
  expect(annotations?.['berth.dev/ingress-status']).toBe('Served');
});
