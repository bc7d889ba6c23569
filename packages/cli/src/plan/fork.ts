import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type ForkSource, loadForks, serverPlanner } from '@berth/fork';
import { counted } from '@berth/scenario';
import { controlSimulation, simulationStatus } from '../client/simulation.ts';
import { typed } from '../installation.ts';
import { stopSignal } from '../machine/stop-signal.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { claimForkDirectory } from './fork-directory.ts';
import type { PlanContext } from './fork-source.ts';
import { clusterSource, type SourceFlags, snapshotSource } from './fork-source.ts';

export interface ForkFlags extends SourceFlags {
  readonly name?: string;
  readonly port?: number;
}

const portProblems: Readonly<Record<string, string>> = {
  EADDRINUSE: 'is in use by another process',
  EACCES: 'requires root',
};

const kubeconfigOf = (directory: string, name: string): string => join(directory, name, 'kubeconfig');

/** `berth fork`: serves a fork until it is interrupted, and then removes its kubeconfig. */
export async function runFork(
  { terminal, withClient }: PlanContext,
  directory: string,
  flags: ForkFlags,
): Promise<void> {
  if (flags.name !== undefined && !/^[a-z0-9][-a-z0-9]{0,39}$/.test(flags.name))
    throw new Error(`--name: expected lowercase letters, digits and hyphens, got "${flags.name}"`);
  if (flags.port !== undefined && flags.port > 65_535)
    throw new Error(`--port: expected 0 to 65535, got ${flags.port}`);
  const { forkStateOf, openFork, readSource, serveFork } = await loadForks();
  const load = async (source: ForkSource) => forkStateOf(await readSource(source));
  let origin = flags.snapshot ?? '';
  let state = flags.snapshot === undefined ? undefined : await load(snapshotSource(flags.snapshot, flags));
  // The connection to the source, with its credentials, is closed before the fork starts.
  if (state === undefined)
    await withClient(async (client) => {
      origin = client.server;
      state = await load(await clusterSource(client, flags));
      return 0;
    });
  if (state === undefined) return;
  const { source, withheld } = state;
  const fork = await openFork(state, { seed: 1, recordsEvents: true });
  await fork.world.runFor(fork.graceMs);
  using stop = stopSignal();
  using own = claimForkDirectory(directory, flags.name);
  const { name } = own;
  const port = flags.port ?? 0;
  const options = { kind: 'fork', name, port, planner: serverPlanner, onStop: stop.request } as const;
  await using server = await serveFork(fork, options).catch((error: NodeJS.ErrnoException) => {
    const problem = error.syscall === 'listen' ? portProblems[error.code ?? ''] : undefined;
    throw problem === undefined ? error : new Error(`--port: port ${port} ${problem}: choose another, or 0 for any`);
  });
  const kubeconfig = kubeconfigOf(directory, name);
  writeFileSync(kubeconfig, server.kubeconfig, { mode: 0o600 });
  const size = `${counted(source.nodes, 'node')}, ${counted(source.pods, 'pod')}`;
  terminal.line(`Fork of ${origin} at revision ${source.revision} (${size}), paced in real time. Ctrl-C discards it.`);
  if (withheld.resources.length > 0) terminal.line(`Withheld from you: ${withheld.resources.join(', ')}.`);
  terminal.line(`  export KUBECONFIG=${kubeconfig}`);
  await stop.requested;
}

async function runningForks(directory: string): Promise<readonly string[]> {
  const names = existsSync(directory) ? readdirSync(directory) : [];
  const statuses = await Promise.all(names.map((name) => simulationStatus(kubeconfigOf(directory, name))));
  return names.filter((_, index) => statuses[index] !== undefined);
}

/** Sends a command to the named fork, the one in `KUBECONFIG`, or the only one that is running. */
export async function controlFork(
  terminal: Terminal,
  directory: string,
  name: string | undefined,
  body: object,
): Promise<void> {
  const running = await runningForks(directory);
  const current = running.find((each) => kubeconfigOf(directory, each) === resolve(process.env['KUBECONFIG'] ?? ''));
  const chosen = name ?? current ?? (running.length === 1 ? running[0] : undefined);
  if (running.length === 0) throw new Error(`no fork is running: start one with \`${typed.berth} fork\``);
  if (chosen === undefined || !running.includes(chosen))
    throw new Error(`choose a fork with --name; the running forks are ${running.join(', ')}`);
  const { hosts, time } = await controlSimulation(kubeconfigOf(directory, chosen), body);
  const off = hosts.filter(({ power }) => power === 'off').length;
  terminal.line(`The time in ${chosen} is ${time}${off === 0 ? '' : `, with ${counted(off, 'host')} powered off`}.`);
}
