import { type Ingress, type Kind, resources, type Stored } from '@berth/api';
import { type Entrance, type Gateway, gatewayResources } from '@berth/api/ingress';
import { describe, expect, test } from 'vitest';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import type { AnyObject } from '../../src/controller.ts';
import { loadBalancerController } from '../../src/load-balancer/load-balancer-controller.ts';
import { proxyAddresses } from '../../src/proxy/proxy-addresses.ts';
import { proxyEndpointsController } from '../../src/proxy/proxy-endpoints-controller.ts';
import { proxyServiceController } from '../../src/proxy/proxy-service-controller.ts';
import { proxyServices } from '../../src/proxy/proxy-services.ts';
import { ingressClassController } from '../../src/routes/ingress/default-classes.ts';
import { entranceStatusController } from '../../src/routes/status/entrance-status.ts';
import { reviewRouteObject } from '../../src/routes/status/route-review.ts';
import { routeStatusController } from '../../src/routes/status/route-status-controller.ts';
import { certificateRequests, routeCompiler, routeTable } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const controller = 'berth.dev/ingress';
const traefik = 'traefik.ingress.kubernetes.io/router.';
const nodeIp = '192.0.2.1';
const lan = { gateway: 'entrance:lan' };
const parametersRef = { group: 'berth.dev', kind: 'Entrance', name: 'lan' };

/** One node with a ready proxy, the pool `lan`, and the classes `internal`, which name the Entrance `lan`. */
class Site extends RouteCluster {
  readonly #all = new Loops(this, [
    ingressClassController,
    proxyServiceController(routeCompiler),
    proxyEndpointsController,
    loadBalancerController,
    routeStatusController(proxyAddresses),
    entranceStatusController(proxyAddresses),
  ]);

  constructor(entrances: Readonly<Record<string, object>> = {}) {
    super();
    const status = {
      state: 'ready',
      ports: Array.from({ length: 20 }, (_, at) => 10_000 + at),
      challenges: [],
      faults: {},
    };
    this.add('Namespace', 'kube-system', {});
    this.add('Node', 'n1', {
      metadata: {
        annotations: {
          'berth.dev/ingress-proxy': JSON.stringify(status),
          'berth.dev/network-facts': '{"isBehindNat":false,"sharesNetwork":false,"subnets":["10.0.0.0/24"]}',
        },
      },
      spec: { podCIDR: '10.244.0.0/24' },
    });
    this.editStatus('nodes', 'n1', {
      addresses: [{ type: 'InternalIP', address: nodeIp }],
      conditions: [{ type: 'Ready', status: 'True' }],
    });
    this.add('ConfigMap', 'kube-system/berth-address-pools', {
      data: { lan: 'addresses: [10.0.0.10-10.0.0.19, 10.1.0.1]' },
    });
    this.add('IngressClass', 'internal', {
      spec: { controller, parameters: { apiGroup: 'berth.dev', kind: 'Entrance', name: 'lan' } },
    });
    this.add('GatewayClass', 'internal', { spec: { controllerName: controller, parametersRef } });
    this.addServices('a/one', 'a/two', 'b/one');
    for (const [name, spec] of Object.entries(entrances)) this.add('Entrance', name, { spec });
  }

  override settle(): void {
    if (#all in this) this.#all.settle();
  }

  /** The backend has the name of the Ingress. */
  addIngress(key: string, url: string, spec: object = {}, annotations: object = {}): void {
    const { hostname: host, pathname: path } = new URL(`http://${url}`);
    const backend = { service: { name: key.split('/')[1], port: { number: 80 } } };
    this.add('Ingress', key, {
      metadata: { annotations },
      spec: { rules: [{ host, http: { paths: [{ path, pathType: 'Prefix', backend }] } }], ...spec },
    });
  }

  addGateway(key: string, spec: object = {}): void {
    this.add('Gateway', key, {
      spec: { gatewayClassName: 'berth', listeners: [{ name: 'web', port: 80, protocol: 'HTTP' }], ...spec },
    });
  }

  stateOf(key: string): string | undefined {
    return this.get(resources.ingresses.resource, key)?.metadata.annotations?.['berth.dev/ingress-status'];
  }

  addressOf(key: string): string | undefined {
    return this.get<Stored<Ingress>>(resources.ingresses.resource, key)?.status?.loadBalancer?.ingress?.[0]?.ip;
  }

  entranceStatus(name: string): Entrance['status'] {
    return this.get<Stored<Entrance>>(resources.entrances.resource, name)?.status;
  }

  gatewayStatus(key: string): string {
    return JSON.stringify(this.get<Stored<Gateway>>(gatewayResources.gateways, key)?.status);
  }

  review(kind: string, key: string, spec: object): string {
    const [name, namespace] = key.split('/').reverse();
    const { resource } = this.kinds().find((each) => each.kind === kind) as Kind;
    const object = { kind, metadata: { name, namespace, creationTimestamp: '2100-01-01T00:00:00Z' }, spec };
    return JSON.stringify(reviewRouteObject(this, resource, object as unknown as AnyObject));
  }
}

