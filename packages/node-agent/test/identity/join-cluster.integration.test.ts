import { createHash, createPublicKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { findIdentity, removalWith } from '../../src/find-identity.ts';
import {
  keepCertificateFresh,
  type RenewalOptions,
  renew,
  renewalTimeMs,
} from '../../src/identity/certificate-renewal.ts';
import { certificateRequest, newPrivateKey } from '../../src/identity/certificate-request.ts';
import { lockDataDirectory } from '../../src/identity/directory-lock.ts';
import { joinCluster } from '../../src/identity/join-cluster.ts';
import { IdentityFiles } from '../../src/identity/node-identity.ts';
import { silentLog } from '../../src/logging/log.ts';
import { TestCa } from '../support/test-authority.ts';

// Processes and sockets are slow on a busy host.

let directory: string;
let server: Server;
let ca: TestCa;
const asked: string[] = [];
let rejection: { readonly code: number; readonly message: string; readonly path?: string } | undefined;

/** The join and renewal endpoints of a server. */
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'berth-join-'));
  ca = new TestCa();
  asked.length = 0;
  rejection = undefined;
  const issued = ca.issue('system:servers', 'system:server:s1');
  const options = {
    key: issued.privateKey,
    cert: issued.certificate,
    ca: ca.certificate,
    requestCert: true,
    rejectUnauthorized: false,
  };
  server = createServer(options, (request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      asked.push(`${request.method} ${request.url}`);
      const body = chunks.length === 0 ? {} : JSON.parse(Buffer.concat(chunks).toString());
      if (request.url === '/berth/v1/ca') return response.end(JSON.stringify({ caCertificate: ca.certificate }));
      if (rejection !== undefined && (rejection.path ?? request.url) === request.url) {
        response.writeHead(rejection.code);
        return response.end(JSON.stringify({ kind: 'Status', message: rejection.message }));
      }
      const { port } = server.address() as AddressInfo;
      return response.end(
        JSON.stringify({
          certificate: ca.certify(
            'system:nodes',
            `system:node:${body.name ?? 'n1'}`,
            publicKeyOf(body.certificateRequest),
          ),
          caCertificate: ca.certificate,
          clusterId: 'c1',
          servers: [{ name: 's1', apiAddress: `127.0.0.1:${port}`, gatewayAddress: '127.0.0.1:1' }],
          settings: { podCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16', clusterDomain: 'cluster.local' },
        }),
      );
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});
afterEach(() => {
  server.closeAllConnections();
  server.close();
  rmSync(directory, { recursive: true, force: true });
});

/** Finds the public key in the request by the fixed header of P-256 keys. */
function publicKeyOf(request: string): Uint8Array {
  const bytes = Buffer.from(request.replace(/-----[A-Z ]+-----/g, ''), 'base64');
  const header = Buffer.from('3059301306072a8648ce3d020106082a8648ce3d030107', 'hex');
  const at = bytes.indexOf(header);
  return bytes.subarray(at, at + 91);
}

function url(): string {
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function token(change: { readonly role?: string; readonly caHash?: string; readonly id?: string } = {}): string {
  const hash = createHash('sha256').update(new X509Certificate(ca.certificate).raw).digest('hex');
  return `berth1.${change.role ?? 'agent'}.${change.id ?? 'abcdefghij'}.${'0'.repeat(32)}.${change.caHash ?? hash}`;
}

function join1(text: string, servers: readonly string[] = [url()]) {
  const files = new IdentityFiles(directory);
  return joinCluster({
    nodeName: 'n1',
    servers,
    token: text,
    files,
    world: realWorld,
    log: silentLog,
    signal: new AbortController().signal,
  });
}

test('a node joins with a token and stores its identity readable only by its owner', async () => {
  const identity = await join1(token());
  expect(identity).toMatchObject({ nodeName: 'n1', clusterId: 'c1', settings: { podCidr: '10.244.0.0/16' } });
  const certificate = new X509Certificate(identity.certificate);
  expect(certificate.subject).toBe('O=system:nodes\nCN=system:node:n1');
  expect(certificate.publicKey.export({ type: 'spki', format: 'pem' })).toBe(
    createPublicKey(identity.privateKey).export({ type: 'spki', format: 'pem' }),
  );
  expect(await new IdentityFiles(directory).load()).toEqual(identity);
  const kept = join(directory, 'identity');
  expect(readdirSync(kept)).toEqual(['identity.json']);
  expect(statSync(join(kept, 'identity.json')).mode & 0o777).toBe(0o600);
});

test('a cluster with another CA is rejected before any secret is sent', async () => {
  const wanted = 'f'.repeat(64);
  await expect(join1(token({ caHash: wanted }))).rejects.toThrow(
    new RegExp(
      `^the server at 127\\.0\\.0\\.1:\\d+ belongs to another cluster: its CA certificate has hash [0-9a-f]{64}, the token wants ${wanted}$`,
    ),
  );
  expect(asked).toEqual(['GET /berth/v1/ca']);
});

test.each([
  { what: 'a malformed token', text: 'secret', message: 'the join token must look like' },
  { what: 'a token for servers', text: 'server', message: 'this token is for servers' },
])('$what is rejected without contacting a server', async ({ text, message }) => {
  await expect(join1(text === 'server' ? token({ role: 'server' }) : text)).rejects.toThrow(message);
  expect(asked).toEqual([]);
});

test('the error of the server for a token is passed on unchanged and not retried', async () => {
  rejection = { code: 401, message: 'the join token abcdefghij expired at noon' };
  await expect(join1(token())).rejects.toThrow('the join token abcdefghij expired at noon');
  expect(asked).toHaveLength(2);
});

test('an unreachable server is skipped, and the key of the first attempt is reused', async () => {
  const files = new IdentityFiles(directory);
  const key = newPrivateKey();
  await files.saveJoiningKey(key);
  const identity = await join1(token(), ['https://127.0.0.1:1', url()]);
  expect(identity.privateKey).toBe(key);
});

test('a certificate is renewed with a new key and the same identity', async () => {
  let current = await join1(token());
  const before = current;
  const files = new IdentityFiles(directory);
  const onRenewed = (renewed: typeof current) => {
    current = renewed;
  };
  const reported: string[] = [];
  const onServers = (servers: typeof current.servers) => reported.push(...servers.map(({ name }) => name));
  const { signal } = new AbortController();
  await renew({ identity: () => current, onRenewed, onServers, files, signal }, ['https://127.0.0.1:1', url()]);
  expect(current.privateKey).not.toBe(before.privateKey);
  expect(current).toMatchObject({ clusterId: 'c1', settings: before.settings });
  expect(reported).toEqual(current.servers.map(({ name }) => name));
  expect(await files.load()).toEqual(current);
  expect(asked.at(-1)).toBe('POST /berth/v1/certificates/renew');
});

test('renewal is due at two thirds of the lifetime, plus up to 5% jitter', () => {
  const { certificate } = ca.issue('system:nodes', 'system:node:n1', 90);
  const { validFromDate, validToDate } = new X509Certificate(certificate);
  const share =
    (renewalTimeMs({ certificate, caCertificate: ca.certificate }, realWorld) - validFromDate.getTime()) /
    (validToDate.getTime() - validFromDate.getTime());
  expect(share).toBeGreaterThanOrEqual(2 / 3);
  expect(share).toBeLessThanOrEqual(2 / 3 + 1 / 20);
});

test('a certificate request is a PEM block of type CERTIFICATE REQUEST', () => {
  expect(certificateRequest(newPrivateKey(), 'n1')).toMatch(
    /^-----BEGIN CERTIFICATE REQUEST-----\n[A-Za-z0-9+/=\n]+-----END CERTIFICATE REQUEST-----\n$/,
  );
});

test('a removed node rejoins with a new token, but not with its old one', async () => {
  const before = await join1(token());
  const files = new IdentityFiles(directory);
  const dependencies = { files, world: realWorld, log: silentLog, signal: new AbortController().signal };
  const started = (text?: string) =>
    findIdentity({ name: 'n1', dataDir: directory, servers: [], token: text }, dependencies).then(
      ({ privateKey }) => privateKey,
    );
  expect(await started(token({ id: 'klmnopqrst' }))).toBe(before.privateKey);
  await files.saveRemoval(removalWith(token()));
  for (const text of [undefined, token()]) expect(await started(text)).toBe(before.privateKey);
  const joined = await started(token({ id: 'klmnopqrst' }));
  expect(joined).not.toBe(before.privateKey);
  expect(await started()).toBe(joined);
  expect(await files.loadRemoval()).toBeUndefined();
});

/** Runs the renewal of a node whose clock is so many days ahead until its first pause, and resolves to its identity before and after. */
async function renewalUntilPause(days: number, more: Partial<RenewalOptions> = {}) {
  const before = await join1(token());
  let current = before;
  const stop = new AbortController();
  const clock = { ...realWorld.clock, wallMs: () => Date.now() + days * 86_400_000 };
  const timers = { ...realWorld.timers, sleep: async () => stop.abort() };
  await keepCertificateFresh({
    identity: () => current,
    onRenewed(renewed) {
      current = renewed;
      if (asked.length > 10) stop.abort();
    },
    servers: () => [url(), 'https://127.0.0.1:1'],
    onServers: () => undefined,
    caBundleChanged: () => new Promise(() => undefined),
    files: new IdentityFiles(directory),
    world: { ...realWorld, clock, timers },
    log: silentLog,
    signal: stop.signal,
    ...more,
  });
  return { before, after: current };
}

test.each([65, -400])(
  'a node whose clock differs by %d days from its certificate renews once, then pauses',
  async (days) => {
    await renewalUntilPause(days);
    expect(asked.filter((request) => request.endsWith('/renew'))).toHaveLength(1);
  },
);

test('a certificate that expired too long ago is replaced with a token and the old key', async () => {
  rejection = { code: 401, message: 'join again with a new token', path: '/berth/v1/certificates/renew' };
  const { after, before } = await renewalUntilPause(200, { token: token() });
  expect(after.certificate).not.toBe(before.certificate);
  expect(after.privateKey).toBe(before.privateKey);
  expect(await new IdentityFiles(directory).load()).toEqual(after);
});

test('a damaged identity is reported, and a damaged joining key or removal record does not stop the agent', async () => {
  await join1(token());
  const files = new IdentityFiles(directory);
  for (const name of ['identity.json', 'joining.key', 'removed.json'])
    writeFileSync(join(directory, 'identity', name), name === 'identity.json' ? '{}' : '');
  await expect(files.load()).rejects.toThrow(`${directory}/identity/identity.json is damaged`);
  expect([await files.loadJoiningKey(), await files.loadRemoval()]).toEqual([undefined, {}]);
});

test('only one agent at a time can lock a data directory', async () => {
  {
    using _first = await lockDataDirectory(directory);
    await expect(lockDataDirectory(directory)).rejects.toThrow(
      `another agent is running with the data directory ${directory}`,
    );
  }
  using _second = await lockDataDirectory(directory);
});
