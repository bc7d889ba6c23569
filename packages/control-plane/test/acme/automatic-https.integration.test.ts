// Requires: pebble, haproxy

import { once } from 'node:events';
import { createConnection, createServer, type Server } from 'node:net';
import { connect } from 'node:tls';
import { type Kind, networkSettingsKey, resources } from '@berth/api';
import { clusterHealth, type HealthProblem } from '@berth/api/health';
import { type ProxySectionEntry, proxyStatusAnnotation } from '@berth/api/ingress';
import { routeTable } from '@berth/controllers';
import { freePorts, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { pino } from 'pino';
import { Registry } from 'prom-client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Pebble, startPebble } from '../../../../test/support/control-plane/pebble.ts';
import { ProxyLab } from '../../../../test/support/node-agent/proxy-lab.ts';
import { CertificateManager } from '../../src/acme/certificate-manager.ts';
import { certificateMetrics } from '../../src/acme/certificate-secrets.ts';
import type { EventReport } from '../../src/loops/event-report.ts';
import { whileLeader } from '../../src/loops/while-leader.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';
import { NodeReports } from '../../src/sections/node-reports.ts';
import { connectToUrl } from '../../src/webhooks/outgoing-tls.ts';
import { type DefinitionServer, openDefinitionServer } from '../custom-resources/definition-server.ts';

const stack = new AsyncDisposableStack();
const events: EventReport[] = [];
const dayMs = 86_400_000;
let server: DefinitionServer;
let lab: ProxyLab;
let pebble: Pebble;
let manager: AsyncDisposable;
let clockOffsetMs = 0;
let redirects = 0;
/** The node is not stored, because the controllers would mark a node without a session as not ready. */
let nodes: readonly object[] = [];

beforeAll(async () => {
  lab = stack.use(await ProxyLab.open());
  pebble = stack.use(await startPebble(await lab.listen(cdn())));
  server = stack.use(await openDefinitionServer());
  await until(() => server.cache.of(resources.ingressClasses).get('berth') !== undefined);
  await until(() => server.cache.of(resources.configMaps).get(networkSettingsKey) !== undefined);
  const stopping = new AbortController();
  const agent = runAgent(stopping.signal);
  stack.defer(() => {
    stopping.abort();
    return agent;
  });
  manager = startManager();
  stack.defer(() => manager[Symbol.asyncDispose]());
});
afterAll(() => stack.disposeAsync());

/**
 * Redirects the plain requests for `shop.example.test` to HTTPS, and passes all others on to HAProxy. One port takes both
 * protocols, because Pebble connects to no other.
 */
function cdn(): Server {
  return createServer((client) => {
    client.on('error', () => undefined);
    client.once('data', (first: Buffer) => {
      const [, path, host] = /^GET (\S+).*?\r\nhost: (shop\.example\.test\S*)/is.exec(String(first)) ?? [];
      if (host !== undefined) {
        redirects += 1;
        return void client.end(`HTTP/1.1 301 Moved\r\nLocation: https://${host}${path}\r\nContent-Length: 0\r\n\r\n`);
      }
      const isTls = first[0] === 0x16;
      const origin = createConnection(isTls ? lab.tlsPort : lab.httpPort, '127.0.0.1');
      origin.on('error', () => client.destroy()).write(first);
      client.on('close', () => origin.destroy());
      client.pipe(origin).pipe(client);
    });
  });
}

/** Does the work of an agent: gives the route table to HAProxy, and reports the tokens that it then serves. */
async function runAgent(signal: AbortSignal): Promise<void> {
  const ports = [[lab.httpPort, lab.tlsPort], await freePorts(2)];
  let applied = '';
  while (!signal.aborted) {
    const entries: Record<string, ProxySectionEntry> = { ...routeTable(server.cache) };
    for (const [frontend, entry] of Object.entries(entries))
      if (entry.kind === 'frontend') {
        const port = ports[entry.gateway === undefined ? 0 : 1]?.[entry.port === 80 ? 0 : 1] ?? 0;
        entries[`bind ${frontend}`] = { kind: 'binding', frontend, port };
      }
    if (JSON.stringify(entries) !== applied) {
      applied = JSON.stringify(entries);
      await lab.proxy.apply(entries);
      const annotations = { [proxyStatusAnnotation]: JSON.stringify(lab.report?.status ?? {}) };
      const status = { conditions: [{ type: 'Ready', status: 'True' }] };
      nodes = [{ metadata: { name: 'n1', annotations }, status }];
    }
    // Slower than the authority, so that an order that does not wait for the proxy fails.
    await realWorld.timers.sleep(300);
  }
}

function startManager(): AsyncDisposable {
  const clock = { ...realWorld.clock, wallMs: () => realWorld.clock.wallMs() + clockOffsetMs };
  const { cache } = server;
  const of = (kind: Kind): object => (kind === (resources.nodes as Kind) ? { list: () => nodes } : cache.of(kind));
  const options = {
    registry: server.registry.typed,
    cache: {
      of: of as unknown as typeof cache.of,
      onChange: cache.onChange.bind(cache),
      waitFor: cache.waitFor.bind(cache),
    },
    reports: new NodeReports(realWorld),
    outbound: { connectToUrl },
    world: { timers: realWorld.timers, clock },
    log: pino({ level: 'silent' }),
    recordEvent: (event: EventReport) => void events.push(event),
  };
  return whileLeader(server.store, (fence) => new CertificateManager({ ...options, fence }));
}

/** Starts another leadership term, in which the clock is ahead. */
async function restartManager(offsetMs: number): Promise<void> {
  await manager[Symbol.asyncDispose]();
  clockOffsetMs = offsetMs;
  manager = startManager();
}

async function addIngress(name: string): Promise<void> {
  const host = `${name}.example.test`;
  const { code } = await server.call('POST', '/apis/networking.k8s.io/v1/namespaces/default/ingresses', {
    metadata: { name, annotations: { 'kubernetes.io/tls-acme': 'true' } },
    spec: { ingressClassName: 'berth', rules: [{ host }], tls: [{ hosts: [host], secretName: name }] },
  });
  expect(code).toBe(201);
}

async function addGateway(namespace: string, name: string, hostname: string): Promise<void> {
  const tls = { certificateRefs: [{ name }] };
  const listeners = [
    { name: 'http', port: 80, protocol: 'HTTP' },
    { name: 'https', port: 443, protocol: 'HTTPS', hostname, tls },
  ];
  await server.call('POST', `/apis/gateway.networking.k8s.io/v1/namespaces/${namespace}/gateways`, {
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'Gateway',
    metadata: { name, annotations: { 'kubernetes.io/tls-acme': 'true' } },
    spec: { gatewayClassName: 'berth', listeners },
  });
}

const eventsOf = (name: string): readonly EventReport[] => events.filter(({ about }) => about.name === name);

async function nthEvent(name: string, count: number): Promise<string> {
  await until(() => eventsOf(name).length >= count);
  const { message, reason } = eventsOf(name)[count - 1] as EventReport;
  return `${reason}: ${message}`;
}

/** The serial number of the certificate that HAProxy serves, if it verifies against Pebble's root. */
async function servedSerial(): Promise<string | undefined> {
  const socket = connect({ host: '127.0.0.1', port: lab.tlsPort, servername: 'shop.example.test', ca: pebble.root });
  const serial = await once(socket, 'secureConnect').then(
    () => socket.getPeerCertificate().serialNumber,
    () => undefined,
  );
  socket.destroy();
  return serial;
}

function problems(): readonly HealthProblem[] {
  const health = clusterHealth(
    (kind) => server.cache.of(kind).list(),
    { servers: [], problems: [] },
    realWorld.clock.wallMs(),
  );
  return health.problems.filter(({ code, subject }) => code === 'Reported' && subject.kind === 'Ingress');
}

test('a certificate from Pebble is served by HAProxy and renewed before it expires, behind a CDN that redirects to HTTPS', async () => {
  await addIngress('shop');
  const data = { directory: pebble.directory, ca: pebble.ca, acceptTerms: 'true', email: 'admin@example.test' };
  await server.call('POST', '/api/v1/namespaces/kube-system/configmaps', { metadata: { name: 'berth-acme' }, data });
  expect(await nthEvent('shop', 1)).toContain('CertificateIssued: Secret shop has a certificate for shop.example.test');
  await until(async () => (await servedSerial()) !== undefined);
  const first = await servedSerial();
  const metrics = new Registry();
  certificateMetrics(metrics, server.cache);
  const expiryMs = 1_000 * Number(/secret="shop"\} (\d+)/.exec(await metrics.metrics())?.[1]);
  const lifetimeMs = expiryMs - realWorld.clock.wallMs();
  expect(lifetimeMs).toBeGreaterThan(dayMs);

  // Orders of one namespace run in turn, so the older Ingress has been checked when the newer one has its event.
  await restartManager(0.6 * lifetimeMs);
  await addIngress('witness');
  expect(await nthEvent('witness', 1)).toContain('CertificateIssued');
  expect([eventsOf('shop').length, await servedSerial()]).toEqual([1, first]);

  expect(redirects).toBeGreaterThan(0);
  redirects = 0;
  await restartManager(0.7 * lifetimeMs);
  await until(async () => ![first, undefined].includes(await servedSerial()));
  expect(redirects).toBeGreaterThan(0);
  // Pebble does not share this clock. The delay keeps a wrong clock from exhausting the rate limits.
  expect(await nthEvent('shop', 2)).toContain("already due for renewal; check the leader's clock");
  await restartManager(0);
  await until(() => problems().length === 0);
  await until(() => Object.values(routeTable(server.cache)).every(({ kind }) => kind !== 'challenge'));
});

