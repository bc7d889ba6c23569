import { once } from 'node:events';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import { afterEach, expect, test, vi } from 'vitest';
import { commonVersion } from '../../src/engine/docker-connection.ts';
import { DockerEngine } from '../../src/engine/docker-engine.ts';
import { drainProgress } from '../../src/engine/docker-images.ts';
import { incompatibilitiesOf } from '../../src/engine/docker-info.ts';
import { imageDirectoryOf } from '../../src/node/host-facts.ts';

/** A fake engine socket. Requests for which the handler returns undefined get no response. */
async function engineSocket(answer: (path: string) => object | undefined) {
  const socketPath = join(tmpdir(), `berth-engine-${process.pid}-${Math.random().toString(36).slice(2)}.sock`);
  const asked: string[] = [];
  const server = createServer((request, response) => {
    asked.push(request.url ?? '');
    const body = answer(request.url ?? '');
    if (body !== undefined) response.setHeader('content-type', 'application/json').end(JSON.stringify(body));
  });
  await new Promise<void>((resolve) => server.listen(socketPath, resolve));
  return {
    socketPath,
    asked,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

afterEach(() => vi.unstubAllEnvs());

test('an engine that accepts requests and never responds counts as unreachable', async () => {
  await using socket = await engineSocket(() => undefined);
  const engine = new DockerEngine({ socketPath: socket.socketPath, world: realWorld, requestTimeoutMs: 20 });
  await expect(engine.list({})).rejects.toMatchObject({ code: 'unreachable' });
});

test('the configured socket is used regardless of DOCKER_HOST', async () => {
  vi.stubEnv('DOCKER_HOST', 'tcp://127.0.0.1:9');
  await using socket = await engineSocket(() => []);
  expect(await new DockerEngine({ socketPath: socket.socketPath, world: realWorld }).list({})).toEqual([]);
});

test('requests use an API version that both sides support', async () => {
  await using socket = await engineSocket((path) =>
    path.endsWith('/version') ? { ApiVersion: '1.41', MinAPIVersion: '1.12' } : { ServerVersion: '20.10' },
  );
  await new DockerEngine({ socketPath: socket.socketPath, world: realWorld }).info();
  expect(socket.asked).toEqual(['/version', '/v1.41/info']);
});

test.each([
  { what: 'an older engine', newest: '1.41', oldest: '1.12', wanted: '1.41' },
  { what: 'an engine with the newest known version', newest: '1.50', oldest: '1.24', wanted: '1.50' },
  { what: 'a newer engine', newest: '1.51', oldest: '1.44', wanted: '1.50' },
  { what: 'an engine that dropped all known versions', newest: '1.70', oldest: '1.60', wanted: '1.60' },
])('API version: $what', ({ newest, oldest, wanted }) => {
  expect(commonVersion(newest, oldest)).toBe(wanted);
});

test('an engine with userns-remap or in rootless mode is rejected with advice', () => {
  expect(incompatibilitiesOf(['name=apparmor', 'name=seccomp,profile=default', 'name=cgroupns'])).toEqual([]);
  expect(incompatibilitiesOf(['name=userns'])[0]).toContain('userns-remap');
  expect(incompatibilitiesOf(['name=rootless'])[0]).toContain('rootless mode');
});

async function infoOf(info: object) {
  await using socket = await engineSocket((path) => (path.endsWith('/version') ? { ApiVersion: '1.41' } : info));
  return await new DockerEngine({ socketPath: socket.socketPath, world: realWorld }).info();
}

test('the Docker snap is rejected with advice', async () => {
  const { hindrances } = await infoOf({ DockerRootDir: '/var/snap/docker/common/var-lib-docker' });
  expect(hindrances).toEqual([expect.stringContaining('it is the Docker snap')]);
});

const snapshotter = { DriverStatus: [['driver-type', 'io.containerd.snapshotter.v1']] };

test.each([
  [{ DriverStatus: [['Backing Filesystem', 'extfs']] }, '', '/data/docker'],
  [snapshotter, '[plugins.x]\nroot = "/other"', '/var/lib/containerd'],
  [snapshotter, 'version = 2\n# root = "/old"\nroot = "/data/containerd"', '/data/containerd'],
  [{ ...snapshotter, Containerd: { Address: '/var/run/docker/containerd/containerd.sock' } }, '', '/data/docker'],
])('an engine with %j and the containerd configuration %j keeps its images in %s', async (info, config, wanted) => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'berth-containerd-'));
  await mkdir(join(root.path, 'etc/containerd'), { recursive: true });
  await writeFile(join(root.path, 'etc/containerd/config.toml'), config);
  expect(await imageDirectoryOf(await infoOf({ DockerRootDir: '/data/docker', ...info }), root.path)).toBe(wanted);
});

test('lines that the engine only repeats are not progress of a pull', async () => {
  const line = (id: string, current: number) => Buffer.from(`${JSON.stringify({ id, progressDetail: { current } })}\n`);
  async function* progress() {
    yield* [line('a', 1), line('b', 1), line('a', 1), line('b', 1), line('a', 2), line('b', 1)];
  }
  let count = 0;
  await drainProgress(progress(), () => count++);
  expect(count).toBe(3);
});

test('a cancelled pull closes its connection to the engine', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'berth-pull-'));
  const socketPath = join(root.path, 'socket');
  const closed = Promise.withResolvers<void>();
  await using server = createServer((_request, response) => {
    response.on('close', closed.resolve).write('{"id":"a","status":"Downloading"}\n');
  });
  await once(server.listen(socketPath), 'listening');
  const cancel = new AbortController();
  const watcher = { signal: cancel.signal, onProgress: () => cancel.abort() };
  await expect(
    new DockerEngine({ socketPath, world: realWorld }).pullImage('web', undefined, watcher),
  ).rejects.toThrow();
  await closed.promise;
});

test.each([
  { what: 'old engines', line: { error: 'denied', errorDetail: { message: 'denied' } } },
  { what: 'new engines', line: { errorDetail: { message: 'denied' } } },
])('a pull that fails after its response has begun is an error: $what', async ({ line }) => {
  async function* progress() {
    yield Buffer.from(`{"status":"Pulling"}\n${JSON.stringify(line)}\n`);
  }
  await expect(drainProgress(progress())).rejects.toMatchObject({ code: 'registry', message: 'denied' });
});
