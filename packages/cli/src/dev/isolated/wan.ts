import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type World, writeFileAtomicallySync } from '@berth/world';
import { berthProgram } from '../../installation.ts';
import { isAlive, type LaunchedProcess, launch, signal, terminate } from '../../machine/launched-process.ts';
import { waitFor } from '../../machine/waiting.ts';
import type { ClusterPlan } from '../cluster-plan.ts';
import { bridgeOf, fabricNamespace, inFabric } from './fabric.ts';
import type { WanDelays } from './wan-emulator.ts';

const device = 'wan';
/** Routing table for what enters the router from a data center, while delays are emulated. */
const table = '100';
const stopGraceMs = 1_000;

interface WanProcesses {
  readonly emulator: LaunchedProcess;
  readonly carrier: LaunchedProcess;
}

/** Routes all cross-site traffic through the emulator, or reloads the delays of a running emulator. */
export async function startWan(
  plan: ClusterPlan,
  runDirectory: string,
  logFile: string,
  delays: WanDelays,
  world: World,
): Promise<void> {
  const configFile = join(runDirectory, 'wan.json');
  writeFileAtomicallySync(configFile, JSON.stringify(delays), { mode: 0o666 });
  const running = runningWan(runDirectory);
  if (running !== undefined) {
    signal(running.emulator, 'SIGHUP');
    return;
  }
  const portFile = join(runDirectory, 'wan.port');
  writeFileSync(portFile, '');
  const enter = ['--net=/run/netns/'.concat(fabricNamespace(plan)), '--'];
  const emulator = launch({
    program: 'nsenter',
    args: [...enter, berthProgram, 'dev', 'wan-emulator', '--config', configFile, '--port-file', portFile],
    logFile,
  });
  const awaited = { what: 'the WAN emulator starts', timeoutMs: 20_000, processes: [{ launched: emulator, logFile }] };
  const port = await waitFor(world, awaited, async () => Number(readFileSync(portFile, 'utf8')) || undefined);
  const carrier = launch({
    program: 'nsenter',
    args: [
      ...enter,
      'socat',
      '-b',
      '65536',
      `TUN,tun-name=${device},tun-type=tun,iff-no-pi,iff-up`,
      `UDP4:127.0.0.1:${port}`,
    ],
    logFile,
  });
  writeFileSync(join(runDirectory, 'wan.pids'), JSON.stringify({ emulator, carrier } satisfies WanProcesses));
  await waitFor(
    world,
    { what: 'the TUN device appears', timeoutMs: 5_000, processes: [{ launched: carrier, logFile }] },
    async () => {
      await inFabric(plan, 'ip', 'link', 'set', device, 'txqueuelen', '10000', 'up');
      return true;
    },
  );
  await inFabric(plan, 'ip', 'route', 'replace', 'default', 'dev', device, 'table', table);
  for (let site = 1; site <= plan.dataCenters; site++) {
    const from = ['iif', bridgeOf(site)];
    await inFabric(
      plan,
      'ip',
      'rule',
      'add',
      ...from,
      'to',
      `${plan.network}.0.0/24`,
      'lookup',
      'main',
      'priority',
      '90',
    );
    await inFabric(plan, 'ip', 'rule', 'add', ...from, 'lookup', table, 'priority', '100');
  }
}

/** The PIDs of the processes that carry the delayed packets. */
export function wanPids(runDirectory: string): readonly number[] {
  const running = runningWan(runDirectory);
  return running === undefined ? [] : [running.emulator.pid, running.carrier.pid];
}

export async function stopWan(plan: ClusterPlan, runDirectory: string, world: World): Promise<void> {
  const processes = startedWan(runDirectory);
  if (processes === undefined) return;
  for (let site = 1; site <= plan.dataCenters; site++) {
    for (const priority of ['90', '100']) {
      await inFabric(plan, 'ip', 'rule', 'delete', 'iif', bridgeOf(site), 'priority', priority).catch(() => {});
    }
  }
  await terminate(processes.carrier, stopGraceMs, world);
  await terminate(processes.emulator, stopGraceMs, world);
  rmSync(join(runDirectory, 'wan.pids'), { force: true });
}

function runningWan(runDirectory: string): WanProcesses | undefined {
  const processes = startedWan(runDirectory);
  return processes !== undefined && isAlive(processes.emulator) && isAlive(processes.carrier) ? processes : undefined;
}

function startedWan(runDirectory: string): WanProcesses | undefined {
  const file = join(runDirectory, 'wan.pids');
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as WanProcesses) : undefined;
}
