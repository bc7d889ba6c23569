import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism, cpus, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import type { Deployment } from '@berth/api';
import { ApiClient, ApiFailure } from '../../../packages/cli/src/client/api-client.ts';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { freePorts, startTestServer } from '../../support/control-plane/running-server.ts';
import type { HollowAgentsData } from './hollow-agents.ts';

const usage = `npm run bench:controllers [-- --pods 10000] [--nodes 100] [--idle 0]

Creates Deployments, doubles their replicas and rolls out a new image, on one real server with its store on disk. The nodes are hollow:
their agents use the real protocol, but report pods as running at once. The cluster then idles for --idle seconds. Prints a table.
`;

const path = '/apis/apps/v1/namespaces/default/deployments';
const mergePatch = 'application/merge-patch+json';
const podsPerDeployment = 500;
const pollMs = 100;
const progressMs = 5_000;
/** Events are written shortly after the changes that they report. */
const settlingMs = 20_000;

interface Row {
  readonly what: string;
  /** The number of pods created or replaced. */
  readonly pods: number;
  readonly seconds: number;
  readonly writes: number;
  readonly cpuMs: number;
}

/** Enough Deployments on one server for the requested number of pods. */
class Workloads {
  readonly #client: ApiClient;
  readonly #count: number;

  constructor(client: ApiClient, pods: number) {
    this.#client = client;
    this.#count = Math.max(1, Math.round(pods / podsPerDeployment));
  }