test('a failure is a health problem, and its delay outlasts a change of leader', async () => {
  const secrets = '/api/v1/namespaces/default/secrets';
  await server.call('POST', secrets, { metadata: { name: 'blocked' }, stringData: { password: 'keep' } });
  await addIngress('blocked');
  expect(await nthEvent('blocked', 1)).toMatch(/^CertificateFailed: .*has the type Opaque.*The next attempt is at/);
  await until(() => problems().length > 0);
  expect(problems()).toMatchObject([{ subject: { name: 'blocked' }, message: expect.stringContaining('Opaque') }]);
  expect(JSON.stringify(problems())).toContain('A CDN in front of the nodes');
  expect((await server.call('DELETE', `${secrets}/blocked`)).code).toBe(200);

  await restartManager(0);
  await addIngress('later');
  await nthEvent('later', 1);
  expect(eventsOf('blocked')).toHaveLength(1);

  await restartManager(3 * 60_000);
  expect(await nthEvent('blocked', 2)).toContain('CertificateIssued');
  await until(() => problems().length === 0);
});

test("a failed validation is reported with the authority's reason", async () => {
  // The name points to the ports of the Ingresses, which must not serve the token of a Gateway.
  await addGateway('default', 'edge', 'edge.example.test');
  expect(await nthEvent('edge', 1)).toMatch(/^CertificateFailed: .*the validation of edge.example.test failed: .*404/);
});

