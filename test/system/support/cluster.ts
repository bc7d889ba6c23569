import { existsSync, globSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterPlan } from '../../../packages/cli/src/dev/cluster-plan.ts';
import { devDirectory, readState } from '../../../packages/cli/src/dev/cluster-state.ts';
import { footprintOf } from '../../../packages/cli/src/dev/machine-footprint.ts';
import { processOf } from '../../../packages/cli/src/machine/launched-process.ts';
import { attempt, type CommandResult, root, run } from './command.ts';
import { Docker } from './docker.ts';
import { Kubectl, kubectlPrograms } from './kubectl.ts';
import { until } from './waiting.ts';

/** One line of `berth dev status`. */
export interface Host {
  readonly name: string;
  readonly role: 'server' | 'node';
  readonly zone: string;
  readonly address: string;
  /** The PID of the host's Berth process; undefined when it is down. */
  readonly pid: number | undefined;
  /** The node status that the cluster reports, such as `Ready`; `-` for a server. */
  readonly nodeStatus: string;
}

/** One item of `/berth/v1/servers`. */
export interface ServerItem {
  readonly name: string;
  readonly apiAddress: string;
  readonly role: string;
  readonly leads: boolean;
}

export interface ServerList {
  readonly clusterId: string;
  readonly servedBy: string;
  readonly leader: string;
  readonly reason?: string;
  readonly items: readonly ServerItem[];
}

const statusLine = /^(\S+) +(server|node) +(\S+) +(\S+) +(?:running \((\d+)\)|down) +(.+?) *$/;

/** A cluster of `berth dev`, driven from the command line as its user does. */
export class Cluster {
  /**
   * The cluster's state directory. It is the same in every run, so that the leftovers of an aborted run are found and
   * removed.
   */
  readonly directory: string = join(tmpdir(), 'berth-system-test', 'dev');
  readonly kubectl: Kubectl;
  readonly environment: Readonly<Record<string, string>> = { BERTH_DEV_DIR: this.directory, NO_COLOR: '1' };

  constructor() {
    const [program] = kubectlPrograms();
    const cacheDir = join(this.directory, '..', 'kubectl-cache');
    this.kubectl = new Kubectl({ program, kubeconfig: this.kubeconfig, cacheDir });
  }

  get kubeconfig(): string {
    return join(this.directory, 'kubeconfig');
  }

  /** `./berth ARGS`, which must succeed. */
  berth(...args: readonly string[]): Promise<string> {
    return run(join(root, 'berth'), args, { env: this.environment });
  }

  attemptBerth(args: readonly string[], input?: string): Promise<CommandResult> {
    return attempt(join(root, 'berth'), args, { env: this.environment, ...(input === undefined ? {} : { input }) });
  }

  dev(...args: readonly string[]): Promise<string> {
    return this.berth('dev', ...args);
  }

  /** Removes the cluster; does nothing when there is none. */
  async down(): Promise<void> {
    // A test may have given the nodes their own disks.
    for (const disk of globSync(join(this.directory, 'data/*/volumes'))) await attempt('umount', ['--lazy', disk]);
    if (existsSync(this.directory)) await this.dev('down');
  }

  async hosts(): Promise<readonly Host[]> {
    const table = await this.dev('status');
    return table.split('\n').flatMap((line) => {
      const [, name = '', role, zone = '', address = '', pid, nodeStatus = ''] = statusLine.exec(line) ?? [];
      if (role !== 'server' && role !== 'node') return [];
      return [{ name, role, zone, address, pid: pid === undefined ? undefined : Number(pid), nodeStatus }];
    });
  }

  async host(name: string): Promise<Host> {
    const host = (await this.hosts()).find((each) => each.name === name);
    if (host === undefined) throw new Error(`berth dev status does not list ${name}`);
    return host;
  }

  async nodes(): Promise<readonly Host[]> {
    return (await this.hosts()).filter(({ role }) => role === 'node');
  }

  async servers(): Promise<ServerList> {
    return JSON.parse(await this.kubectl.run('get', '--raw', '/berth/v1/servers')) as ServerList;
  }

  /** Returns the leader's name, waiting for an election if necessary. */
  async leader(): Promise<string> {
    const { leader } = await until({
      what: 'a leader is elected',
      withinMs: 15_000,
      poll: () => this.servers(),
      condition: (list) => list.leader !== '',
    });
    return leader;
  }

  /** Sends SIGKILL to a host's Berth process and waits for it to exit. Its containers keep running. */
  async killProcess(name: string): Promise<void> {
    const { pid } = await this.host(name);
    if (pid === undefined) throw new Error(`${name} is down already`);
    process.kill(pid, 'SIGKILL');
    await until({
      what: `${name} has exited`,
      withinMs: 30_000,
      poll: () => processOf(pid),
      condition: (left) => left === undefined,
    });
  }

  start(name: string): Promise<string> {
    return this.dev('start', name);
  }

  get plan(): ClusterPlan {
    const state = readState(devDirectory(this.directory));
    if (state === undefined) throw new Error('the cluster under test is down');
    return state.plan;
  }

  /** The Docker socket of an isolated host. */
  engineSocket(host: string): string {
    return join(footprintOf(this.plan).runDirectory, host, 'docker.sock');
  }

  /** The engine of a node: every isolated host has its own. */
  engineOf(host: string): Docker {
    return this.plan.isolated ? new Docker(this.engineSocket(host)) : new Docker();
  }

  /** The last lines of a process's log, for failure messages. */
  logTail(name: string, lines = 40): string {
    const file = join(this.directory, 'logs', `${name}.log`);
    return existsSync(file) ? readFileSync(file, 'utf8').trimEnd().split('\n').slice(-lines).join('\n') : '';
  }
}
