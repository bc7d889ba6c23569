import { availableParallelism, cpus, loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { type ControlPlane, startBerth, startKubernetes } from './control-planes.ts';
import { measureRealPods } from './real-pods.ts';
import { type LoadSize, type Report, Workloads } from './workloads.ts';

const usage = `npm run bench -- [--kubernetes DIR] [--baseline CHECKOUT] [--parts rest,life,api,node] [--rounds 1]
                 [--pods 3000] [--nodes 100] [--replicas 100] [--services 0] [--rest 30]

Puts the same load on each control plane in turn, and prints a table of CPU times and ratios.
  --kubernetes  a directory with etcd, kube-apiserver, kube-controller-manager and kube-scheduler
  --parts       node runs real pods, and is not in the default. It needs root, Docker and /bin/busybox (static),
                and for Kubernetes also kubelet in DIR, containerd, and the CNI plugins in /usr/lib/cni
  --baseline    another checkout of Berth
  --rest        seconds to wait, and then to measure, for the figures at rest
--pods must be a multiple of --replicas.
`;

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values: flags } = parseArgs({
  options: {
    ...{ kubernetes: text(''), baseline: text(''), parts: text('rest,life,api'), rounds: text('1'), rest: text('30') },
    ...{ pods: text('3000'), nodes: text('100'), replicas: text('100'), services: text('0') },
    help: { type: 'boolean', default: false },
  },
});

/** The values of all rounds, by row and then by control plane. */
const rows = new Map<string, Map<ControlPlane, number[]>>();

function reportOf(controlPlane: ControlPlane): Report {
  return (row, value) => {
    const cells = rows.get(row) ?? new Map<ControlPlane, number[]>();
    rows.set(row, cells.set(controlPlane, [...(cells.get(controlPlane) ?? []), value]));
    process.stderr.write(`${controlPlane.name}: ${row}: ${value.toFixed(2)}\n`);
  };
}

async function measureRest(controlPlane: ControlPlane, restMs: number): Promise<void> {
  await sleep(restMs);
  const beforeMs = controlPlane.cpuMs();
  await sleep(restMs);
  reportOf(controlPlane)('at rest, % of a core', (100 * (controlPlane.cpuMs() - beforeMs)) / restMs);
  reportOf(controlPlane)('at rest, MB', controlPlane.memoryMb());
}

function median(values: readonly number[] = []): number {
  const sorted = values.toSorted((left, right) => left - right);
  return ((sorted[(sorted.length - 1) >> 1] ?? Number.NaN) + (sorted[sorted.length >> 1] ?? Number.NaN)) / 2;
}

function table(berth: ControlPlane, others: readonly ControlPlane[]): string {
  const head = ['', berth.name, ...others.flatMap(({ name }) => [name, `${name} / ${berth.name}`])];
  const body = [...rows].map(([row, cells]) => {
    const own = median(cells.get(berth));
    const values = [own, ...others.map((other) => median(cells.get(other))).flatMap((value) => [value, value / own])];
    return [row, ...values.map((value) => (Number.isNaN(value) ? '' : Number(value.toPrecision(3))))];
  });
  return [head, head.map(() => '---'), ...body].map((cells) => `| ${cells.join(' | ')} |\n`).join('');
}

async function main(): Promise<number> {
  const parts = flags.parts.split(',');
  const [pods, nodes, replicas] = [Number(flags.pods), Number(flags.nodes), Number(flags.replicas)];
  const size: LoadSize = { pods, nodes, replicas, services: Number(flags.services) };
  const numbers = [...Object.values(size), Number(flags.rounds), Number(flags.rest)];
  const isValid =
    numbers.every((number) => Number.isInteger(number) && number >= 0) &&
    pods % replicas === 0 &&
    parts.every((part) => ['rest', 'life', 'api', 'node'].includes(part));
  if (flags.help || !isValid) {
    process.stderr.write(usage);
    return flags.help ? 0 : 2;
  }
  if (flags.kubernetes === '') process.stderr.write('For the comparison with Kubernetes, pass --kubernetes DIR.\n');
  const [load = 0] = loadavg();
  await using running = new AsyncDisposableStack();
  const berth = running.use(await startBerth('Berth', fileURLToPath(new URL('../../..', import.meta.url))));
  const others: ControlPlane[] = [];
  if (flags.kubernetes !== '') others.push(running.use(await startKubernetes(flags.kubernetes)));
  if (flags.baseline !== '') others.push(running.use(await startBerth('baseline', flags.baseline)));
  const all = [berth, ...others];
  if (parts.includes('rest')) await Promise.all(all.map((each) => measureRest(each, Number(flags.rest) * 1000)));
  for (const part of (['life', 'api'] as const).filter((each) => parts.includes(each)))
    for (let round = 0; round < Number(flags.rounds); round++)
      for (const controlPlane of round % 2 === 0 ? all : all.toReversed()) {
        using workloads = new Workloads(controlPlane, size, reportOf(controlPlane));
        await workloads.run(part);
      }
  if (parts.includes('node')) {
    const kubernetes = others.find(({ name }) => name === 'Kubernetes');
    const peer = kubernetes && { controlPlane: kubernetes, programs: flags.kubernetes, report: reportOf(kubernetes) };
    await measureRealPods(Number(flags.rounds), reportOf(berth), peer);
  }
  const machine = `${availableParallelism()} x ${cpus()[0]?.model}, Node ${process.versions.node}`;
  process.stdout.write(`${table(berth, others)}\n${machine}, load ${load.toFixed(1)} at the start\n`);
  return 0;
}

process.exitCode = await main();
