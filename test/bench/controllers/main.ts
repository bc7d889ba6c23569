import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism, cpus, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import type { Deployment } from '@berth/api';
import { ApiClient, ApiFailure } from '../../../packages/cli/src/client/api-client.ts';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { freePorts, startTestServer } from '../../../packages/control-plane/test/server/running-server.ts';
import type { HollowAgentsData } from './hollow-agents.ts';

const usage = `npm run bench:controllers [-- --pods 10000] [--nodes 100] [--idle 0]

Makes Deployments on hollow nodes, doubles them, and rolls out another image, through one real server with its store on disk. Nodes are hollow: their
agents speak to the server as real ones do, and say at once that a pod runs. Then everything is left alone for --idle seconds. Prints a table.
`;

const path = '/apis/apps/v1/namespaces/default/deployments';
const mergePatch = 'application/merge-patch+json';
const podsPerDeployment = 500;
const pollMs = 100;
const progressMs = 5_000;
/** Events are written a little later than what they tell of. */
const settlingMs = 20_000;

interface Row {
  readonly what: string;
  /** Pods made, or replaced. */
  readonly pods: number;
  readonly seconds: number;
  readonly writes: number;
  readonly cpuMs: number;
}

/** Deployments on one server, as many as it takes. */
class Workloads {
  readonly #client: ApiClient;
  readonly #count: number;

  constructor(client: ApiClient, pods: number) {
    this.#client = client;
    this.#count = Math.max(1, Math.round(pods / podsPerDeployment));
  }

  /** Every Deployment is sent `body`; the answer comes when all of them have `pods` pods in all, and none of an earlier template. */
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

  /** What is written while nobody wants anything, once the last replaced pod is gone and told of. */
  async leave(pods: number, seconds: number): Promise<Row> {
    while ((await this.#podCount()) !== pods) await new Promise((resolve) => setTimeout(resolve, 1_000));
    await new Promise((resolve) => setTimeout(resolve, settlingMs));
    const before = await this.#revision();
    const cpu = process.cpuUsage();
    await new Promise((resolve) => setTimeout(resolve, seconds * 1_000));
    const { system, user } = process.cpuUsage(cpu);
    const writes = (await this.#revision()) - before;
    return { what: 'left alone', pods, seconds, writes, cpuMs: (system + user) / 1_000 };
  }

  async #podCount(): Promise<number> {
    const list = { path: '/api/v1/namespaces/default/pods?resourceVersion=0' };
    return (await this.#client.json<{ readonly items: readonly unknown[] }>(list)).items.length;
  }

  async #deployments(): Promise<readonly Deployment[] | undefined> {
    const { items } = await this.#client
      .json<{ readonly items: readonly Deployment[] }>({ path })
      .catch((error: unknown) => {
        // On a busy machine a server may be too far behind to say what is newest.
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
  const folder = await mkdtemp(join(tmpdir(), 'berth-bench-'));
  try {
    const ports = await freePorts(3);
    await using server = await startTestServer({ name: 'server-1', dataDir: folder, ports });
    await server.ready();
    using client = new ApiClient(loadKubeconfig(server.kubeconfigPath));
    const { token } = await client.json<{ readonly token: string }>({
      method: 'POST',
      path: '/berth/v1/tokens',
      body: { role: 'agent' },
    });
    // Half as many again for those that are made before the old ones go.
    const podsPerNode = Math.ceil((pods / nodes) * 1.5);
    const workerData: HollowAgentsData = { url: server.url, token, nodes, podsPerNode };
    const agents = new Worker(new URL('./hollow-agents.ts', import.meta.url), { workerData });
    // Before the server goes, whatever happens: agents that lose it would hide the reason.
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
      await workloads.measure('scaled to twice as many', pods, half, (name, replicas) => patch(name, { replicas })),
      await workloads.measure('rolled out anew', pods, pods, (name) =>
        patch(name, { template: template(name, 'hollow:2') }),
      ),
      ...(idleSeconds === 0 ? [] : [await workloads.leave(pods, idleSeconds)]),
    ];
  } finally {
    await rm(folder, { recursive: true, force: true });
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
  const head = [
    'what',
    'pods',
    'seconds',
    'pods/s',
    'writes',
    'writes a pod',
    'ms of processor a pod, agents included',
  ];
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
  const isSound =
    [pods, nodes].every((count) => Number.isInteger(count) && count >= 1) && pods / nodes <= 160 && idle >= 0;
  if (values.help === true || !isSound) {
    process.stderr.write(
      isSound
        ? usage
        : `--pods and --nodes: whole numbers from 1, at most 160 pods a node; --idle: seconds\n\n${usage}`,
    );
    return isSound ? 0 : 2;
  }
  const load = loadavg()[0] ?? 0;
  process.stdout.write(`${tableOf(await measureAll(pods, nodes, idle))}\n\n`);
  const processor = cpus()[0]?.model ?? 'unknown processor';
  process.stdout.write(
    `${availableParallelism()} x ${processor}, Node ${process.versions.node}, load ${load.toFixed(1)} at the start\n`,
  );
  return 0;
}

process.exitCode = await main(process.argv.slice(2));