const internal = { ingressClassName: 'internal' };

describe('Ingresses', () => {
  test('an internal class has its own address, and its hosts are not public', () => {
    const site = new Site({ lan: { address: '10.0.0.15' } });
    expect(site.entranceStatus('lan')).toMatchObject({ conditions: [{ reason: 'Unused' }] });
    site.addIngress('a/one', 'shop.test');
    site.addIngress('a/two', 'wiki.test', internal);
    expect([site.addressOf('a/one'), site.addressOf('a/two')]).toEqual([nodeIp, '10.0.0.15']);
    expect([
      site.request('http://wiki.test/'),
      site.request('http://wiki.test/', lan),
      site.request('http://shop.test/', lan),
    ]).toEqual([404, 'a/two', 404]);
    expect(site.entranceStatus('lan')).toMatchObject({
      addresses: ['10.0.0.15'],
      classes: ['internal'],
      conditions: [{ status: 'True' }],
    });
  });

  test.each([
    [{}, 'which does not exist'],
    [{ lan: { namespaces: ['b'] } }, 'may not use the Entrance lan'],
    [{ lan: { middlewares: [{ namespace: 'kube-system', name: 'login' }] } }, 'Entrance lan: '],
  ])('with the Entrances %j, an internal path is closed', (entrances, message) => {
    const site = new Site(entrances);
    site.add('RouteMiddleware', 'a/login', { spec: { compress: {} } });
    site.addIngress('a/one', 'shop.test');
    site.addIngress('a/two', 'shop.test/admin', internal);
    expect([site.request('http://shop.test/'), site.request('http://shop.test/admin')]).toEqual(['a/one', 503]);
    expect(site.stateOf('a/two')).toMatch(new RegExp(`^NotServed\n.*${message}`));
  });

  test.each([{ address: '10.9.9.9' }, { addressPool: 'nal' }])(
    '%j, which no pool has, opens no port of the nodes',
    (spec) => {
      const site = new Site({ lan: spec });
      site.addIngress('a/two', 'wiki.test', internal);
      site.addGateway('a/edge', { gatewayClassName: 'internal' });
      expect(proxyServices(site).size).toBe(0);
      for (const text of [
        site.stateOf('a/two'),
        site.gatewayStatus('a/edge'),
        site.entranceStatus('lan')?.conditions?.[0]?.message,
        site.review('Entrance', 'new', spec),
      ])
        expect(text).toContain('no pool in the ConfigMap');
    },
  );

  test('an Ingress is not called served at an address that no node can hold', () => {
    const site = new Site({ lan: { address: '10.1.0.1' } });
    site.addIngress('a/two', 'wiki.test', internal);
    expect(site.stateOf('a/two')).toMatch(/^(?!Served).*\nno node can hold 10.1.0.1/);
    expect(site.entranceStatus('lan')).toMatchObject({ conditions: [{ reason: 'Degraded' }] });
  });

  test('an address that an administrator has set on the Service stays', () => {
    const site = new Site({ default: {} });
    site.addIngress('a/one', 'shop.test');
    site.edit('services', 'kube-system/berth-ingress', ({ spec }) => ({
      spec: { ...spec, loadBalancerIP: '10.0.0.12' },
    }));
    site.settle();
    expect(site.addressOf('a/one')).toBe('10.0.0.12');
  });

  test('a class with an internal name and no Entrance causes a warning, and a misspelled reference an error', () => {
    const site = new Site();
    const warning = 'has no Entrance that restricts it';
    expect(site.review('IngressClass', 'private', { controller })).toContain(warning);
    expect(site.review('GatewayClass', 'private', { controllerName: controller })).toContain(warning);
    expect(site.review('Gateway', 'a/internal', { gatewayClassName: 'berth', listeners: [] })).toContain(warning);
    site.add('IngressClass', 'nginx-internal', { spec: { controller } });
    site.add('IngressClass', 'office', { spec: { controller, parameters: { kind: 'Entrance', name: 'default' } } });
    site.addIngress('a/one', 'shop.test', { ingressClassName: 'nginx-internal' });
    site.addIngress('a/two', 'wiki.test', { ingressClassName: 'office' });
    expect(site.stateOf('a/one')).toContain(warning);
    expect([site.request('http://shop.test/'), site.request('http://wiki.test/')]).toEqual(['a/one', 503]);
  });

  test.each([
    ['vpn', {}, 404, 'a/one'],
    ['tunnel', {}, 503, 404],
    ['web', internal, 503, 404],
    ['web,vpn', {}, 'a/one', 404],
  ])('the entry points %s with %j give %s in public and %s inside', (names, spec, outside, inside) => {
    const site = new Site({ lan: { addressPool: 'lan', entryPoints: { http: ['vpn'] } } });
    site.addIngress('a/one', 'shop.test', spec, { [`${traefik}entrypoints`]: names });
    expect([site.request('http://shop.test/'), site.request('http://shop.test/', lan)]).toEqual([outside, inside]);
    expect(site.stateOf('a/one')?.includes('router.entrypoints')).toBe(names !== 'vpn');
  });

  test('each port has its own rule for a path', () => {
    const site = new Site();
    site.addCertificate('a/tls');
    site.addIngress('a/one', 'shop.test', {}, { [`${traefik}entrypoints`]: 'web' });
    site.addIngress('a/two', 'shop.test', { tls: [{ secretName: 'tls' }] }, { [`${traefik}entrypoints`]: 'websecure' });
    expect([site.request('http://shop.test/'), site.request('https://shop.test/'), site.stateOf('a/two')]).toEqual([
      'a/one',
      'a/two',
      'Served',
    ]);
  });

  test('a protected path of the HTTP port does not reach a public Ingress by HTTPS', () => {
    const site = new Site();
    const web = { [`${traefik}entrypoints`]: 'web' };
    site.add('RouteMiddleware', 'a/office', { spec: { ipAllowList: { sourceRange: ['10.0.0.0/8'] } } });
    site.addIngress('a/one', 'shop.test', {}, web);
    site.addIngress('a/two', 'shop.test/admin', {}, { ...web, [`${traefik}middlewares`]: 'office' });
    expect([site.request('http://shop.test/admin'), site.request('https://shop.test/admin')]).toEqual(['a/two', 404]);
  });

  test.each([
    [{ compress: {} }, 'a/one'],
    [{ headers: { customRequestHeaders: { 'X-Forwarded-Proto': 'https' } } }, 308],
  ])('without a certificate, HTTP requests for websecure with the middleware %j give %s', (spec, expected) => {
    const site = new Site();
    site.add('RouteMiddleware', 'a/own', { spec });
    site.addIngress(
      'a/one',
      'shop.test',
      {},
      { [`${traefik}entrypoints`]: 'websecure', [`${traefik}middlewares`]: 'own' },
    );
    expect(site.request('http://shop.test/')).toBe(expected);
  });

  test('passthrough does not bypass the source ranges of a shared port', () => {
    const site = new Site({ lan: { sourceRanges: ['10.0.0.0/8'] } });
    site.addIngress('a/one', 'shop.test', internal, { 'nginx.ingress.kubernetes.io/ssl-passthrough': 'true' });
    expect([site.handshake('shop.test'), site.stateOf('a/one')]).toEqual([
      undefined,
      expect.stringContaining('bypass'),
    ]);
  });
});