test("a namespace that takes over a host cannot use the previous owner's authorization", async () => {
  await server.call('DELETE', '/apis/networking.k8s.io/v1/namespaces/default/ingresses/later');
  await server.call('DELETE', '/apis/gateway.networking.k8s.io/v1/namespaces/default/gateways/edge');
  await server.call('POST', '/api/v1/namespaces', { metadata: { name: 'other' } });
  await addGateway('other', 'successor', 'later.example.test');
  expect(await nthEvent('successor', 1)).toMatch(/^CertificateFailed: .*the validation of later.example.test failed/);
});

test('HAProxy keeps the last good certificate after an update with a wrong key, until the Secret is deleted', async () => {
  await server.call('DELETE', '/api/v1/namespaces/kube-system/configmaps/berth-acme');
  const [path, serial] = ['/api/v1/namespaces/default/secrets/shop', await servedSerial()];
  const secret = server.cache.of(resources.secrets).get('default/shop');
  await server.call('PUT', path, { ...secret, stringData: { 'tls.key': (await generateKeyPair()).privateKey } });
  await until(() =>
    /Secret default.shop has a key.*stays in use/.test(
      JSON.stringify(server.cache.of(resources.ingresses).get('default/shop')),
    ),
  );
  const before = nodes;
  await addIngress('marker');
  await until(() => nodes !== before);
  expect(await servedSerial()).toBe(serial ?? 'a serial number');
  await server.call('DELETE', path);
  await until(async () => (await servedSerial()) === undefined);
});
