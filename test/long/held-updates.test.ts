// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, openssl

// One replica on SQLite is updated under requests through the proxies of two nodes. The tests run in order.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type ClientHttp2Session, connect } from 'node:http2';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { attempt, root, run } from '../system/support/command.ts';
import { image } from '../system/support/test-image.ts';

const host = 'notes.test';
const tls = { servername: host, rejectUnauthorized: false };
const directory = await mkdtemp(join(tmpdir(), 'berth-held-'));
const cluster = suiteWithCluster((each) =>
  each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '2', '--port', '0'),
);
afterAll(() => rm(directory, { recursive: true, force: true }));

/** It records each request, listens half a second after its start, and drops its open requests when it is stopped. */
const application = `
const database = new (require('node:sqlite').DatabaseSync)('/data/notes.db');
database.exec('pragma locking_mode = exclusive; pragma synchronous = off; create table if not exists requests (id)');
const server = require('node:http').createServer(async (request, response) => {
  const id = (await require('node:stream/consumers').text(request)) || request.url.slice(1);
  if (id === '') return response.end(database.prepare('select id from requests').all().map((row) => row.id).join());
  database.prepare('insert into requests values (?)').run(id);
  setTimeout(() => response.end(process.env.VERSION), Math.random() * 400);
});
setTimeout(() => server.listen(process.env.PORT), 500);
process.on('SIGTERM', () => process.exit(0));
`;

async function deploy(version: number, { port = 8080 } = {}) {
  const mounted = { '/node': process.execPath, '/lib': '/lib', '/lib64': '/lib64', '/usr/lib': '/usr/lib' };
  const web = {
    image,
    command: ['/node', '-e', application],
    environment: { VERSION: version, PORT: port },
    volumes: [
      'data:/data',
      ...Object.entries(mounted).map(([target, source]) => `${realpathSync(source)}:${target}:ro`),
    ],
    'x-berth-host': { host, port: 8080 },
    // Otherwise a failed release returns to the last version, and the outage ends.
    deploy: { update_config: { failure_action: 'pause' } },
  };
  const file = join(directory, 'compose.yaml');
  await writeFile(file, JSON.stringify({ services: { web }, volumes: { data: {} } }));
  return attempt(join(root, 'berth'), ['stack', 'deploy', '-c', file, 'notes'], {
    env: cluster.environment,
    timeoutMs: 300_000,
  });
}

interface Message {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
}

interface Reply {
  readonly status: number | string;
  readonly body: string;
}

function addressOf(node: string): string {
  return cluster.plan.hosts.find(({ name }) => name === node)?.address ?? '';
}

async function overHttp1(node: string, { body, ...line }: Message): Promise<Reply> {
  const sent = request({ ...tls, ...line, host: addressOf(node), headers: { host } }).end(body);
  const [response] = await once(sent, 'response');
  return { status: response.statusCode, body: await text(response) };
}

async function overHttp2(session: ClientHttp2Session, { body, method, path }: Message): Promise<Reply> {
  const stream = session.request({ ':authority': host, ':method': method, ':path': path }).end(body);
  // Node.js can end the stream of a short response before a later reader has seen its body.
  const [[headers], received] = await Promise.all([once(stream, 'response'), text(stream)]);
  return { status: headers[':status'], body: received };
}

const list = (node = 'node-1') => overHttp1(node, { method: 'GET', path: '/' });

/** Runs `action` under requests, of which each must succeed and arrive once. Returns the versions that answered. */
async function withoutFailures(action: () => Promise<unknown>): Promise<ReadonlySet<string>> {
  const replies = new Map<string, Reply>();
  let [isDone, longestMs] = [false, 0];
  const client = async (method: string, send: (message: Message) => Promise<Reply>): Promise<void> => {
    while (!isDone) {
      const [id, beganMs] = [randomUUID(), performance.now()];
      const message = method === 'GET' ? { method, path: `/${id}` } : { method, path: '/', body: id };
      const reply = await send(message).catch((error: unknown) => ({
        status: String(error),
        body: `at ${new Date().toISOString()}, after ${Math.round(performance.now() - beganMs)} ms`,
      }));
      replies.set(id, reply);
      longestMs = Math.max(longestMs, performance.now() - beganMs);
      if (reply.status !== 200) return;
    }
  };
  using sessions = new DisposableStack();
  const clients = ['node-1', 'node-2'].flatMap((node) => {
    const session = sessions.adopt(connect(`https://${addressOf(node)}`, tls), (each) => each.destroy());
    return ['GET', 'GET', 'POST', 'POST'].flatMap((method) => [
      client(method, (message) => overHttp1(node, message)),
      client(method, (message) => overHttp2(session, message)),
    ]);
  });
  await action().finally(() => {
    isDone = true;
  });
  await Promise.all(clients);
  process.stdout.write(`${replies.size} requests; the longest took ${Math.round(longestMs)} ms\n`);
  expect([...replies.values()].filter(({ status }) => status !== 200)).toEqual([]);
  const received = (await list()).body.split(',').filter((id) => replies.has(id));
  expect(received.toSorted()).toEqual([...replies.keys()].toSorted());
  return new Set(replies.values().map(({ body }) => body));
}

test('the stack serves its host name', async () => {
  const [key, certificate] = [join(directory, 'key.pem'), join(directory, 'certificate.pem')];
  const names = ['-subj', `/CN=${host}`, '-addext', `subjectAltName=DNS:${host}`];
  await run('openssl', [
    'req',
    '-x509',
    '-newkey',
    'rsa:2048',
    '-nodes',
    ...names,
    '-keyout',
    key,
    '-out',
    certificate,
  ]);
  expect(await deploy(0)).toMatchObject({ code: 0 });
  await cluster.kubectl.run(
    'create',
    'secret',
    'tls',
    `${host}-tls`,
    '-n',
    'notes',
    '--key',
    key,
    '--cert',
    certificate,
  );
  for (const node of ['node-1', 'node-2']) await expect.poll(() => list(node)).toMatchObject({ status: 200 });
});

test('20 stop-first updates fail no request, and deliver none twice', async () => {
  const versions = await withoutFailures(async () => {
    for (let version = 1; version <= 20; version += 1) expect(await deploy(version)).toMatchObject({ code: 0 });
  });
  expect(versions.size).toBe(21);
});

test('a release that listens on another port fails its deploy, and its requests stop waiting', async () => {
  const deploying = deploy(21, { port: 9090 });
  // Nodes on one machine share their connections among their proxies, and each proxy has its own time limit.
  const statuses = async () =>
    new Set((await Promise.all(Array.from({ length: 30 }, () => list()))).map(({ status }) => status));
  await expect.poll(statuses, { timeout: 120_000, interval: 6_000 }).toEqual(new Set([503]));
  const { code, stderr, stdout } = await deploying;
  expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('web accepts no connection on port 8080')]);
  // A request that waited would reach the corrected release.
  const [later, corrected] = await Promise.all([statuses(), deploy(22)]);
  expect([later, corrected.code]).toEqual([new Set([503]), 0]);
});

test('after that outage, a restart and the deletion of the pod fail no request', async () => {
  const versions = await withoutFailures(async () => {
    await cluster.berth('stack', 'restart', 'notes');
    await cluster.kubectl.run('delete', 'pods', '--all', '-n', 'notes');
  });
  expect(versions).toEqual(new Set(['22']));
});
