import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@berth/testing';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { LoadClient } from './load-client.ts';
import { type Usage, usageOf } from './process-usage.ts';
import { pause } from './waiting.ts';

/** A running control plane without nodes. */
export interface ControlPlane extends Usage, AsyncDisposable {
  readonly name: string;
  /** Holds its data and its kubeconfig. */
  readonly directory: string;
  connect(): LoadClient;
}

export const ownCheckout: string = fileURLToPath(new URL('../../..', import.meta.url));
const startTimeoutMs = 300_000;

/** The processes and the data directory of one control plane. */
export class Processes implements AsyncDisposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'berth-bench-'));
  readonly #children: ChildProcess[] = [];

  start(program: string, args: readonly string[], flags: Readonly<Record<string, string | number>>): void {
    const log = openSync(join(this.directory, 'log'), 'a');
    const all = [...args, ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)];
    const child = spawn(program, all, { stdio: ['ignore', log, log] });
    this.#children.push(child.on('error', (error) => process.stderr.write(`${error.message}\n`)));
  }

  /** Stops the last process with SIGTERM, and starts it again. Its use of CPU and memory is no longer counted. */
  async restart(): Promise<void> {
    const child = this.#children.pop() as ChildProcess;
    child.kill('SIGTERM');
    await once(child, 'exit');
    this.start(child.spawnfile, child.spawnargs.slice(1), {});
  }

  /** Waits until the path exists. */
  async awaitPath(connect: () => LoadClient, path: string): Promise<void> {
    for (const endMs = performance.now() + startTimeoutMs; performance.now() < endMs; await pause(200)) {
      if (this.#children.some(({ exitCode }) => exitCode !== null)) break;
      try {
        using client = connect();
        await client.get(path);
        return;
      } catch {
        // The kubeconfig, the listener or the object does not exist yet.
      }
    }
    throw new Error(
      `the control plane did not start:\n${readFileSync(join(this.directory, 'log'), 'utf8').slice(-2000)}`,
    );
  }

  async whenReady(name: string, connect: () => LoadClient): Promise<ControlPlane> {
    await this.awaitPath(connect, '/api/v1/namespaces/default/serviceaccounts/default');
    return {
      name,
      directory: this.directory,
      connect,
      ...usageOf(this.#children.map(({ pid }) => pid)),
      [Symbol.asyncDispose]: () => this[Symbol.asyncDispose](),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#children.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    await Promise.all(running.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Starts one server from a checkout. */
export async function startBerth(name: string, checkout: string, podCidr = '10.128.0.0/12'): Promise<ControlPlane> {
  await using starting = new AsyncDisposableStack();
  const processes = starting.use(new Processes());
  const [api, gateway, peer] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`) as [string, string, string];
  const dataDir = join(processes.directory, 'server');
  processes.start(join(checkout, 'berth'), ['server'], {
    'data-dir': dataDir,
    'advertise-address': '127.0.0.1',
    listen: api,
    'gateway-listen': gateway,
    'peer-listen': peer,
    'pod-cidr': podCidr,
    // The benchmark's nodes have no agents.
    'new-leader-grace': '24h',
  });
  const controlPlane = await processes.whenReady(name, () => {
    const { ca, clientCertificate: cert, clientKey: key, server } = loadKubeconfig(join(dataDir, 'admin.kubeconfig'));
    return new LoadClient(server, { ca, cert, key });
  });
  starting.move();
  return controlPlane;
}

/** Starts etcd and Kubernetes' three control plane programs from a directory, with the client rate limits lifted. */
export async function startKubernetes(programs: string): Promise<ControlPlane> {
  await using starting = new AsyncDisposableStack();
  const processes = starting.use(new Processes());
  const [api = 0, etcdPort, peerPort] = await freePorts(3);
  const [server, etcd, peer] = [
    `https://127.0.0.1:${api}`,
    `http://127.0.0.1:${etcdPort}`,
    `http://127.0.0.1:${peerPort}`,
  ];
  const file = (name: string, content?: string): string => {
    const path = join(processes.directory, name);
    if (content !== undefined) writeFileSync(path, content);
    return path;
  };
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = file('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }).toString());
  const ca = file('pki/apiserver.crt');
  processes.start(join(programs, 'etcd'), [], {
    'data-dir': file('etcd'),
    'listen-client-urls': etcd,
    'advertise-client-urls': etcd,
    'listen-peer-urls': peer,
    'initial-advertise-peer-urls': peer,
    'initial-cluster': `default=${peer}`,
  });
  processes.start(join(programs, 'kube-apiserver'), [], {
    'etcd-servers': etcd,
    'bind-address': '127.0.0.1',
    'advertise-address': '127.0.0.1',
    'secure-port': api,
    'cert-dir': file('pki'),
    'endpoint-reconciler-type': 'none',
    'authorization-mode': 'Node,RBAC',
    'token-auth-file': file('tokens.csv', `${token},admin,admin,system:masters\n`),
    'service-cluster-ip-range': '10.96.0.0/16',
    'service-account-issuer': 'https://kubernetes.default.svc',
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
  });
  const connect = (): LoadClient => new LoadClient(server, { ca: readFileSync(ca, 'utf8'), token });
  await processes.awaitPath(connect, '/api/v1/namespaces/default');
  const kubeconfig = {
    'current-context': 'bench',
    contexts: [{ name: 'bench', context: { cluster: 'bench', user: 'bench' } }],
    clusters: [{ name: 'bench', cluster: { server, 'certificate-authority': ca } }],
    users: [{ name: 'bench', user: { token } }],
  };
  const common = {
    kubeconfig: file('kubeconfig', JSON.stringify({ apiVersion: 'v1', kind: 'Config', ...kubeconfig })),
    'secure-port': 0,
    'leader-elect': 'false',
    'kube-api-qps': 5000,
    'kube-api-burst': 5000,
  };
  processes.start(join(programs, 'kube-scheduler'), [], common);
  processes.start(join(programs, 'kube-controller-manager'), [], {
    ...common,
    'node-monitor-grace-period': '24h',
    'flex-volume-plugin-dir': file('flex'),
  });
  const controlPlane = await processes.whenReady('Kubernetes', connect);
  starting.move();
  return controlPlane;
}
