import { X509Certificate } from 'node:crypto';
import { copyFile, mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { recordKey } from '../../src/authn/identity-records.ts';
import { type Joined, joinCluster } from '../../src/join/join-client.ts';
import { certificateAuthority, createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import { openServerCertificate, type ServerCertificateOptions } from '../../src/pki/server-certificate.ts';
import { createCertificateRequest, generateKeyPair } from '../../src/pki/x509.ts';
import { type JoinServer, startJoinServer } from './join-server.ts';
import { shiftedWorld } from './shifted-world.ts';

const dayMs = 24 * 3_600_000;

interface Identity {
  readonly certificate?: string;
  readonly privateKey?: string;
}

/** Asks for a renewal with a certificate, or without one. */
async function renew(
  server: JoinServer,
  identity: Identity,
  certificateRequest: string,
): Promise<{ readonly status: number; readonly body: Record<string, string> }> {
  const { promise, resolve, reject } = Promise.withResolvers<{ status: number; body: Record<string, string> }>();
  const call = request(
    `${server.url}/berth/v1/certificates/renew`,
    {
      method: 'POST',
      agent: false,
      ca: server.ca.certificate,
      checkServerIdentity: () => undefined,
      cert: identity.certificate,
      key: identity.privateKey,
      headers: { 'content-type': 'application/json' },
    },
    (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: JSON.parse(text) }));
    },
  );
  call.on('error', reject);
  call.end(JSON.stringify({ certificateRequest }));
  return await promise;
}

async function joined(server: JoinServer, name: string): Promise<Joined> {
  const token = await server.token('agent');
  return await joinCluster({ url: server.url, token: token.text, name });
}

test('a node renews its certificate with a new key and keeps its identity', async () => {
  await using server = await startJoinServer();
  const node = await joined(server, 'n1');
  const keys = await generateKeyPair();
  const answer = await renew(server, node, await createCertificateRequest(keys, 'somebody-else'));
  expect(answer.status).toBe(200);
  const certificate = new X509Certificate(answer.body['certificate'] ?? '');
  expect(certificate.subject).toBe('O=system:nodes\nCN=system:node:n1');
  // The old certificate stays valid until it expires, because the response may have been lost.
  for (const still of [node, { certificate: answer.body['certificate'] ?? '', privateKey: keys.privateKey }])
    expect((await renew(server, still, await createCertificateRequest(keys, 'n1'))).status).toBe(200);
});

test('a certificate that expired while its machine was offline can still be renewed', async () => {
  await using server = await startJoinServer({ leafLifetimeMs: -60_000 });
  const node = await joined(server, 'n1');
  expect(new X509Certificate(node.certificate).validToDate.getTime()).toBeLessThan(Date.now());
  const answer = await renew(server, node, await createCertificateRequest(await generateKeyPair(), 'n1'));
  expect(answer.status).toBe(200);
});

test('a certificate that expired over 90 days ago cannot be renewed, and the error says how to rejoin', async () => {
  await using server = await startJoinServer({ leafLifetimeMs: -60_000 });
  const node = await joined(server, 'n1');
  server.world.advance(90 * dayMs);
  const answer = await renew(server, node, await createCertificateRequest(await generateKeyPair(), 'n1'));
  expect(answer.status).toBe(401);
  expect(answer.body['message']).toMatch(
    /^the certificate of n1 expired at .*: join again with a new token \("berth token create --role agent"\)$/,
  );
});

test('a machine whose name was given to another one cannot renew', async () => {
  await using server = await startJoinServer();
  const before = await joined(server, 'n1');
  server.world.advance(11 * 60_000);
  await joined(server, 'n1');
  const answer = await renew(server, before, await createCertificateRequest(await generateKeyPair(), 'n1'));
  expect(answer.status).toBe(403);
  expect(answer.body['message']).toContain('the name n1 now belongs to another machine');
});

