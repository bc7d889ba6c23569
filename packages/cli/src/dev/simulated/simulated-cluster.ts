import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { SimulatedTopology, SimulationStatus } from '@berth/fork';
import { counted } from '@berth/scenario';
import { controlSimulation, simulationStatus } from '../../client/simulation.ts';
import { berthProgram, typed } from '../../installation.ts';
import { formatTable } from '../../terminal/table.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { choosePort } from '../api-proxy-process.ts';
import { clusterLock } from '../cluster-lock.ts';
import { zoneName } from '../cluster-plan.ts';
import { expectEmptyDirectories, readState, removeState } from '../cluster-state.ts';
import type { DevContext } from '../dev-cluster.ts';
import type { LinkQuality } from '../fleet.ts';
import { isSimulated, type SimulatedState, simulatedStateFile } from './simulated-state.ts';

export interface SimulatedFlags {
  readonly dcs?: number;
  readonly nodes?: number;
  readonly servers?: number;
  readonly isolated?: boolean;
  readonly port?: number;
  readonly demo: boolean;
  readonly schedulerConfig?: string;
}

/** For each flag: its field, its default and its maximum. */
const sizes = {
  dcs: ['dataCenters', 6, 99],
  nodes: ['nodesPerDataCenter', 10, 250],
  servers: ['servers', 3, 7],
} as const;
const nodesMax = 10_000;

/** `berth dev up --simulated`: one unprivileged process, without Docker. */
export async function upSimulated(terminal: Terminal, context: DevContext, flags: SimulatedFlags): Promise<void> {
  const { directory } = context;
  if (flags.isolated === true) throw new Error('a simulated cluster has no hosts to isolate: omit --isolated');
  await using _ = await clusterLock(context);
  if (readState(directory) !== undefined)
    throw new Error('the existing local cluster is not simulated; `berth dev down` removes it');
  const before = isSimulated(directory) ? storedState(context).topology : undefined;
  const isRunning = before !== undefined && (await simulationStatus(directory.kubeconfig)) !== undefined;
  const topology = topologyOf(flags, before);
  if (isRunning && JSON.stringify(topology) !== JSON.stringify(before))
    throw new Error('the running simulated cluster was started with other flags; `berth dev down` removes it');
  if (before === undefined) expectEmptyDirectories(directory);
  if (!isRunning) await launch(context, { topology, port: await choosePort('127.0.0.1', flags.port) });
  report(terminal, context, topology);
}

function topologyOf(flags: SimulatedFlags, before: SimulatedTopology | undefined): SimulatedTopology {
  const size = (flag: keyof typeof sizes): number => {
    const [field, otherwise, most] = sizes[flag];
    const value = flags[flag] ?? before?.[field] ?? otherwise;
    if (value < 1 || value > most) throw new Error(`--${flag} must be a whole number from 1 to ${most}, got ${value}`);
    return value;
  };
  const [dataCenters, nodesPerDataCenter] = [size('dcs'), size('nodes')];
  if (dataCenters * nodesPerDataCenter > nodesMax)
    throw new Error(`a simulated cluster has at most ${nodesMax} nodes, got ${dataCenters * nodesPerDataCenter}`);
  const schedulerConfig =
    flags.schedulerConfig === undefined ? before?.schedulerConfig : readFileSync(flags.schedulerConfig, 'utf8');
  const demo = flags.demo || before?.demo === true;
  return {
    dataCenters,
    nodesPerDataCenter,
    servers: size('servers'),
    demo,
    ...(schedulerConfig === undefined ? {} : { schedulerConfig }),
  };
}

function storedState({ directory }: DevContext): SimulatedState {
  return JSON.parse(readFileSync(simulatedStateFile(directory), 'utf8')) as SimulatedState;
}

async function launch(context: DevContext, state: SimulatedState): Promise<void> {
  const { directory, steps } = context;
  const logFile = directory.logOf('simulated');
  mkdirSync(dirname(logFile), { recursive: true });
  writeFileSync(simulatedStateFile(directory), JSON.stringify(state));
  const log = openSync(logFile, 'w');
  const child = spawn(berthProgram, ['dev', 'simulate'], {
    cwd: '/',
    detached: true,
    env: { ...process.env, BERTH_DEV_DIR: directory.path },
    stdio: ['ignore', log, log, 'ipc'],
  });
  closeSync(log);
  const { promise, reject, resolve } = Promise.withResolvers<void>();
  child.once('message', () => resolve()).once('error', reject);
  child.once('exit', () =>
    reject(new Error(`the simulated cluster did not start: ${readFileSync(logFile, 'utf8').trim()}`)),
  );
  try {
    await steps.run('starting the simulated cluster', () => promise);
  } catch (error) {
    removeFiles(context);
    throw error;
  }
  child.removeAllListeners('exit').disconnect();
  child.unref();
}

