import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../support/control-plane/running-server.ts';
import { ApiConnection } from './api-connection.ts';
import { auditFlags, guard } from './guards.ts';

/** A server in its own process, and the kind of object that is measured on it. */
export interface BenchedServer extends AsyncDisposable {
  readonly name: string;
  readonly connection: ApiConnection;
  /** The path of the collection in the namespace `default`. */
  readonly path: string;
  /** An object of about 1 KB. */
  object(name: string, label: string): object;
  /** The CPU time of the whole process so far. */
  cpuMs(): number;
}

const clockTickMs = 10;
const text = 'x'.repeat(500);

function cpuMsOf({ pid }: ChildProcess): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) * clockTickMs;
}

function pod(name: string, label: string): object {
  const resources = { requests: { cpu: '10m', memory: '16Mi' } };
  const env = [{ name: 'TEXT', value: text }];
  const containers = [{ name: 'main', image: 'web:1', ports: [{ containerPort: 80 }], env, resources }];
  // A node that does not exist yet would be rejected. Without a node, the pods stay Pending.
  return { metadata: { name, labels: { app: label } }, spec: { schedulerName: 'nobody', containers } };
}

/**
 * Starts Berth from a checkout. With `isGuarded`, the client is authorized by a role, the namespace has a quota, and
 * the server writes an audit log.
 */
export async function startBerth(
  name: string,
  checkout: string,
  { isGuarded }: { readonly isGuarded: boolean } = { isGuarded: false },
): Promise<BenchedServer> {
  const dataDir = mkdtempSync(join(tmpdir(), 'berth-bench-api-'));
  const [api, gateway, peer] = await freePorts(3);
  const flags = { name: 'bench', 'data-dir': dataDir, 'log-level': 'error', ...(isGuarded ? auditFlags(dataDir) : {}) };
  const listeners = { listen: api, 'gateway-listen': gateway, 'peer-listen': peer };
  const main = join(checkout, 'packages/cli/src/main.ts');
  const program = spawn(
    process.execPath,
    [
      main,
      'server',
      ...Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]),
      ...Object.entries(listeners).flatMap(([flag, port]) => [`--${flag}`, `127.0.0.1:${port}`]),
    ],
    { stdio: ['ignore', 'ignore', 'inherit'] },
  );
  const kubeconfig = join(dataDir, 'admin.kubeconfig');
  const admin = await connected(program, kubeconfig, '/api/v1/namespaces/default/serviceaccounts/default');
  const connection = !isGuarded
    ? admin
    : await guard(admin, main, kubeconfig).catch(async (error: unknown) => {
        await ended(program);
        throw error;
      });
  return {
    name,
    connection,
    path: '/api/v1/namespaces/default/pods',
    object: pod,
    cpuMs: () => cpuMsOf(program),
    async [Symbol.asyncDispose]() {
      connection[Symbol.dispose]();
      admin[Symbol.dispose]();
      await ended(program);
      for (const path of [dataDir, `${dataDir}.marker`]) rmSync(path, { recursive: true, force: true });
    },
  };
}

/** A checkout of another commit, which shares the installed packages of this one. */
export function checkOut(root: string, commit: string): Disposable & { readonly directory: string } {
  const directory = mkdtempSync(join(tmpdir(), 'berth-bench-checkout-'));
  const git = (...args: readonly string[]): unknown => execFileSync('git', ['-C', root, ...args], { stdio: 'pipe' });
  git('worktree', 'add', '--detach', '--force', directory, commit);
  const installed = join(root, 'node_modules');
  mkdirSync(join(directory, 'node_modules/@berth'), { recursive: true });
  for (const entry of readdirSync(installed))
    if (entry !== '@berth' && entry !== '.cache')
      symlinkSync(join(installed, entry), join(directory, 'node_modules', entry));
  for (const entry of readdirSync(join(directory, 'packages')))
    symlinkSync(join(directory, 'packages', entry), join(directory, 'node_modules/@berth', entry));
  return {
    directory,
    [Symbol.dispose]() {
      git('worktree', 'remove', '--force', directory);
    },
  };
}

const group = 'bench.example.com';

/**
 * Starts the generic API server of Kubernetes with the program `run` in a directory. It stores custom resources of the
 * same size as the pods.
 */
export async function startReference(directory: string): Promise<BenchedServer> {
  const program = spawn(join(directory, 'run'), ['serve'], { stdio: ['ignore', 'pipe', 'ignore'] });
  const [line] = await once(program.stdout, 'data');
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const connection = await connected(program, String(line).trim(), '/apis/apiextensions.k8s.io/v1');
  const names = { plural: 'things', singular: 'thing', kind: 'Thing' };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  await connection.send('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    body: { metadata: { name: `things.${group}` }, spec: { group, scope: 'Namespaced', names, versions } },
  });
  const path = `/apis/${group}/v1/namespaces/default/things`;
  await until(program, () => connection.send('GET', path));
  return {
    name: 'Kubernetes',
    connection,
    path,
    object: (name, label) => ({ apiVersion: `${group}/v1`, kind: 'Thing', ...pod(name, label) }),
    cpuMs: () => cpuMsOf(program),
    async [Symbol.asyncDispose]() {
      connection[Symbol.dispose]();
      await ended(program);
    },
  };
}

async function connected(program: ChildProcess, kubeconfig: string, path: string): Promise<ApiConnection> {
  await until(program, async () => {
    if (!existsSync(kubeconfig)) throw new Error(`${kubeconfig} is not there yet`);
  });
  const connection = new ApiConnection(kubeconfig);
  await until(program, () => connection.send('GET', path));
  return connection;
}

/** Retries until the request succeeds or the server process exits. */
async function until(program: ChildProcess, ask: () => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      await ask();
      return;
    } catch (error) {
      if (program.exitCode !== null) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

async function ended(program: ChildProcess): Promise<void> {
  if (program.exitCode !== null) return;
  program.kill('SIGTERM');
  await once(program, 'exit');
}
