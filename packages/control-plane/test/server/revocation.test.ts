import { readFile } from 'node:fs/promises';
import { request } from 'node:https';
import { untilResult } from '@berth/testing';
import { realWorld } from '@berth/world';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  ApiClient,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { TestCluster } from '../../../../test/support/control-plane/test-cluster.ts';
import { type JoinClusterOptions, JoinError, type Joined, joinCluster } from '../../src/join/join-client.ts';
import { type CertificateAuthority, certificateAuthority } from '../../src/pki/certificate-authority.ts';
import type { Identity } from '../../src/pki/identity.ts';
import { createCertificateRequest, generateKeyPair } from '../../src/pki/x509.ts';
import {
  type Answer,
  type Endpoint,
  endpoints,
  type ServerAddresses,
  type TestClient,
} from './authenticated-endpoints.ts';

type Kind =
  'an administrator' | 'an administrator without a record' | 'a node' | 'a server' | 'a server without a record';

/** The endpoints that each kind of client may use until it is revoked. */
const ownEndpoints: Readonly<Record<Kind, readonly Endpoint[]>> = {
  'an administrator': ['the API', 'the routes that work without a quorum'],
  'an administrator without a record': ['the API', 'the routes that work without a quorum'],
  'a node': ['sessions of agents', 'streams of agents', 'renewal'],
  'a server': ['the API', 'queries between servers', 'requests to agents of other servers', 'the Raft transport'],
  'a server without a record': ['the API', 'queries between servers', 'reports between servers', 'the Raft transport'],
};
const kinds = Object.keys(ownEndpoints) as Kind[];

/** A key that was never registered can join with a token like any new key. */
const everyEndpoint = (kind: Kind): readonly Endpoint[] =>
  (Object.keys(endpoints) as Endpoint[]).filter(
    (endpoint) => endpoint !== 'joining with the old key' || !kind.endsWith('without a record'),
  );

let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let cluster: TestCluster;
let agentToken: string;
let callers: Readonly<Record<Kind, TestClient>>;
beforeAll(async () => {
  directory = await temporaryDirectory();
  cluster = await TestCluster.start(directory.path);
  const admin = await cluster.admin('s1');
  agentToken = (await admin.send('/berth/v1/tokens', { method: 'POST', body: { role: 'agent' } })).body.token;
  const ca = await caOf('s1');
  callers = {
    'an administrator': await newAdmin(admin, ca, 'jane'),
    'an administrator without a record': await certified(ca, { kind: 'admin', name: 'berth-admin' }),
    'a node': { name: 'n1', ...(await join('s1', { token: agentToken, name: 'n1' })) },
    'a server': await newServer(admin, 's4'),
    // Since it joined it has renewed its certificate, with another key.
    'a server without a record':
      (await newServer(admin, 's0')) && (await certified(ca, { kind: 'server', name: 's0' })),
  };
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await directory[Symbol.asyncDispose]();
});

const urlOf = (name: string): string => `https://127.0.0.1:${cluster.member(name).ports[0]}`;

function addressesOf(name: string): ServerAddresses {
  const [, gateway, peers] = cluster.member(name).ports;
  return { apiUrl: urlOf(name), gateway: `127.0.0.1:${gateway}`, peers: `127.0.0.1:${peers}`, agentToken };
}

/** The CA, which every server has on disk. */
async function caOf(name: string): Promise<CertificateAuthority> {
  const pki = `${cluster.member(name).dataDir}/pki`;
  const [certificate, privateKey] = await Promise.all(
    ['ca.crt', 'ca.key'].map((file) => readFile(`${pki}/${file}`, 'utf8')),
  );
  return certificateAuthority(realWorld, { certificate: certificate ?? '', privateKey: privateKey ?? '' });
}

/** Issues a certificate without a record, as earlier versions did. */
async function certified(ca: CertificateAuthority, identity: Identity): Promise<TestClient> {
  const { privateKey, publicKey } = await generateKeyPair();
  const certificate = await ca.issue(identity, publicKey, [identity.name]);
  return { name: identity.name, caCertificate: ca.certificate, certificate, privateKey };
}

