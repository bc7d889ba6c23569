import { join } from 'node:path';
import { isAlive } from '../machine/launched-process.ts';
import type { WatchedProcess } from '../machine/waiting.ts';
import type { BringUp } from './bring-up.ts';
import type { HostPlan } from './cluster-plan.ts';
import { type ClusterState, emptyState, runningProcess, writeState } from './cluster-state.ts';
import { isMember } from './data-directory.ts';
import { type JoinOptions, processArguments } from './process-arguments.ts';

/** Starts the processes that are not running, and records each one in the state file immediately. */
export class ClusterStart {
  state: ClusterState;
  readonly #options: Pick<BringUp, 'fleet' | 'directory' | 'plan'>;

  constructor(options: Pick<BringUp, 'before' | 'fleet' | 'directory' | 'plan'>) {
    this.#options = options;
    this.state = options.before ?? emptyState(options.plan);
    writeState(options.directory, this.state);
  }

  /** Whether this host has joined the cluster before. */
  isMember({ name, role }: HostPlan): boolean {
    return isMember(role, this.#options.directory.dataOf(name));
  }

  async host(host: HostPlan, joining: JoinOptions | undefined): Promise<void> {
    if (runningProcess(this.state, host.name) !== undefined) return;
    const { fleet, directory, plan } = this.#options;
    const files = {
      dataDir: directory.dataOf(host.name),
      engineSocket: fleet.engineSocket(host),
      kubeletDir: fleet.kubeletDir(host),
      // Each node has its own, so that a log shipper reads every line once, and nothing is left in the machine's /var/log.
      containerLogDir: join(directory.dataOf(host.name), 'log'),
    };
    const launched = await fleet.launch(host, processArguments(plan, host, files, joining));
    this.#keep({ ...this.state, processes: { ...this.state.processes, [host.name]: launched } });
  }

  process({ name }: HostPlan): WatchedProcess {
    const launched = this.state.processes[name];
    if (launched === undefined) throw new Error(`${name} was not started`);
    return { launched, logFile: this.#options.directory.logOf(name) };
  }

  get proxyIsRunning(): boolean {
    const { frontDoor } = this.state;
    return frontDoor !== undefined && isAlive(frontDoor.process);
  }

  recordProxy(frontDoor: NonNullable<ClusterState['frontDoor']>): void {
    this.#keep({ ...this.state, frontDoor });
  }

  #keep(state: ClusterState): void {
    this.state = state;
    writeState(this.#options.directory, state);
  }
}