describe('HTTPS by default', () => {
  const defaultCertificate = { namespace: 'kube-system', name: 'wildcard' };

  test('a router with TLS and no certificate causes a warning, until the Entrance has one', () => {
    const site = new Site();
    site.addIngress('a/one', 'shop.test', {}, { [`${traefik}tls`]: 'true', [`${traefik}entrypoints`]: 'websecure' });
    expect(site.stateOf('a/one')).toContain('host shop.test has no certificate');
    site.addCertificate('kube-system/wildcard');
    site.add('Entrance', 'default', { spec: { defaultCertificate } });
    expect([site.handshake('shop.test'), site.request('http://shop.test/'), site.stateOf('a/one')]).toEqual([
      'kube-system/wildcard',
      308,
      'Served',
    ]);
  });

  test('ACME orders for the hosts that the default does not cover, which are redirected once they have a certificate', () => {
    const site = new Site({ default: { defaultCertificate, https: { acme: true, redirect: true } } });
    site.addCertificate('kube-system/wildcard');
    expect(site.entranceStatus('default')?.conditions?.[0]?.message).toContain('automatic HTTPS is off');
    site.add('ConfigMap', 'kube-system/berth-acme', { data: { directory: 'https://ca.test', acceptTerms: 'true' } });
    site.addIngress('a/one', 'shop.test');
    site.addIngress('a/two', 'blog.example');
    site.addIngress('b/one', 'blog.example');
    expect(certificateRequests(site)).toMatchObject([
      { about: { metadata: { namespace: 'a' } }, secretName: 'berth-tls-blog.example', hosts: ['blog.example'] },
    ]);
    expect([site.request('http://shop.test/'), site.request('http://blog.example/')]).toEqual([308, 'a/two']);
    site.addCertificate('a/berth-tls-blog.example', { names: ['blog.example'] });
    expect([site.handshake('blog.example'), site.request('http://blog.example/')]).toEqual([
      'a/berth-tls-blog.example',
      308,
    ]);
  });

  test('the challenge path of another ACME client is not redirected', () => {
    const site = new Site({ default: { defaultCertificate, https: { redirect: true } } });
    site.addCertificate('kube-system/wildcard');
    site.addIngress('a/one', 'shop.test/.well-known/acme-challenge/token');
    expect(site.request('http://shop.test/.well-known/acme-challenge/token')).toBe('a/one');
  });
});