test('a node that renewed after the restored snapshot is accepted, after each restore; a superseded key is not', async () => {
  await using server = await startJoinServer();
  const first = await joined(server, 'n1');
  const key = recordKey({ kind: 'node', name: 'n1' });
  const [saved] = (await server.store.range({ from: key, consistency: { kind: 'linearizable' } })).kvs;
  const restore = () =>
    server.store.txn({ compare: [], success: [{ kind: 'put', key, value: saved?.value ?? Buffer.alloc(0) }] });
  const renewed = async (identity: Identity): Promise<Identity> => {
    server.world.advance(60_000);
    const keys = await generateKeyPair();
    const { body, status } = await renew(server, identity, await createCertificateRequest(keys, 'n1'));
    if (status !== 200) throw new Error(body['message']);
    return { certificate: body['certificate'] ?? '', privateKey: keys.privateKey };
  };
  const second = await renewed(first);
  await restore();
  const third = await renewed(second);
  await restore();
  await renewed(await renewed(third));
  await expect(renewed(second)).rejects.toThrow('belongs to another machine');
});

test.each(['no certificate', 'a certificate of another cluster', 'a forged CA'])('%s: 401', async (kind) => {
  await using server = await startJoinServer();
  const keys = await generateKeyPair();
  const other = await createCertificateAuthority(server.world);
  const certificate = await other.issue({ kind: 'node', name: 'n1' }, keys.publicKey);
  const identity: Record<string, Identity> = {
    'no certificate': {},
    'a certificate of another cluster': { certificate, privateKey: keys.privateKey },
    'a forged CA': { certificate: other.certificate, privateKey: other.privateKey },
  };
  const answer = await renew(server, identity[kind] ?? {}, await createCertificateRequest(keys, 'n1'));
  expect(answer.status).toBe(401);
});

test('a renewal by a server is rejected, because servers renew their own certificates', async () => {
  await using server = await startJoinServer();
  const keys = await generateKeyPair();
  const certificate = await server.ca.issue({ kind: 'server', name: 's2' }, keys.publicKey, ['s2']);
  const identity = { certificate, privateKey: keys.privateKey };
  const answer = await renew(server, identity, await createCertificateRequest(keys, 's2'));
  expect(answer).toMatchObject({ status: 403, body: { reason: 'Forbidden' } });
});

test.each(['while it is valid', 'after it has expired'])('a user certificate is never renewed: %s', async (when) => {
  await using server = await startJoinServer(when === 'after it has expired' ? { leafLifetimeMs: -60_000 } : {});
  const keys = await generateKeyPair();
  for (const kind of ['admin', 'user'] as const) {
    const certificate = await server.ca.issue({ kind, name: 'jane' }, keys.publicKey);
    const identity = { certificate, privateKey: keys.privateKey };
    const answer = await renew(server, identity, await createCertificateRequest(keys, 'jane'));
    expect(answer).toMatchObject({ status: 403, body: { message: expect.stringContaining(`"berth ${kind} add"`) } });
  }
});

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'berth-renewal-'));
});
afterEach(async () => {
  await rm(directory, { recursive: true });
});

async function serverOptions(overrides: Partial<ServerCertificateOptions> = {}) {
  const world = shiftedWorld();
  const ca = certificateAuthority(world, await createCertificateAuthority(world), 10 * 60_000);
  const reports: string[] = [];
  const options: ServerCertificateOptions = {
    world,
    directory,
    ca,
    identity: { kind: 'server', name: 's1' },
    alternativeNames: ['s1', '10.0.0.1'],
    report: ({ kind }) => void reports.push(kind),
    ...overrides,
  };
  return { world, options, reports };
}