function report(terminal: Terminal, { directory }: DevContext, topology: SimulatedTopology): void {
  const { dataCenters, demo, nodesPerDataCenter } = topology;
  const size = `${counted(dataCenters * nodesPerDataCenter, 'simulated node')} in ${counted(dataCenters, 'data center')}`;
  const hints = [
    [`${typed.berth} dashboard`, 'view the cluster in a browser'],
    [`${typed.berth} get ${demo ? 'pods -n shop -o wide' : 'nodes'}`, 'kubectl and Helm work too'],
    [`${typed.berth} plan --lose each-zone`, 'find out which data centers the cluster can lose'],
    [`${typed.berth} dev kill ${zoneName(dataCenters)}`, 'power off a data center; its pods are rescheduled'],
    [typed.down, 'remove the cluster'],
  ];
  terminal.line();
  terminal.line(terminal.style('bold', `${size}. No container runs.`));
  terminal.line();
  terminal.line('Try next:');
  for (const line of [`export KUBECONFIG=${directory.kubeconfig}`, ...formatTable(hints)]) terminal.line(`  ${line}`);
}

export async function downSimulated(context: DevContext, { keepData }: { readonly keepData: boolean }): Promise<void> {
  if (keepData) throw new Error('a simulated cluster has no data on disk: omit --keep-data');
  await using _ = await clusterLock(context);
  await stop(context);
  removeFiles(context);
}

export async function resetSimulated(terminal: Terminal, context: DevContext): Promise<void> {
  await using _ = await clusterLock(context);
  const state = storedState(context);
  await stop(context);
  await launch(context, state);
  report(terminal, context, state.topology);
}

async function stop({ directory, world }: DevContext): Promise<void> {
  if ((await simulationStatus(directory.kubeconfig)) === undefined) return;
  await controlSimulation(directory.kubeconfig, { stop: true });
  while ((await simulationStatus(directory.kubeconfig)) !== undefined) await world.timers.sleep(20);
}

function removeFiles({ directory }: DevContext): void {
  rmSync(simulatedStateFile(directory), { force: true });
  removeState(directory, { keepData: false });
}

async function statusOf({ directory }: DevContext): Promise<SimulationStatus> {
  const status = await simulationStatus(directory.kubeconfig);
  if (status === undefined)
    throw new Error('the simulated cluster is not running; `berth dev up --simulated` starts it again');
  return status;
}

/** `name` is a node, a server or a data center. */
export async function setSimulatedPower(
  context: DevContext,
  name: string,
  state: 'on' | 'silent' | 'off',
): Promise<void> {
  await statusOf(context);
  await controlSimulation(context.directory.kubeconfig, { power: { name, state } });
}

export async function linkSimulated(
  context: DevContext,
  from: number,
  to: number,
  quality: LinkQuality,
): Promise<void> {
  if (quality.latencyMs > 0 || quality.lossPercent > 0 || quality.isOneWay === true || quality.mtu !== undefined)
    throw new Error(
      'a simulated link is either cut or healthy: use --cut or --heal. The other faults require --isolated',
    );
  await statusOf(context);
  await controlSimulation(context.directory.kubeconfig, {
    link: { zones: [from, to].map(zoneName), cut: quality.cut },
  });
}

/** One line for each data center, because there may be thousands of hosts. */
export async function printSimulatedStatus(terminal: Terminal, context: DevContext): Promise<void> {
  const { cuts, hosts } = await statusOf(context);
  const zones = [...Map.groupBy(hosts, ({ zone }) => zone)].sort(([a], [b]) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );
  const rows = zones.map(([zone, own]) => {
    const nodes = own.filter(({ role }) => role === 'node');
    const connected = nodes.filter(({ isConnected }) => isConnected).length;
    const servers = own
      .filter(({ role }) => role === 'server')
      .map(({ name, power }) => (power === 'on' ? name : `${name} (down)`));
    const cutFrom = cuts
      .filter((pair) => pair.includes(zone))
      .flatMap((pair) => pair.filter((other) => other !== zone));
    const share = terminal.style(connected === nodes.length ? 'green' : 'red', `${connected}/${nodes.length}`);
    return [zone, share, servers.join(', ') || '-', cutFrom.join(', ') || '-'];
  });
  for (const line of formatTable([['ZONE', 'CONNECTED NODES', 'SERVERS', 'CUT FROM'], ...rows])) terminal.line(line);
}
