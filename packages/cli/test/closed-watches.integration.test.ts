import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { deleteObjects } from '../src/commands/delete.ts';
import { get } from '../src/commands/get.ts';
import { recordingTerminal, serverTls } from './cluster-fixture.ts';

/** The expected requests and their response lines. The server closes every response, including watches. */
type Script = readonly (readonly [request: string, ...answer: readonly object[]])[];

let tls: Awaited<ReturnType<typeof serverTls>>;
beforeAll(async () => {
  tls = await serverTls();
});

const servers: Server[] = [];
afterAll(async () => {
  for (const server of servers) {
    server.closeAllConnections();
    await new Promise((closed) => server.close(closed));
  }
});

/** A client of a server that serves ConfigMaps from its script and rejects all other requests. */
async function scripted(script: Script): Promise<{ readonly client: ApiClient; readonly left: () => number }> {
  const remaining = [...script];
  const resource = { resource: 'configmaps', singularResource: 'configmap', responseKind: { kind: 'ConfigMap' } };
  const core = { metadata: {}, versions: [{ version: 'v1', resources: [{ ...resource, scope: 'Namespaced' }] }] };
  const server = createServer(tls, (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'https://server');
    if (pathname === '/api' || pathname === '/apis') {
      response.end(JSON.stringify({ items: pathname === '/api' ? [core] : [] }));
      return;
    }
    const from = searchParams.has('watch') ? ` from ${searchParams.get('resourceVersion')}` : '';
    const asked = `${searchParams.has('watch') ? 'WATCH' : request.method}${from}`;
    const [expected, ...answer] = remaining.shift() ?? [];
    if (asked !== expected) response.statusCode = 500;
    response.end(asked === expected ? answer.map((line) => `${JSON.stringify(line)}\n`).join('') : `not ${asked}`);
  });
  servers.push(server);
  await new Promise<void>((open) => server.listen(0, '127.0.0.1', open));
  const client = new ApiClient({
    server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    ca: tls.ca,
    clientCertificate: undefined,
    clientKey: undefined,
    token: undefined,
    namespace: 'default',
  });
  return { client, left: () => remaining.length };
}

const listed = (resourceVersion: string, ...uids: readonly string[]): object => ({
  metadata: { resourceVersion },
  items: uids.map((uid) => ({ metadata: { name: 'a', uid } })),
});

test('delete lists again when its watch closes, and finishes once the name belongs to another object', async () => {
  const { client, left } = await scripted([
    ['DELETE', { metadata: { name: 'a', uid: 'old' } }],
    ['GET', listed('5', 'old')],
    ['WATCH from 5'],
    ['GET', listed('7', 'new')],
  ]);
  using _client = client;
  await expect(deleteObjects(client, recordingTerminal(), ['configmap', 'a'], { wait: true })).resolves.toBe(0);
  expect(left()).toBe(0);
});

const table = (resourceVersion: string, ...names: readonly string[]): object => ({
  columnDefinitions: [{ name: 'Name', priority: 0 }],
  metadata: { resourceVersion },
  rows: names.map((name) => ({ cells: [name], object: { metadata: { name } } })),
});

test('get -w resumes after a watch closes, and prints nothing twice', async () => {
  const { client, left } = await scripted([
    ['GET', table('5', 'a')],
    ['WATCH from 5', { type: 'ADDED', object: table('6', 'b') }, { type: 'BOOKMARK', object: table('9') }],
    ['WATCH from 9', { type: 'ADDED', object: table('10', 'c') }],
    ['WATCH from 10', { type: 'ERROR', object: { message: 'that is all' } }],
  ]);
  using _client = client;
  const terminal = recordingTerminal();
  await expect(get(client, terminal, ['configmap'], { watch: true })).rejects.toThrow('that is all');
  expect(terminal.take().out).toEqual(['NAME', 'a', 'b', 'c']);
  expect(left()).toBe(0);
});
