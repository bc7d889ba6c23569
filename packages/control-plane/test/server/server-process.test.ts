import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { connect as connectSecurely } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import {
  ApiClient,
  adminIdentity,
  freePorts,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';

// These tests run complete servers, with their own threads and processes, on a machine that may be busy.

const main = fileURLToPath(new URL('../../src/main.ts', import.meta.url));

interface Run {
  readonly process: ChildProcess;
  /** Everything printed so far. */
  output(): string;
  /** Resolves to the line that says the server is ready. */
  ready(): Promise<string>;
  /** Resolves to the exit code. */
  end(): Promise<number | null>;
}

function run(...flags: readonly string[]): Run {
  const child = spawn(process.execPath, [main, ...flags], { stdio: ['ignore', 'pipe', 'pipe'] });
  const exited = once(child, 'exit');
  let text = '';
  const ready = Promise.withResolvers<string>();
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk;
      const line = /^berth server \S+ is ready.*$/m.exec(text)?.[0];
      if (line !== undefined) ready.resolve(line);
    });
  return {
    process: child,
    output: () => text,
    ready: () => Promise.race([ready.promise, exited.then(() => Promise.reject(new Error(text)))]),
    end: async () => (await exited)[0],
  };
}

/** Simulates hung peers: one connection before its handshake and one after it, neither of which ever closes. */
async function hangingConnections(port: number, kubeconfigPath: string): Promise<readonly Socket[]> {
  const { certificate: cert, privateKey: key } = await adminIdentity(kubeconfigPath);
  const open = (): Socket => connect({ host: '127.0.0.1', port, allowHalfOpen: true }).on('error', () => undefined);
  const plain = open();
  await once(plain, 'connect');
  const ALPNProtocols = ['h2', 'http/1.1'];
  const secured = connectSecurely({ socket: open(), cert, key, ALPNProtocols, rejectUnauthorized: false });
  await once(secured, 'secureConnect');
  return [plain, secured.on('error', () => undefined)];
}

test('a usage error exits with code 2 and a message', async () => {
  const server = run('--listen', 'nowhere');
  expect(await server.end()).toBe(2);
  expect(server.output()).toBe(
    'berth server: --listen must look like "0.0.0.0:6443" or "[::]:6443", got "nowhere"\nberth server --help lists all flags\n',
  );
});

test('a server reports readiness, keeps acknowledged writes through SIGKILL, and stops gracefully on SIGTERM, even if its peers hang', async () => {
  await using directory = await temporaryDirectory();
  const [api, gateway, peer] = await freePorts(3);
  const flags = ['--name', 's1', '--data-dir', directory.path, '--listen', `127.0.0.1:${api}`, '--log-level', 'warn'];
  flags.push('--gateway-listen', `127.0.0.1:${gateway}`, '--peer-listen', `127.0.0.1:${peer}`);
  const url = `https://127.0.0.1:${api}`;
  const kubeconfigPath = `${directory.path}/admin.kubeconfig`;

  const first = run(...flags);
  expect(await first.ready()).toBe(`berth server s1 is ready: ${url}, kubeconfig ${kubeconfigPath}`);
  const admin = await ApiClient.admin({ url, kubeconfigPath });
  const path = '/api/v1/namespaces/default/configmaps';
  await admin.until('/api/v1/namespaces/default', ({ status }) => status === 200);
  const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'kept' } };
  expect((await admin.send(path, { method: 'POST', body })).status).toBe(201);
  first.process.kill('SIGKILL');
  await first.end();

  // A member needs no token any more: its file may have been removed.
  const second = run(...flags, '--join', url, '--token-file', `${directory.path}/removed.token`);
  await second.ready();
  expect((await admin.get(`${path}/kept`)).status).toBe(200);
  using hanging = new DisposableStack();
  for (const port of [api, gateway, peer])
    for (const socket of await hangingConnections(port as number, kubeconfigPath))
      hanging.defer(() => socket.destroy());
  const events = new PassThrough();
  const watched = admin.download(`${path}?watch=true`, events);
  await once(events, 'data');
  second.process.kill('SIGTERM');
  // An interrupted watch is an error for its client.
  await expect(watched).resolves.toBeUndefined();
  expect(await second.end()).toBe(0);

  const other = run(...flags, '--pod-cidr', '10.9.0.0/16');
  expect(await other.end()).toBe(1);
  expect(other.output()).toBe(
    'berth server: cannot start: podCidr was set to 10.244.0.0/16 when the cluster was created and cannot be changed to 10.9.0.0/16\n',
  );
});

test('a server whose data directory has become empty creates no second cluster until its marker is deleted', async () => {
  await using directory = await temporaryDirectory();
  const dataDir = `${directory.path}/data`;
  const [api, gateway, peer] = await freePorts(3);
  const flags = ['--name', 's1', '--data-dir', dataDir, '--listen', `127.0.0.1:${api}`, '--log-level', 'warn'];
  flags.push('--gateway-listen', `127.0.0.1:${gateway}`, '--peer-listen', `127.0.0.1:${peer}`);
  const outcome = async (): Promise<string> => {
    const server = run(...flags);
    const line = await server.ready().catch(({ message }: Error) => message);
    server.process.kill('SIGKILL');
    await server.end();
    return line;
  };
  expect(await outcome()).toContain('s1 is ready');
  await rm(dataDir, { recursive: true });
  await mkdir(dataDir);
  expect(await outcome()).toMatch(/cannot start: \S+ holds no cluster, but \S+data\.marker says .* mount it\./);
  expect(await readdir(dataDir)).toEqual([]);
  await rm(`${dataDir}.marker`);
  expect(await outcome()).toContain('s1 is ready');
});
