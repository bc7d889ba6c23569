import { X509Certificate } from 'node:crypto';
import { resources } from '@berth/api';
import type { AcmeSettings } from '@berth/api/ingress';
import { until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { AcmeClient } from '../../src/acme/acme-client.ts';
import { CertificateManager } from '../../src/acme/certificate-manager.ts';
import { whileLeader } from '../../src/loops/while-leader.ts';
import { createServerRequest, generateKeyPair, renewalIdOf } from '../../src/pki/x509.ts';
import { NodeReports } from '../../src/sections/node-reports.ts';
import { openDefinitionServer } from '../custom-resources/definition-server.ts';
import { type Disturbance, MockAuthority } from './mock-authority.ts';

async function order({ directory, outbound }: MockAuthority, settings?: Partial<AcmeSettings>): Promise<string> {
  const keys = await generateKeyPair();
  const world = { clock: realWorld.clock, timers: { ...realWorld.timers, sleep: async () => undefined } };
  const { signal } = new AbortController();
  const client = new AcmeClient({
    settings: { directory, ...settings },
    accountKey: keys.privateKey,
    outbound,
    world,
    signal,
  });
  return await client.order(['web.test'], await createServerRequest(keys, ['web.test']), async () => undefined, 'old');
}

const busy = { status: 503, retryAfter: 1 };
const missing = { status: 404 };
const problem = (status: number, type: string) => ({ status, body: { type: `urn:ietf:params:acme:error:${type}` } });
const state = (status: string, more = {}) => ({ status: 200, body: { status, ...more } });

test.each<[string, (Disturbance | undefined)[]]>([
  ['directory', [busy]],
  ['new-order', [{ status: 429, retryAfter: 2 }]],
  ['new-order', [{ status: 409 }]],
  ['finalize', [busy, 'drop']],
  ['order', [undefined, busy, busy, busy, busy, busy]],
  ['certificate', ['drop', { status: 502 }]],
  ['new-order', Array(3).fill(problem(400, 'accountDoesNotExist'))],
  ['authorization', [missing, missing, missing, busy]],
  ['order', [missing, undefined, missing, state('ready'), state('pending'), state('valid')]],
  ['finalize', [missing, problem(403, 'orderNotReady')]],
  ['certificate', Array(8).fill(missing)],
])('an order gets its one certificate although requests for %s fail with %j', async (path, disturbances) => {
  await using authority = await MockAuthority.open();
  authority.disturbances[path] = [...disturbances];
  expect([await order(authority)]).toEqual(authority.issued);
});

test('an order that stays missing fails', async () => {
  await using authority = await MockAuthority.open();
  authority.disturbances['order'] = Array(7).fill(missing);
  await expect(order(authority)).rejects.toThrow('status 404');
});

test('an order that reuses a deactivated authorization is placed again, but not forever', async () => {
  await using authority = await MockAuthority.open();
  const reuse = (count: number) => {
    const challenges = [{ type: 'http-01', status: 'valid' }];
    authority.disturbances['old'] = [state('valid', { challenges }), state('deactivated')];
    authority.disturbances['new-order'] = Array(count).fill(
      state('ready', { authorizations: ['https://acme.test/old'] }),
    );
    return order(authority);
  };
  expect([await reuse(7)]).toEqual(authority.issued);
  await expect(reuse(8)).rejects.toThrow('keeps reusing authorizations');
});

test('a long rate limit ends the order, with the delay that the authority asks for', async () => {
  await using authority = await MockAuthority.open();
  authority.disturbances['new-order'] = [{ status: 429, retryAfter: 3_600 }];
  await expect(order(authority)).rejects.toMatchObject({ retryAfterMs: 3_600_000 });
});

test('a valid authorization counts only if no namespace can have answered its challenge', async () => {
  await using authority = await MockAuthority.open();
  authority.challenges = [{ type: 'dns-01', status: 'valid' }];
  await order(authority);
  authority.challenges = [{ type: 'http-01', status: 'valid' }];
  await expect(order(authority)).rejects.toThrow('pass --prevalidated');
  await order(authority, { isPrevalidated: true });
  expect(authority.issued).toHaveLength(2);
});

test('the leader updates the contact, renews when the authority asks, and delays repeated orders', async () => {
  await using authority = await MockAuthority.open();
  await using server = await openDefinitionServer();
  const { cache } = server;
  let offsetMs = 0;
  const world = { ...realWorld, clock: { ...realWorld.clock, wallMs: () => realWorld.clock.wallMs() + offsetMs } };
  const options = {
    cache,
    world,
    registry: server.registry.typed,
    reports: new NodeReports(realWorld),
    outbound: authority.outbound,
    log: pino({ level: 'silent' }),
  };
  await using _manager = whileLeader(
    server.store,
    (fence) => new CertificateManager({ ...options, fence, recordEvent: () => undefined }),
  );
  const configMaps = '/api/v1/namespaces/kube-system/configmaps';
  const settings = (email: string) => ({
    metadata: { name: 'berth-acme' },
    data: { directory: authority.directory, acceptTerms: 'true', email },
  });
  const stores = (index: number) =>
    until(
      () => atob(cache.of(resources.secrets).get('default/web')?.data?.['tls.crt'] ?? '') === authority.issued[index],
    );
  await until(() => cache.of(resources.ingressClasses).get('berth') !== undefined);
  await until(() => ['default', 'kube-system'].every((name) => cache.of(resources.namespaces).get(name) !== undefined));
  expect(await server.call('POST', configMaps, settings('first@example.test'))).toMatchObject({ code: 201 });
  await server.call('POST', '/apis/networking.k8s.io/v1/namespaces/default/ingresses', {
    metadata: { name: 'web', annotations: { 'kubernetes.io/tls-acme': 'true' } },
    spec: { ingressClassName: 'berth', rules: [{ host: 'web.test' }], tls: [{ secretName: 'web' }] },
  });
  await stores(0);
  await server.call('PUT', `${configMaps}/berth-acme`, settings('second@example.test'));
  await until(() => String(authority.contact) === 'mailto:second@example.test');
  expect(authority.orders).toHaveLength(1);

  const { raw, serialNumber } = new X509Certificate(authority.issued[0] ?? '');
  const id = renewalIdOf(raw) ?? '';
  const [keyId = Buffer.of(), serial = Buffer.of()] = id.split('.').map((part) => Buffer.from(part, 'base64url'));
  expect(raw.includes(Buffer.of(0x80, 20, ...keyId)) && raw.includes(Buffer.of(2, serial.length, ...serial))).toBe(
    true,
  );
  expect(serial.toString('hex')).toContain(serialNumber.toLowerCase());
  authority.revoked.add(id);
  offsetMs = 7 * 3_600_000;
  await server.call('PUT', `${configMaps}/berth-acme`, settings('first@example.test'));
  await stores(1);
  expect(authority.orders[1]).toMatchObject({ replaces: id });

  await server.call('DELETE', '/api/v1/namespaces/default/secrets/web');
  const report = () => cache.of(resources.healthReports).get('default/certificate-web');
  await until(() => report() !== undefined);
  expect(report()?.spec.message).toContain('Secret web keeps needing a new certificate');
  expect(authority.orders).toHaveLength(2);
});
