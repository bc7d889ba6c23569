import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { devDirectory, readState } from '../../../packages/cli/src/dev/cluster-state.ts';
import { ownCheckout, startBerth } from './control-planes.ts';
import { type Usage, usageOf } from './process-usage.ts';
import { run } from './real-nodes.ts';
import { type LoadSize, type Report, Workloads } from './workloads.ts';

/** The number of Services, each with a Deployment of its own, in the two runs that are compared. */
export const serviceCounts = { few: 100, many: 1000 } as const;

/** Runs the same pods behind few and many Services, each time on a new server. */
export async function measureServices({ pods, nodes }: LoadSize, report: Report): Promise<void> {
  const cpuMsWith = async (services: number): Promise<number> => {
    await using server = await startBerth('Berth', ownCheckout);
    let cpuMs = 0;
    using workloads = new Workloads(server, { pods, nodes, services, replicas: pods / services }, (_row, ms) => {
      cpuMs += ms;
    });
    await workloads.runUntilReady();
    report(`pod until Ready with ${services} Services, CPU ms`, cpuMs);
    return cpuMs;
  };
  const { few, many } = serviceCounts;
  const fewMs = await cpuMsWith(few);
  report(`CPU per pod with ${many} Services / with ${few}`, (await cpuMsWith(many)) / fewMs);
}

/** A client's writes while a new server creates and binds many pods, 30 for each node. */
export async function measureOverload(pods: number, replicas: number, report: Report): Promise<void> {
  await using server = await startBerth('Berth', ownCheckout);
  using workloads = new Workloads(server, { pods, replicas, nodes: Math.ceil(pods / 30), services: 0 }, report);
  await workloads.writeDuringBurst();
}

/** Starts the cluster of `npm run up`, and passes the usage of its servers, agents and API proxy to `measure`. */
export async function withLocalCluster(checkout: string, measure: (usage: Usage) => Promise<void>): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), 'berth-bench-'));
  const dev = (...args: readonly string[]) =>
    run('env', `BERTH_DEV_DIR=${directory}`, join(checkout, 'berth'), 'dev', ...args);
  stack.defer(async () => {
    await dev('down');
    rmSync(directory, { recursive: true, force: true });
  });
  await dev('up', '--demo');
  const state = readState(devDirectory(directory));
  if (state?.frontDoor === undefined) throw new Error(`the cluster in ${directory} has no API proxy`);
  await measure(usageOf([state.frontDoor.process, ...Object.values(state.processes)].map(({ pid }) => pid)));
}
