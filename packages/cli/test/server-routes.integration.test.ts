import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { CertificateTrust } from '@berth/world';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { ApiClient, ServerUnreachable } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import type { SavedServer } from '../src/client/saved-servers.ts';
import { connectToAny } from '../src/client/server-routes.ts';
import { addContext, forgetServer } from '../src/remote/saved-context.ts';
import { type ClusterFixture, openCluster } from './cluster-fixture.ts';
import { sshStandIn } from './ssh-stand-in.ts';

let cluster: ClusterFixture;
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const refused = 'https://127.0.0.1:1';
const request = { path: '/api/v1/namespaces/default' };
const through = ({ server }: ClusterFixture, destination = 'me@up') => ({
  destination,
  options: [],
  forward: new URL(server.url).host,
});

function setUp(servers: readonly SavedServer[]) {
  const { root, script } = sshStandIn();
  const relay = 'process.stdin.pipe(net.connect(process.argv[1].split(":")[1], "127.0.0.1")).pipe(process.stdout)';
  script(
    'bin/ssh',
    `while [ "$1" != -W ]; do shift; done; echo >>${root}/called
[ "$4" = me@up ] || { echo "No route to host" >&2; exit 255; }
exec '${process.execPath}' -e '${relay}' "$2"`,
  );
  vi.stubEnv('PATH', `${root}/bin:${process.env['PATH']}`);
  const path = join(root, 'config');
  addContext(path, 'test', readFileSync(cluster.kubeconfig, 'utf8'), { selectedAt: '', servers });
  return {
    open: () => new ApiClient(loadKubeconfig(path)),
    hasCalledSsh: () => existsSync(join(root, 'called')),
    sshCalls: () => readFileSync(join(root, 'called')).length,
  };
}

/** Never answers, like a port whose packets are dropped. */
async function silentUrl(): Promise<string> {
  const listener = createServer((socket) => socket.on('error', () => undefined).resume());
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void listener.close());
  return `https://127.0.0.1:${(listener.address() as AddressInfo).port}`;
}

/** A request that waits for a timer now hangs. */
function stopTimers(): void {
  const never = () => setInterval(() => undefined, 2 ** 30).unref();
  const spy = vi.spyOn(globalThis, 'setTimeout').mockImplementation(never as never);
  onTestFinished(() => spy.mockRestore());
}

test('requests and WebSockets pass a lost server, and reach the next through SSH', async () => {
  const lost = { name: 'a', url: refused, ssh: through(cluster, 'me@down') };
  using client = setUp([lost, { name: 'b', url: refused, ssh: through(cluster) }]).open();
  expect(await Promise.all([client.json(request), client.json(request)])).toMatchObject(
    Array(2).fill({ kind: 'Namespace' }),
  );
  const exec = {
    path: `${request.path}/pods/absent/exec`,
    query: { command: 'a', stdout: true },
    protocol: 'v5.channel.k8s.io',
  };
  await expect(client.webSocket(exec)).rejects.toMatchObject({ code: 404 });
  // A question for one server must not be answered by another.
  const only = await client.atServer({ name: 'a', apiAddress: '127.0.0.1:1' });
  await expect(only.json(request)).rejects.toThrow(/ECONNREFUSED.*ssh me@down: No route to host/s);
});

test('a server without a leader is used only if no other is ready', async () => {
  const [cert, key] = ['crt', 'key'].map((part) => readFileSync(join(cluster.dataDir, `pki/server.${part}`)));
  await using cutOff = createHttpsServer({ cert, key }, (_request, response) =>
    response.writeHead(500).end('no leader'),
  );
  await once(cutOff.listen(0, '127.0.0.1'), 'listening');
  const first = { name: 'a', url: `https://127.0.0.1:${(cutOff.address() as AddressInfo).port}` };
  using client = setUp([first, { name: 'b', url: cluster.server.url }]).open();
  expect(await client.json(request)).toMatchObject({ kind: 'Namespace' });
  using alone = setUp([first, { name: 'b', url: refused }]).open();
  await expect(alone.json(request)).rejects.toMatchObject({ code: 500 });
});

test('a removed server leaves the context, also as the address for other clients', () => {
  const kept = { name: 'b', url: cluster.server.url };
  const { open } = setUp([{ name: 'a', url: refused }, kept]);
  using before = open();
  forgetServer(before.access, 'a');
  using after = open();
  expect(after.access).toMatchObject({ server: kept.url, servers: [kept] });
});

