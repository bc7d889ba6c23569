import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { freePorts } from '@berth/testing';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { type ControlPlane, Processes } from '../kubernetes/control-planes.ts';
import { LoadClient } from '../kubernetes/load-client.ts';
import { until } from '../kubernetes/waiting.ts';
import type { FleetCounts, FleetData, FleetRequest } from './hollow-fleet-thread.ts';

export interface ScaleClusterOptions {
  /** The checkout or package from which the servers run. */
  readonly checkout: string;
  readonly zones: number;
  /** The path of etcd, or empty for the embedded store. */
  readonly etcd: string;
}

export interface Server extends ControlPlane {
  readonly url: string;
  readonly client: LoadClient;
  /** Resolves when the server is ready again. */
  restart(): Promise<void>;
}

/** Three server processes, and hollow agents in one thread of this process. */
export interface ScaleCluster extends AsyncDisposable {
  readonly servers: readonly Server[];
  fleet(request: FleetRequest): Promise<FleetCounts>;
}

const loopback = async (count: number) => (await freePorts(count)).map((port) => `127.0.0.1:${port}`);

export async function startScaleCluster({ checkout, etcd, zones }: ScaleClusterOptions): Promise<ScaleCluster> {
  await using starting = new AsyncDisposableStack();
  const store = etcd === '' ? 'embedded' : await startEtcd(starting.use(new Processes()), etcd);
  const first = await startServer(starting, checkout, 'server-1', { store, 'pod-cidr': '10.128.0.0/10' });
  const tokenFor = async (role: string): Promise<string> =>
    (JSON.parse(`${await first.client.send('POST', '/berth/v1/tokens', { role })}`) as { token: string }).token;
  const servers = [first];
  for (const name of ['server-2', 'server-3'])
    servers.push(
      await startServer(starting, checkout, name, { store, join: first.url, token: await tokenFor('server') }),
    );
  const workerData: FleetData = { url: first.url, token: await tokenFor('agent'), zones };
  const worker = new Worker(new URL('./hollow-fleet-thread.ts', import.meta.url), {
    workerData,
    resourceLimits: { maxOldGenerationSizeMb: 8_192, maxYoungGenerationSizeMb: 128 },
  });
  starting.defer(async () => void (await worker.terminate()));
  const closing = starting.move();
  return {
    servers,
    async fleet(request) {
      worker.postMessage(request);
      return (await once(worker, 'message'))[0] as FleetCounts;
    },
    [Symbol.asyncDispose]: () => closing.disposeAsync(),
  };
}

async function startServer(
  stack: AsyncDisposableStack,
  checkout: string,
  name: string,
  flags: Readonly<Record<string, string>>,
): Promise<Server> {
  const processes = stack.use(new Processes());
  const [listen = '', gateway = '', peer = ''] = await loopback(3);
  const dataDir = join(processes.directory, 'server');
  processes.start(join(checkout, 'berth'), ['server'], {
    ...{ name, listen, 'gateway-listen': gateway, 'peer-listen': peer },
    ...{ 'data-dir': dataDir, 'advertise-address': '127.0.0.1', ...flags },
  });
  const url = `https://${listen}`;
  const controlPlane = await processes.whenReady(name, () => {
    const { ca, clientCertificate: cert, clientKey: key } = loadKubeconfig(join(dataDir, 'admin.kubeconfig'));
    return new LoadClient(url, { ca, cert, key });
  });
  const restart = () =>
    processes.restart().then(() => processes.awaitPath(controlPlane.connect, '/api/v1/namespaces/default'));
  return { ...controlPlane, url, client: stack.use(controlPlane.connect()), restart };
}

/** Starts one member, and returns the value for `--store`. */
async function startEtcd(processes: Processes, program: string): Promise<string> {
  // Throws at once if the program cannot run.
  execFileSync(program, ['--version'], { stdio: 'ignore' });
  const [client, peer] = await loopback(2);
  processes.start(program, [], {
    'data-dir': join(processes.directory, 'etcd'),
    'listen-client-urls': `http://${client}`,
    'advertise-client-urls': `http://${client}`,
    'listen-peer-urls': `http://${peer}`,
    'initial-advertise-peer-urls': `http://${peer}`,
    'initial-cluster': `default=http://${peer}`,
  });
  const isHealthy = () =>
    fetch(`http://${client}/health`).then(
      ({ ok }) => ok,
      () => false,
    );
  await until(isHealthy, 200);
  return `etcd://${client}`;
}
