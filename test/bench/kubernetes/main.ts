import { availableParallelism, cpus, loadavg } from 'node:os';
import { resolve } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { measureOverload, measureServices, serviceCounts, withLocalCluster } from './berth-alone.ts';
import { type ControlPlane, ownCheckout, startBerth, startKubernetes } from './control-planes.ts';
import { measurePackages } from './installed-packages.ts';
import type { Usage } from './process-usage.ts';
import { measureRealPods } from './real-pods.ts';
import { interrupt, pause, throwIfInterrupted } from './waiting.ts';
import { type LoadSize, type Report, Workloads } from './workloads.ts';

const allParts = ['rest', 'life', 'api', 'node', 'loaded', 'services', 'overload', 'cluster'];
const usage = `npm run bench -- [--kubernetes DIR] [--baseline CHECKOUT] [--parts rest,life,api] [--rounds 1]
                 [--pods 3000] [--nodes 100] [--replicas 100] [--services 0] [--rest 30] [--overload-pods 30000]
npm run bench -- --packages DIR,BASELINE [--rounds 1] [--rest 30]

Puts the same load on each control plane in turn, and prints a table of CPU times and ratios.
  --kubernetes  a directory with etcd, kube-apiserver, kube-controller-manager and kube-scheduler
  --parts       all, or some of these:
                  rest      CPU and memory of an empty control plane
                  life      CPU per pod, from its creation to its deletion
                  api       CPU per request and per watched change
                  node      the time until real pods run. It needs root, Docker and /bin/busybox (static), and for
                            Kubernetes also kubelet in DIR, containerd, and the CNI plugins in /usr/lib/cni
                  loaded    CPU and memory at rest with --pods ready pods
                  services  Berth's CPU per pod with 1000 Services and with 100. --pods must be a multiple of 1000
                  overload  a client's writes while Berth creates --overload-pods pods
                  cluster   CPU and memory of the idle cluster of \`npm run up\`. No other local cluster may run
  --baseline    another checkout of Berth
  --packages    instead of the parts, compare two installed packages: \`berth get nodes\`, a server's start, and its
                memory at rest. Each directory has the launcher, as usr/lib/berth has after \`dpkg-deb -x\`
  --rest        seconds to wait, and then to measure, for the figures at rest
--pods and --overload-pods must be multiples of --replicas.
`;

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values: flags } = parseArgs({
  options: {
    ...{ kubernetes: text(''), baseline: text(''), parts: text('rest,life,api'), rounds: text('1'), rest: text('30') },
    ...{ pods: text('3000'), nodes: text('100'), replicas: text('100'), services: text('0') },
    'overload-pods': text('30000'),
    packages: text(''),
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

async function measureRest(row: string, processes: Usage, report: Report): Promise<void> {
  const restMs = Number(flags.rest) * 1000;
  await pause(restMs);
  const [beforeMs, beginMs] = [processes.cpuMs(), performance.now()];
  await pause(restMs);
  report(`${row}, % of a core`, (100 * (processes.cpuMs() - beforeMs)) / (performance.now() - beginMs));
  report(`${row}, MB`, processes.memoryMb());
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

async function comparePackages(directories: readonly string[]): Promise<string> {
  const values = new Map<string, number[][]>();
  const packages = directories.map((directory, index) => ({
    directory: resolve(directory),
    report(row: string, value: number) {
      values.set(row, values.get(row) ?? [[], []]);
      values.get(row)?.[index]?.push(value);
    },
  }));
  await measurePackages(packages, { rounds: Number(flags.rounds), restMs: Number(flags.rest) * 1000 });
  const body = [...values].map(([row, [own, baseline]]) => [
    row,
    ...[median(own), median(baseline), median(own) / median(baseline)].map((value) => Number(value.toPrecision(3))),
  ]);
  const head = ['', 'package', 'baseline', 'package / baseline'];
  return [head, head.map(() => '---'), ...body].map((cells) => `| ${cells.join(' | ')} |\n`).join('');
}

function machineText(load: number): string {
  return `${availableParallelism()} x ${cpus()[0]?.model}, Node ${process.versions.node}, load ${load.toFixed(1)} at the start`;
}

async function main(): Promise<number> {
  const parts = flags.parts === 'all' ? allParts : flags.parts.split(',');
  const overloadPods = Number(flags['overload-pods']);
  const [pods, nodes, replicas] = [Number(flags.pods), Number(flags.nodes), Number(flags.replicas)];
  const size: LoadSize = { pods, nodes, replicas, services: Number(flags.services) };
  const numbers = [...Object.values(size), overloadPods, Number(flags.rounds), Number(flags.rest)];
  const isValid =
    numbers.every((number) => Number.isInteger(number) && number >= 0) &&
    Number(flags.rounds) > 0 &&
    pods % replicas === 0 &&
    (flags.packages === '' || flags.packages.split(',').length === 2) &&
    (!parts.includes('overload') || overloadPods % replicas === 0) &&
    (!parts.includes('services') || pods % serviceCounts.many === 0) &&
    parts.every((part) => allParts.includes(part));
  if (flags.help || !isValid) {
    process.stderr.write(usage);
    return flags.help ? 0 : 2;
  }
  const [load = 0] = loadavg();
  if (flags.packages !== '') {
    process.stdout.write(`${await comparePackages(flags.packages.split(','))}\n${machineText(load)}\n`);
    return 0;
  }
  if (flags.kubernetes === '') process.stderr.write('For the comparison with Kubernetes, pass --kubernetes DIR.\n');
  await using running = new AsyncDisposableStack();
  const berth = running.use(await startBerth('Berth', ownCheckout));
  const others: ControlPlane[] = [];
  if (flags.kubernetes !== '') others.push(running.use(await startKubernetes(flags.kubernetes)));
  if (flags.baseline !== '') others.push(running.use(await startBerth('baseline', flags.baseline)));
  const all = [berth, ...others];
  if (parts.includes('rest')) await Promise.all(all.map((each) => measureRest('at rest', each, reportOf(each))));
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
  if (parts.includes('loaded')) {
    for (const controlPlane of all) {
      using workloads = new Workloads(controlPlane, size, () => undefined);
      await workloads.runUntilReady();
      reportOf(controlPlane)(`just after ${pods} pods became ready, MB`, controlPlane.memoryMb());
    }
    await Promise.all(all.map((each) => measureRest(`at rest with ${pods} pods`, each, reportOf(each))));
  }
  // The other parts start servers of their own.
  await running.disposeAsync();
  const report = reportOf(berth);
  for (let round = 0; round < Number(flags.rounds); round++) {
    if (parts.includes('services')) await measureServices(size, report);
    if (parts.includes('overload')) await measureOverload(overloadPods, replicas, report);
    for (const each of parts.includes('cluster') ? all.filter(({ name }) => name !== 'Kubernetes') : []) {
      const checkout = each === berth ? ownCheckout : flags.baseline;
      await withLocalCluster(checkout, (cluster) => measureRest('idle local cluster', cluster, reportOf(each)));
    }
  }
  throwIfInterrupted();
  process.stdout.write(`${table(berth, others)}\n${machineText(load)}\n`);
  return 0;
}

// By default, these would end this process and leave its servers running.
process.on('unhandledRejection', interrupt).on('uncaughtException', interrupt);
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interrupt(new Error(`stopped by ${signal}`)));
process.exitCode = await main().catch((error: unknown) => {
  process.stderr.write(`${inspect(error)}\n`);
  return 1;
});