describe('Gateways', () => {
  const https = (...names: string[]) => ({
    listeners: [
      { name: 'web', port: 443, protocol: 'HTTPS', tls: { certificateRefs: names.map((name) => ({ name })) } },
    ],
  });

  test.each([
    [{ gatewayClassName: 'internal' }, '10.0.0.10'],
    [{ infrastructure: { parametersRef } }, '10.0.0.10'],
    [{ infrastructure: { annotations: { 'berth.dev/address-pool': 'lan' } } }, '10.0.0.10'],
    [{ addresses: [{ value: '10.0.0.17' }] }, '10.0.0.17'],
    [{ gatewayClassName: 'internal', addresses: [{ value: '10.0.0.17' }] }, '10.0.0.17'],
  ])('with %j, it has port 443 beside a public one', (spec, address) => {
    const site = new Site({ lan: { addressPool: 'lan' } });
    site.addCertificate('a/tls');
    site.addGateway('a/inner', { ...https('tls'), ...spec });
    site.addGateway('a/outer', https('tls'));
    expect([proxyAddresses(site, 'a/inner'), proxyAddresses(site, 'a/outer')]).toEqual([
      { addresses: [address] },
      { addresses: [nodeIp] },
    ]);
  });

  test.each([
    [{ addresses: [{ value: '10.9.9.9' }] }, '10.9.9.9'],
    [{ infrastructure: { annotations: { 'berth.dev/address-pool': 'nal' } } }, 'nal'],
    [{ infrastructure: { annotations: { 'lbipam.cilium.io/ips': '10.9.9.9' } } }, '10.9.9.9'],
    [
      { infrastructure: { annotations: { 'service.beta.kubernetes.io/aws-load-balancer-scheme': 'internal' } } },
      'aws-load',
    ],
    [{ gatewayClassName: 'internal' }, 'use 8080 or 8443'],
    [
      { gatewayClassName: 'internal', infrastructure: { parametersRef: { ...parametersRef, name: 'default' } } },
      'remove the field',
    ],
  ])('with %j, it gets no address, and says why', (spec, message) => {
    const site = new Site({ lan: { ports: { http: 8080, https: 8443 } } });
    site.addGateway('a/edge', spec);
    expect([proxyAddresses(site, 'a/edge').addresses, site.gatewayStatus('a/edge')]).toEqual([
      [],
      expect.stringContaining(message),
    ]);
  });

  test("the Entrance's middlewares apply to a route only at its own Gateways", () => {
    const site = new Site({ lan: { addressPool: 'lan', middlewares: [{ namespace: 'kube-system', name: 'office' }] } });
    site.addGateway('a/inner', { gatewayClassName: 'internal' });
    site.addGateway('a/outer');
    site.add('HTTPRoute', 'a/web', {
      spec: {
        parentRefs: [{ name: 'inner' }, { name: 'outer' }],
        rules: [{ backendRefs: [{ name: 'one', port: 80 }] }],
      },
    });
    expect(['a/inner', 'a/outer'].map((gateway) => site.request('http://shop.test/', { gateway }))).toEqual([
      503,
      'a/one',
    ]);
    expect(site.gatewayStatus('a/inner')).toContain('all routes respond with 503');
    site.add('RouteMiddleware', 'kube-system/office', { spec: { ipAllowList: { sourceRange: ['10.0.0.0/8'] } } });
    expect(site.routeFor('http://shop.test/', { gateway: 'a/inner' })?.filters).toMatchObject([
      { allow: ['10.0.0.0/8'] },
    ]);
  });

  test('further certificates serve their own names, and an unusable one is reported', () => {
    const site = new Site();
    for (const name of ['shop', 'blog']) site.addCertificate(`a/${name}`, { names: [`${name}.test`] });
    site.addCertificate('a/rsa', { names: ['shop.test'] });
    site.addGateway('a/edge', https('shop', 'blog', 'rsa', 'missing'));
    expect(['shop.test', 'blog.test', 'other.test'].map((name) => site.handshake(name, 'a/edge'))).toEqual([
      'a/shop',
      'a/blog',
      'a/shop',
    ]);
    expect(Object.values(routeTable(site))).toContainEqual(
      expect.objectContaining({ host: 'shop.test', otherCertificates: ['certificate a/rsa'] }),
    );
    expect(site.gatewayStatus('a/edge')).toContain(
      'tls.certificateRefs[3] is not used: Secret a/missing does not exist',
    );
  });

  test('a namespace has a budget for listeners, and its excess affects no other', () => {
    const site = new Site();
    const listeners = (first: number) =>
      Array.from({ length: 64 }, (_, at) => ({ name: `l${at}`, port: first + at, protocol: 'HTTP' }));
    const set = (at: number) => ({ parentRef: { namespace: 'a', name: 'edge' }, listeners: listeners(1_000 * at) });
    const isOpen = (port: number) =>
      Object.values(routeTable(site)).some((each) => each.kind === 'frontend' && each.port === port);
    site.addGateway('a/edge', { allowedListeners: { namespaces: { from: 'All' } } });
    for (let at = 1; at <= 7; at += 1) site.add('ListenerSet', `b/s${at}`, { spec: set(at) });
    const excess = '"excess":"the Gateways and ListenerSets of the namespace need at least';
    expect(site.review('ListenerSet', 'b/s8', set(8))).toContain(excess);
    expect(site.review('Gateway', 'b/own', { gatewayClassName: 'berth', listeners: listeners(100) })).toContain(excess);
    site.add('ListenerSet', 'b/s8', { spec: set(8) });
    site.add('ListenerSet', 'a/s9', { spec: set(9) });
    expect([80, 7_000, 8_000, 9_000].map(isOpen)).toEqual([true, true, false, true]);
    site.delete(gatewayResources.listenerSets, 'b/s1');
    expect(isOpen(8_000)).toBe(true);
  });
});