test('a server certificate is replaced after two thirds of its lifetime, and every endpoint is notified', async () => {
  const { world, options, reports } = await serverOptions();
  using certificate = await openServerCertificate(options);
  const first = certificate.current;
  const seen: string[] = [];
  certificate.onChange((material) => void seen.push(material.certificate));
  // Its lifetime is 15 minutes, of which five are backdated.
  world.advance(4 * 60_000);
  await certificate.renewIfDue();
  expect(certificate.current).toBe(first);
  world.advance(2 * 60_000);
  await certificate.renewIfDue();
  expect(certificate.current.certificate).not.toBe(first.certificate);
  expect(seen).toEqual([certificate.current.certificate]);
  expect(reports).toEqual(['renewed']);
});

test('a restart reuses the certificate, unless it is due or other names are required', async () => {
  const { world, options } = await serverOptions();
  const open = async (alternativeNames = options.alternativeNames): Promise<string> => {
    using certificate = await openServerCertificate({ ...options, alternativeNames });
    return certificate.current.certificate;
  };
  const first = await open();
  expect(await open()).toBe(first);
  expect(new X509Certificate(await open(['s1', 'new.example'])).checkHost('new.example')).toBe('new.example');
  const renamed = await open(['s1', '10.0.0.9']);
  expect(new X509Certificate(renamed).checkIP('10.0.0.9')).toBe('10.0.0.9');
  world.advance(6 * 60_000);
  expect(await open(['s1', '10.0.0.9'])).not.toBe(renamed);
});

test('a server certificate from a clock that was ahead is replaced, at a start and while the server runs', async () => {
  const { world, options } = await serverOptions();
  const isValid = ({ current }: { readonly current: { readonly certificate: string } }) =>
    new X509Certificate(current.certificate).validFromDate.getTime() < world.clock.wallMs();
  world.advance(400 * dayMs);
  using running = await openServerCertificate(options);
  world.advance(-200 * dayMs);
  using restarted = await openServerCertificate(options);
  await running.renewIfDue();
  expect([isValid(restarted), isValid(running)]).toEqual([true, true]);
});

test.each([400, -9000])('a CA that was created with a clock %d days off is valid today', async (days) => {
  const world = shiftedWorld();
  world.advance(days * dayMs);
  const { validFromDate, validToDate } = new X509Certificate((await createCertificateAuthority(world)).certificate);
  expect([validFromDate < new Date(), validToDate > new Date(Date.UTC(2034, 0, 1))]).toEqual([true, true]);
});

test('a crash between the key file and the certificate file leads to a new pair', async () => {
  const { options } = await serverOptions();
  using first = await openServerCertificate(options);
  await rm(join(directory, 'server.key'));
  const other = await mkdtemp(join(tmpdir(), 'berth-renewal-'));
  using _other = await openServerCertificate({ ...options, directory: other });
  await copyFile(join(other, 'server.key'), join(directory, 'server.key'));
  await rm(other, { recursive: true });
  using second = await openServerCertificate(options);
  expect(second.current.certificate).not.toBe(first.current.certificate);
});

test('only the owner can read keys, and no temporary files are left', async () => {
  const { options } = await serverOptions();
  using _certificate = await openServerCertificate(options);
  expect((await readdir(directory)).sort()).toEqual(['server.crt', 'server.key']);
  expect((await stat(join(directory, 'server.key'))).mode & 0o777).toBe(0o600);
});

test('a failed renewal is reported, the old certificate stays, and the next check retries', async () => {
  const { world, options, reports } = await serverOptions();
  let fails = false;
  const ca = {
    ...options.ca,
    issue: (...given: Parameters<typeof options.ca.issue>) =>
      fails ? Promise.reject(new Error('disk full')) : options.ca.issue(...given),
  };
  using certificate = await openServerCertificate({ ...options, ca });
  const first = certificate.current;
  world.advance(6 * 60_000);
  fails = true;
  await certificate.renewIfDue();
  expect(certificate.current).toBe(first);
  fails = false;
  await certificate.renewIfDue();
  expect(certificate.current).not.toBe(first);
  expect(reports).toEqual(['failed', 'renewed']);
});
