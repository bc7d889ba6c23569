import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { defaultTopology, planCluster } from '../src/dev/cluster-plan.ts';
import { devDirectory, emptyState, writeState } from '../src/dev/cluster-state.ts';
import { hostEngineSocket } from '../src/dev/host-engine.ts';
import { berthProgram, installationDirectory } from '../src/installation.ts';
import type { Outcome } from './simulated-cluster.ts';

const small = ['--dcs', '2', '--nodes', '1', '--port', '0'];

/** A checkout whose packages count as installed, so that the scripts never run `npm ci` on the real one. */
function linkedCheckout(path: string): string {
  cpSync(join(installationDirectory, 'scripts'), join(path, 'scripts'), { recursive: true });
  symlinkSync(join(installationDirectory, 'packages'), join(path, 'packages'));
  mkdirSync(join(path, 'node_modules/.bin'), { recursive: true });
  symlinkSync(process.execPath, join(path, 'node_modules/.bin/node'));
  for (const file of ['package-lock.json', 'node_modules/.package-lock.json'])
    writeFileSync(join(path, file), '{"packages":{}}');
  return path;
}

/** A user whose DOCKER_HOST is a socket in a temporary directory, so that nothing reaches the machine's engine. */
async function newUser(more: Readonly<Record<string, string>> = {}) {
  await using parts = new AsyncDisposableStack();
  const { path } = parts.use(await temporaryDirectory('first-run'));
  const [directory, socket] = [join(path, 'dev'), join(path, 'docker.sock')];
  const own = { HOME: path, TMPDIR: path, BERTH_DEV_DIR: directory, DOCKER_HOST: `unix://${socket}` };
  const { NODE_COMPILE_CACHE, PATH } = process.env;
  const env = { NODE_COMPILE_CACHE, PATH, ...own, ...more };
  const run = (program: string, args: readonly string[]): Promise<Outcome> =>
    new Promise((resolve) => {
      execFile(program, args, { env }, (error, stdout, stderr) =>
        resolve({ code: Number(error?.code ?? 0), stdout, stderr }),
      );
    });
  const checkout = linkedCheckout(join(path, 'checkout'));
  const berth = (...args: readonly string[]) => run(berthProgram, args);
  const npmRun = (script: string, ...args: readonly string[]) =>
    run(process.execPath, [join(checkout, `scripts/${script}.mjs`), ...args]);
  const all = parts.move();
  return { all, berth, directory, npmRun, socket, [Symbol.asyncDispose]: () => all.disposeAsync() };
}

async function serveEngineInfo({ all, socket }: Awaited<ReturnType<typeof newUser>>, info: object): Promise<void> {
  const body = JSON.stringify({ ApiVersion: '1.47', MinAPIVersion: '1.24', ServerVersion: '28.0.0', ...info });
  const engine = createServer((request, response) => {
    const isKnown = /\/(?:info|version|_ping)\b/.test(request.url ?? '');
    response.writeHead(isKnown ? 200 : 404, { 'content-type': 'application/json' }).end(isKnown ? body : '{}');
  });
  await once(all.use(engine).listen(socket), 'listening');
}

test('without an engine, npm run up says why and starts a simulated cluster, but berth dev up fails', async () => {
  await using user = await newUser();
  const { berth, npmRun } = user;
  expect(await berth('dev', 'up')).toMatchObject({ code: 1, stderr: expect.stringContaining('--simulated') });
  user.all.defer(async () => void (await berth('dev', 'down')));
  const first = await npmRun('up', ...small);
  expect(first).toMatchObject({ code: 0, stderr: '' });
  expect(first.stdout).toMatch(/^! Real containers cannot run here: .+\.\n! Starting a SIMULATED cluster instead\./);
  expect((await berth('get', 'nodes')).stdout).toMatch(/^node-2 +Ready/m);
  expect(await npmRun('up')).toMatchObject({ code: 0, stdout: expect.stringContaining('cluster is SIMULATED') });
  expect(await npmRun('down')).toMatchObject({ code: 0, stdout: 'The local cluster was removed.\n' });
  expect(await npmRun('down')).toMatchObject({ code: 0, stdout: 'There is no local cluster.\n' });
});

test.each([
  [{ OperatingSystem: 'Docker Desktop' }, 'it is Docker Desktop'],
  [{ SecurityOptions: ['name=rootless'] }, 'it runs in rootless mode'],
])('berth dev up refuses an engine with %j at once', async (info, reason) => {
  await using user = await newUser();
  await serveEngineInfo(user, info);
  const { code, stderr } = await user.berth('dev', 'up');
  expect([code, stderr]).toEqual([1, expect.stringMatching(new RegExp(`cannot run pods: ${reason}.*--simulated`))]);
});

test('npm run up does not simulate a cluster in place of a kept one', async () => {
  await using user = await newUser();
  await serveEngineInfo(user, { OperatingSystem: 'Docker Desktop' });
  const networks = { hosts: '10.89', podCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16' };
  writeState(devDirectory(user.directory), emptyState(planCluster(defaultTopology, networks)));
  expect(await user.npmRun('up')).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining('Docker Desktop') });
});

/** Makes Node report macOS, and refuses what only Linux has: /proc, /sys and abstract sockets. */
const likeMacOs = `
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  import { Server } from 'node:net';
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  for (const [owner, name] of [[fs, 'readFileSync'], [fs, 'readdirSync'], [Server.prototype, 'listen']]) {
    const original = owner[name];
    owner[name] = function (path, ...rest) {
      if (typeof path === 'string' && /^(?:\\0|.proc.|.sys.)/.test(path)) throw new Error('only on Linux: ' + path);
      return original.call(this, path, ...rest);
    };
  }
  syncBuiltinESMExports();`;

test('on macOS, npm run up starts a simulated cluster, and the client commands work', async () => {
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(likeMacOs)}`;
  // The second variable selects LevelDB's build for the real platform.
  await using user = await newUser({ NODE_OPTIONS, npm_config_platform: process.platform });
  const { berth, npmRun } = user;
  user.all.defer(async () => void (await berth('dev', 'down')));
  expect(await npmRun('up', ...small)).toMatchObject({
    code: 0,
    stderr: '',
    stdout: expect.stringContaining('cannot run here: nodes need Linux, but this is macOS.'),
  });
  for (const command of [
    'get pods -A',
    'dashboard',
    'plan --lose server/server-2',
    'dev status',
    'dev down',
    'dev down',
  ])
    expect({ command, ...(await berth(...command.split(' '))) }).toMatchObject({ command, code: 0 });
});

test("the engine is that of DOCKER_HOST, else the system's, else that of the Docker context", async () => {
  await using directory = await temporaryDirectory('docker-context');
  const { path } = directory;
  const meta = join(path, 'contexts/meta', createHash('sha256').update('desktop').digest('hex'));
  mkdirSync(meta, { recursive: true });
  writeFileSync(join(meta, 'meta.json'), '{"Endpoints":{"docker":{"Host":"unix:///desktop.sock"}}}');
  const [env, absent] = [{ DOCKER_CONFIG: path }, join(path, 'absent.sock')];
  expect(hostEngineSocket(env, absent)).toBe(absent);
  writeFileSync(join(path, 'config.json'), '{"currentContext":"desktop"}');
  expect(hostEngineSocket(env, absent)).toBe('/desktop.sock');
  expect(hostEngineSocket({ ...env, DOCKER_CONTEXT: 'default' }, absent)).toBe(absent);
  expect(hostEngineSocket(env, path)).toBe(path);
  expect(hostEngineSocket({ ...env, DOCKER_HOST: 'unix:///other.sock' }, path)).toBe('/other.sock');
});
