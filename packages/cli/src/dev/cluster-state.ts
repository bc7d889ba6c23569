import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { writeFileAtomicallySync } from '@berth/world';
import { removeEmptyDirectory } from '../machine/empty-directory.ts';
import { isAlive, type LaunchedProcess } from '../machine/launched-process.ts';
import type { ClusterPlan } from './cluster-plan.ts';

/** The state of the local cluster, stored in one file for the `berth dev` commands. */
export interface ClusterState {
  readonly version: 1;
  readonly plan: ClusterPlan;
  /** The local API proxy, which forwards kubectl's connections to a healthy server. */
  readonly frontDoor: { readonly port: number; readonly process: LaunchedProcess } | undefined;
  /** The Berth process of each host, by host name; absent once it was stopped or killed. */
  readonly processes: Readonly<Record<string, LaunchedProcess>>;
  readonly demoUrl: string | undefined;
}

/** Files of one local cluster. */
export interface DevDirectory {
  readonly path: string;
  readonly kubeconfig: string;
  dataOf(host: string): string;
  logOf(process: string): string;
  /** The file for a join token, which exists only during startup. */
  tokenOf(role: 'server' | 'agent'): string;
}

export function devDirectory(path: string): DevDirectory {
  return {
    path,
    kubeconfig: join(path, 'kubeconfig'),
    dataOf: (host) => join(path, 'data', host),
    logOf: (name) => join(path, 'logs', `${name}.log`),
    tokenOf: (role) => join(path, `${role}.token`),
  };
}

export function readState(directory: DevDirectory): ClusterState | undefined {
  const file = join(directory.path, 'cluster.json');
  if (!existsSync(file)) return undefined;
  let state: Partial<ClusterState>;
  try {
    state = JSON.parse(readFileSync(file, 'utf8')) as Partial<ClusterState>;
  } catch (error) {
    throw new Error(`${file} is corrupt: ${(error as Error).message}`, { cause: error });
  }
  if (state.version !== 1)
    throw new Error(`${file} was written by another version of Berth: remove the cluster with that version`);
  return state as ClusterState;
}

/** Replaces the file atomically. */
export function writeState(directory: DevDirectory, state: ClusterState): void {
  mkdirSync(join(directory.path, 'logs'), { recursive: true, mode: 0o755 });
  mkdirSync(join(directory.path, 'data'), { recursive: true, mode: 0o755 });
  const file = join(directory.path, 'cluster.json');
  writeFileAtomicallySync(file, `${JSON.stringify(state, undefined, 2)}\n`, { mode: 0o666 });
}

/** Throws if the directory contains unrelated data or logs, which would be deleted with the cluster. */
export function expectEmptyDirectories(directory: DevDirectory): void {
  for (const path of [join(directory.path, 'data'), join(directory.path, 'logs')]) {
    if (existsSync(path) && readdirSync(path).length > 0)
      throw new Error(
        `${path} contains files that do not belong to a local cluster: remove it, or choose another directory with BERTH_DEV_DIR`,
      );
  }
}

/**
 * Deletes the cluster's files. With `keepData`, the plan and the data of servers and nodes are kept for the next `up`.
 * Unrelated files in the user-chosen directory are left alone.
 */
export function removeState(directory: DevDirectory, options: { readonly keepData: boolean }): void {
  const state = options.keepData ? readState(directory) : undefined;
  const runtime = [directory.kubeconfig, directory.tokenOf('server'), directory.tokenOf('agent')];
  const names = ['logs', 'front-door.port', 'cluster.json.next', ...(options.keepData ? [] : ['data', 'cluster.json'])];
  // Delete the state last, so that an interrupted removal can be repeated.
  for (const path of [...runtime, ...names.map((name) => join(directory.path, name))])
    rmSync(path, { recursive: true, force: true });
  if (state !== undefined) writeState(directory, emptyState(state.plan));
  if (options.keepData) return;
  removeEmptyDirectory(directory.path);
  // Also remove the default parent directory that the first `up` creates in a checkout.
  if (basename(dirname(directory.path)) === '.berth') removeEmptyDirectory(dirname(directory.path));
}

export function emptyState(plan: ClusterPlan): ClusterState {
  return { version: 1, plan, frontDoor: undefined, processes: {}, demoUrl: undefined };
}

/** The process of a host, if it is running. */
export function runningProcess(state: ClusterState, host: string): LaunchedProcess | undefined {
  const launched = state.processes[host];
  return launched !== undefined && isAlive(launched) ? launched : undefined;
}

/** Whether the processes of all hosts and the API proxy are running. */
export function isComplete(state: ClusterState): boolean {
  const { frontDoor, plan } = state;
  const hostsLive = plan.hosts.every(({ name }) => runningProcess(state, name) !== undefined);
  return hostsLive && frontDoor !== undefined && isAlive(frontDoor.process);
}

/** Whether the process of any host is running. */
export function isRunning(state: ClusterState): boolean {
  return state.plan.hosts.some(({ name }) => runningProcess(state, name) !== undefined);
}