test('a server of another cluster is refused, directly and through SSH', async () => {
  await using other = await openCluster();
  using client = setUp([{ name: 'a', url: other.server.url, ssh: through(other) }]).open();
  await expect(client.json(request)).rejects.toThrow(/not trusted.*ssh me@up: .*not trusted/s);
});

test('a kubeconfig cannot make ssh run a program', () => {
  for (const change of [
    { options: ['ProxyCommand=true'] },
    { options: ['ProxyJump=a;true'] },
    { destination: '-oPort=1' },
  ])
    expect(setUp([{ name: 'a', url: refused, ssh: { ...through(cluster), ...change } }]).open).toThrow(
      'only the SSH options',
    );
});

// These tests come last, because the server's timers may stop too.
test('only the first command waits for a dropped port', async () => {
  const url = await silentUrl();
  const { open } = setUp([
    { name: 'a', url },
    { name: 'b', url, ssh: through(cluster) },
  ]);
  using first = open();
  await first.json(request);
  stopTimers();
  using second = open();
  expect(await second.json({ path: '/version' })).toHaveProperty('gitVersion');
});

test('an open port needs no SSH', async () => {
  const { hasCalledSsh, open } = setUp([{ name: 'a', url: cluster.server.url, ssh: through(cluster) }]);
  stopTimers();
  using client = open();
  await client.json({ path: '/version' });
  expect(hasCalledSsh()).toBe(false);
});

test('a request can be aborted during the search for a route', async () => {
  using client = setUp([{ name: 'a', url: await silentUrl() }]).open();
  stopTimers();
  await expect(client.json({ ...request, signal: AbortSignal.timeout(1) })).rejects.toThrow(ServerUnreachable);
});

test('concurrent reads, dry runs and a following WebSocket share one SSH connection', async () => {
  const { open, sshCalls } = setUp([{ name: 'a', url: refused, ssh: through(cluster) }]);
  const path = `${request.path}/configmaps`;
  const data = { text: 'größe'.repeat(100_000) };
  for (const name of ['large-1', 'large-2'])
    await cluster.client.json({ method: 'POST', path, body: { metadata: { name }, data } });
  using client = open();
  const trial = {
    method: 'POST',
    path,
    query: { dryRun: 'All' },
    body: { metadata: { name: 'trial' }, data },
  } as const;
  const requests = [{ path }, { path: `${path}/absent` }, trial, { path }, request];
  const answers = await Promise.all(requests.map((each) => client.json(each).catch((error: unknown) => error)));
  const list = await cluster.client.json<{ items: object }>({ path });
  expect(answers).toMatchObject([
    { items: list.items },
    { code: 404 },
    { data },
    { items: list.items },
    { kind: 'Namespace' },
  ]);
  const exec = { path: `${request.path}/pods/absent/exec`, query: { command: 'a', stdout: true } };
  await expect(client.webSocket({ ...exec, protocol: 'v5.channel.k8s.io' })).rejects.toMatchObject({ code: 404 });
  expect(sshCalls()).toBe(1);
});

test('the reads of a shared connection that is cut are repeated', async () => {
  const [cert, key] = ['crt', 'key'].map((part) => readFileSync(join(cluster.dataDir, `pki/server.${part}`)));
  let first: unknown;
  await using server = createHttpsServer({ cert, key }, ({ socket, url }, response) => {
    first ??= socket;
    if (socket === first) response.write('{"cut', () => socket.destroy());
    else response.end(JSON.stringify(url));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  using client = setUp([{ name: 'a', url: `https://127.0.0.1:${(server.address() as AddressInfo).port}` }]).open();
  const paths = ['/api/v1/pods', '/api/v1/nodes'];
  expect(await Promise.all(paths.map((path) => client.json({ path })))).toEqual(paths);
});

test('a connection through SSH is closed as soon as the server has ended it', async () => {
  const servers = [{ name: 'a', url: refused, ssh: through(cluster) }];
  setUp(servers);
  const trust = new CertificateTrust({ ca: loadKubeconfig(cluster.kubeconfig).ca });
  const { socket } = await connectToAny(servers, trust, new AbortController().signal);
  onTestFinished(() => void socket.destroy());
  socket.write('GET /readyz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
  await once(socket.resume(), 'end');
  expect(socket.destroyed).toBe(true);
});