async function newAdmin(admin: ApiClient, ca: CertificateAuthority, name: string): Promise<TestClient> {
  const keys = await generateKeyPair();
  const certificateRequest = await createCertificateRequest(keys, name);
  const { body } = await admin.send('/berth/v1/admins', { method: 'POST', body: { name, certificateRequest } });
  const certificate = String(body['certificate']);
  return { name, caCertificate: ca.certificate, certificate, privateKey: keys.privateKey };
}

/** A member that never starts. */
async function newServer(admin: ApiClient, name: string): Promise<TestClient> {
  const { body } = await admin.send('/berth/v1/tokens', { method: 'POST', body: { role: 'server' } });
  const server = {
    apiAddress: '127.0.0.1:1',
    gatewayAddress: '127.0.0.1:1',
    peerAddress: '127.0.0.1:1',
    directoryId: realWorld.random.uuid(),
    alternativeNames: [],
  };
  return { name, ...(await join('s1', { token: body.token, name, server })) };
}

/** Retries during an election, as real machines do. */
async function join(server: string, options: Omit<JoinClusterOptions, 'url' | 'keys'>): Promise<Joined> {
  const keys = await generateKeyPair();
  const attempt = (): Promise<Joined | JoinError> =>
    joinCluster({ ...options, url: urlOf(server), keys }).catch((error: unknown) => {
      if (error instanceof JoinError && error.retry) return error;
      throw error;
    });
  return (await untilResult(attempt, (outcome) => !(outcome instanceof JoinError))) as Joined;
}

/** Tries the given endpoints on every running server, and returns a line for each unexpected result. */
async function others(wanted: Answer, kind: Kind, asked: readonly Endpoint[]): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const server of cluster.running.keys())
    for (const endpoint of asked) {
      // An election may be going on.
      const answer = await untilResult(
        () => endpoints[endpoint](addressesOf(server), callers[kind]),
        (each) => each !== 'unavailable',
      );
      if (answer !== wanted) lines.push(`${server}, ${endpoint}: ${answer}`);
    }
  return lines;
}

test.each(kinds)('%s is accepted at its own endpoints', async (kind) => {
  expect(await others('accepted', kind, ownEndpoints[kind])).toEqual([]);
});

describe('revocation', () => {
  test('while one server is down closes open connections on the others', async () => {
    await cluster.stop('s2');
    const admin = await cluster.admin('s1');
    await admin.until('/api/v1/namespaces/default', ({ status: code }) => code === 200);
    const watch = openWatch(urlOf('s3'), callers['an administrator']);
    await watch.opened;
    using agent = new ScriptedAgent(cluster.gatewayOf('s3'), 'n1', callers['a node']);
    agent.hello();
    agent.keepAlive();
    await agent.next('synced');
    for (const [method, path] of [
      ['DELETE', '/berth/v1/admins/jane'],
      ['DELETE', '/berth/v1/admins/berth-admin'],
      ['POST', '/berth/v1/nodes/n1/remove'],
      ['POST', '/berth/v1/members/s4/remove'],
      ['POST', '/berth/v1/members/s0/remove'],
    ] as const)
      expect(await admin.send(path, { method }), path).toMatchObject({ status: 200 });
    await watch.ended;
    expect((await agent.end())?.code).toBe(status.UNAUTHENTICATED);
  });

  test('the server that was down accepts no client before it has loaded the revocations, even for cached data', async () => {
    await cluster.stopAll();
    const alone = await startTestServer({ ...cluster.member('s2'), flags: cluster.flags });
    cluster.running.set('s2', alone);
    const { certificate, privateKey } = callers['an administrator'];
    const client = new ApiClient(alone.url, { certificate, privateKey });
    const { body, status: code } = await client.get('/api/v1/namespaces?consistency=stale');
    await Promise.all(['s1', 's3'].map((name) => cluster.run(name)));
    await alone.ready();
    expect([code, body.message]).toEqual([
      503,
      expect.stringContaining('cannot reach a quorum to load the list of revoked certificates'),
    ]);
    // The connection closes as soon as the server has the revocation, so a new connection gives the result.
    const path = '/api/v1/namespaces?consistency=stale';
    const known = await client.until(path, ({ status }) => status !== 503).catch(() => client.get(path));
    expect(known.status).toBe(401);
  });

  test.each(kinds)('%s is rejected at every endpoint of every server', async (kind) => {
    expect(await others('rejected', kind, everyEndpoint(kind))).toEqual([]);
  });

  test('persists after all servers are restarted', async () => {
    const names = [...cluster.running.keys()];
    await cluster.stopAll();
    await Promise.all(names.map((name) => cluster.run(name)));
    for (const kind of kinds) expect(await others('rejected', kind, everyEndpoint(kind)), kind).toEqual([]);
  });

  test('does not affect the kubeconfigs of the servers themselves', async () => {
    for (const name of cluster.running.keys())
      expect((await (await cluster.admin(name)).get('/api/v1/namespaces')).status).toBe(200);
  });

  test('a revoked node can rejoin with another key', async () => {
    const identity = await join('s2', { token: agentToken, name: 'n1' });
    using agent = new ScriptedAgent(cluster.gatewayOf('s3'), 'n1', identity);
    agent.hello();
    agent.keepAlive();
    await agent.next('synced');
    expect(await others('rejected', 'a node', ['sessions of agents', 'renewal'])).toEqual([]);
  });
});