  /**
   * Calls `send` for every Deployment, and waits until they have `pods` pods in total and none of an earlier template.
   */
  async measure(
    what: string,
    pods: number,
    moved: number,
    send: (name: string, replicas: number) => Promise<unknown>,
  ): Promise<Row> {
    const replicas = Math.round(pods / this.#count);
    const before = await this.#revision();
    const cpu = process.cpuUsage();
    const startMs = performance.now();
    await Promise.all(Array.from({ length: this.#count }, (_, at) => send(`load-${at}`, replicas)));
    let shownMs = startMs;
    for (;;) {
      const all = await this.#deployments();
      if (all?.every((one) => isComplete(one, replicas)) === true) break;
      if (all !== undefined && performance.now() - shownMs >= progressMs) {
        shownMs = performance.now();
        process.stderr.write(`${what}: ${progressOf(all)} of ${pods}\n`);
      }
      await new Promise((resolve) => setTimeout(resolve, pollMs));
    }
    const seconds = (performance.now() - startMs) / 1_000;
    const { system, user } = process.cpuUsage(cpu);
    return { what, pods: moved, seconds, writes: (await this.#revision()) - before, cpuMs: (system + user) / 1_000 };
  }

  /** Measures the writes of an idle cluster, after the last replaced pod is deleted and its events are written. */
  async leave(pods: number, seconds: number): Promise<Row> {
    while ((await this.#podCount()) !== pods) await new Promise((resolve) => setTimeout(resolve, 1_000));
    await new Promise((resolve) => setTimeout(resolve, settlingMs));
    const before = await this.#revision();
    const cpu = process.cpuUsage();
    await new Promise((resolve) => setTimeout(resolve, seconds * 1_000));
    const { system, user } = process.cpuUsage(cpu);
    const writes = (await this.#revision()) - before;
    return { what: 'idle', pods, seconds, writes, cpuMs: (system + user) / 1_000 };
  }

  async #podCount(): Promise<number> {
    const list = { path: '/api/v1/namespaces/default/pods?resourceVersion=0' };
    return (await this.#client.json<{ readonly items: readonly unknown[] }>(list)).items.length;
  }

  async #deployments(): Promise<readonly Deployment[] | undefined> {
    const { items } = await this.#client
      .json<{ readonly items: readonly Deployment[] }>({ path })
      .catch((error: unknown) => {
        // On a busy machine, a server may lag too much to serve a consistent read.
        if (error instanceof ApiFailure && error.code === 503) return { items: undefined };
        throw error;
      });
    return items;
  }

  async #revision(): Promise<number> {
    return (await this.#client.json<{ readonly revision: number }>({ path: '/berth/v1/servers' })).revision;
  }
}

function isComplete({ metadata, status = {} }: Deployment, replicas: number): boolean {
  return (
    status.observedGeneration === metadata.generation &&
    status.updatedReplicas === replicas &&
    status.replicas === replicas &&
    status.availableReplicas === replicas
  );
}

function progressOf(all: readonly Deployment[]): string {
  const sum = (field: 'updatedReplicas' | 'availableReplicas'): number =>
    all.reduce((count, { status }) => count + (status?.[field] ?? 0), 0);
  return `${sum('updatedReplicas')} pods up to date, ${sum('availableReplicas')} available`;
}

function template(name: string, image: string): object {
  const containers = [{ name: 'main', image, resources: { requests: { cpu: '10m', memory: '16Mi' } } }];
  return { metadata: { labels: { app: name } }, spec: { containers, terminationGracePeriodSeconds: 1 } };
}

async function measureAll(pods: number, nodes: number, idleSeconds: number): Promise<readonly Row[]> {
  const directory = await mkdtemp(join(tmpdir(), 'berth-bench-'));
  try {
    const ports = await freePorts(3);
    await using server = await startTestServer({ name: 'server-1', dataDir: directory, ports });
    await server.ready();
    using client = new ApiClient(loadKubeconfig(server.kubeconfigPath));
    const { token } = await client.json<{ readonly token: string }>({
      method: 'POST',
      path: '/berth/v1/tokens',
      body: { role: 'agent' },
    });
    // Add 50% for the surge pods of a rollout.
    const podsPerNode = Math.ceil((pods / nodes) * 1.5);
    const workerData: HollowAgentsData = { url: server.url, token, nodes, podsPerNode };
    const agents = new Worker(new URL('./hollow-agents.ts', import.meta.url), { workerData });
    // Always stop the agents before the server, because their connection errors would hide the cause of a failure.
    await using _ended = { [Symbol.asyncDispose]: async () => void (await agents.terminate()) };
    await once(agents, 'message');
    const workloads = new Workloads(client, pods);
    const patch = (name: string, spec: object): Promise<unknown> =>
      client.json({ method: 'PATCH', path: `${path}/${name}`, contentType: mergePatch, body: { spec } });
    const half = pods / 2;
    return [
      await workloads.measure('created', half, half, (name, replicas) =>
        client.json({
          method: 'POST',
          path,
          body: {
            metadata: { name },
            spec: { replicas, selector: { matchLabels: { app: name } }, template: template(name, 'hollow:1') },
          },
        }),
      ),
      await workloads.measure('scaled to twice the replicas', pods, half, (name, replicas) =>
        patch(name, { replicas }),
      ),
      await workloads.measure('rolled out', pods, pods, (name) =>
        patch(name, { template: template(name, 'hollow:2') }),
      ),
      ...(idleSeconds === 0 ? [] : [await workloads.leave(pods, idleSeconds)]),
    ];
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

function tableOf(rows: readonly Row[]): string {
  const lines = rows.map(({ cpuMs, pods, seconds, what, writes }) =>
    [
      what,
      pods,
      seconds.toFixed(1),
      Math.round(pods / seconds),
      writes,
      (writes / pods).toFixed(1),
      (cpuMs / pods).toFixed(2),
    ].join(' | '),
  );
  const head = ['what', 'pods', 'seconds', 'pods/s', 'writes', 'writes per pod', 'CPU ms per pod, including agents'];
  return [head.join(' | '), head.map(() => '---').join(' | '), ...lines].map((line) => `| ${line} |`).join('\n');
}

async function main(args: readonly string[]): Promise<number> {
  const options = {
    pods: { type: 'string' },
    nodes: { type: 'string' },
    idle: { type: 'string' },
    help: { type: 'boolean' },
  } as const;
  const { values } = parseArgs({ args: [...args], options });
  const [pods, nodes, idle] = [Number(values.pods ?? 10_000), Number(values.nodes ?? 100), Number(values.idle ?? 0)];
  const isValid =
    [pods, nodes].every((count) => Number.isInteger(count) && count >= 1) && pods / nodes <= 160 && idle >= 0;
  if (values.help === true || !isValid) {
    process.stderr.write(
      isValid
        ? usage
        : `--pods and --nodes must be positive integers, with at most 160 pods per node; --idle is in seconds\n\n${usage}`,
    );
    return isValid ? 0 : 2;
  }
  const load = loadavg()[0] ?? 0;
  process.stdout.write(`${tableOf(await measureAll(pods, nodes, idle))}\n\n`);
  const cpuModel = cpus()[0]?.model ?? 'unknown CPU';
  process.stdout.write(
    `${availableParallelism()} x ${cpuModel}, Node ${process.versions.node}, load ${load.toFixed(1)} at the start\n`,
  );
  return 0;
}

process.exitCode = await main(process.argv.slice(2));