test('a node whose object was deleted is rejected until it rejoins, and keeps its cordon', async () => {
  const admin = await cluster.admin('s1');
  const path = '/api/v1/nodes/n2';
  const identity = await join('s1', { token: agentToken, name: 'n2' });
  using agent = new ScriptedAgent(cluster.gatewayOf('s3'), 'n2', identity);
  agent.hello();
  agent.keepAlive();
  await admin.until(path, ({ status: code }) => code === 200);
  const headers = { 'content-type': 'application/merge-patch+json' };
  await admin.send(path, { method: 'PATCH', headers, body: { spec: { unschedulable: true } } });
  expect((await admin.send(path, { method: 'DELETE' })).status).toBe(200);
  expect((await agent.end())?.details).toMatch(/^node n2 was removed at .*: to rejoin the node, create a token/);
  using again = new ScriptedAgent(cluster.gatewayOf('s1'), 'n2', identity);
  again.hello();
  expect((await again.end())?.code).toBe(status.UNAUTHENTICATED);
  expect((await admin.get(path)).status).toBe(404);
  using rejoined = new ScriptedAgent(
    cluster.gatewayOf('s1'),
    'n2',
    await join('s1', { token: agentToken, name: 'n2' }),
  );
  rejoined.hello();
  rejoined.keepAlive();
  const { body } = await admin.until(path, ({ status: code }) => code === 200);
  expect(body.spec).toMatchObject({ unschedulable: true });
});

test('a node that was removed for its absence is told so, and its successor is not cordoned', async () => {
  const admin = await cluster.admin('s1');
  const path = '/api/v1/nodes/n3';
  const identity = await join('s1', { token: agentToken, name: 'n3' });
  const conditions = [{ type: 'Ready', status: 'Unknown', lastTransitionTime: '2026-01-01T00:00:00Z' }];
  const metadata = { name: 'n3', annotations: { 'berth.dev/remove-after': '15m' } };
  await admin.send('/api/v1/nodes', {
    method: 'POST',
    body: { metadata, spec: { unschedulable: true }, status: { conditions } },
  });
  // The controller would first wait for a minute.
  await admin.send(path, { method: 'DELETE' });
  using returned = new ScriptedAgent(cluster.gatewayOf('s1'), 'n3', identity);
  returned.hello();
  expect((await returned.end())?.details).toMatch(
    /^node n3 was removed at .*, because it was lost for longer than its --remove-after 15m: to rejoin/,
  );
  using successor = new ScriptedAgent(
    cluster.gatewayOf('s1'),
    'n3',
    await join('s1', { token: agentToken, name: 'n3' }),
  );
  successor.hello();
  successor.keepAlive();
  const { body } = await admin.until(path, ({ status: code }) => code === 200);
  expect(body.spec).not.toHaveProperty('unschedulable');
});

/** Watches all namespaces. */
function openWatch(
  url: string,
  { caCertificate: ca, certificate: cert, privateKey: key }: TestClient,
): { readonly opened: Promise<void>; readonly ended: Promise<void> } {
  const opened = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<void>();
  request(`${url}/api/v1/namespaces?watch=true`, { agent: false, ca, cert, key }, (response) => {
    response.once('data', () => opened.resolve());
    response.once('error', () => ended.resolve());
    response.once('close', () => ended.resolve());
  })
    .on('error', opened.reject)
    .end();
  return { opened: opened.promise, ended: ended.promise };
}
