import type { Core } from '@berth/control-plane';
import type { SimProcess } from '../machine/host.ts';
import type { Network } from '../machine/network.ts';
import type { Mount, NodeDisk } from './node-disk.ts';
import type { VolumeAgent } from './volume-agent.ts';

/** The data of a directory: the number of its last write, and the pod that made it. Copies share the object. */
export interface Content {
  readonly writes: number;
  readonly writer: string;
}

export const emptyContent: Content = { writes: 0, writer: 'nobody' };

export function describeContent(content: Content | undefined): string {
  return content === undefined ? 'no complete data' : `write ${content.writes} of ${content.writer}`;
}

/** What the nodes report to the invariants. */
export interface VolumeObserver {
  /** Called before a pod replaces the content of all its volumes. */
  writing(node: string, mounts: readonly Mount[], next: Content): void;
  /** The agent or its watchdog stops a pod, because its volume may fail over. */
  fenced(node: string, uid: string): void;
  /** A conversion stops a pod. */
  held(uid: string): void;
  /** A conversion has erased the file system that has the volumes. */
  erased(node: string): void;
  /** Work of the agent has taken the last free space. */
  filled(node: string, work: string): void;
  /** A schedule has removed something that must stay. */
  expired(what: string, invariant?: 19 | 27): void;
}

const apiPort = 6443;
const linkCheckMs = 1_000;

/** The disks of all nodes, the backup target, and the connections that tasks use. */
export class VolumeWorld {
  readonly network: Network;
  readonly observer: VolumeObserver;
  /** These maps have the names of hosts as keys. Agents and servers stay in them after their death. */
  readonly disks: Map<string, NodeDisk> = new Map();
  readonly agents: Map<string, VolumeAgent> = new Map();
  readonly servers: Map<string, { readonly process: SimProcess; readonly core: Core }> = new Map();
  /** The backup target, by the ID of the snapshot. */
  readonly snapshots: Map<string, Content | undefined> = new Map();
  /** The UIDs of the backups that existed at the first recovery. */
  recoveredBackups: readonly string[] = [];

  constructor(network: Network, observer: VolumeObserver) {
    this.network = network;
    this.observer = observer;
  }

  /** Runs `work` in another process. If the connection breaks, the call rejects, and the work continues. */
  async call<T>(from: SimProcess, to: SimProcess, work: () => Promise<T>): Promise<T> {
    const { network } = this;
    const { promise, reject, resolve } = Promise.withResolvers<T>();
    const isOpen = (): boolean =>
      to.isAlive && network.passes(from.host, to.host, apiPort) && network.passes(to.host, from.host, apiPort);
    const broken = (): void => reject(new Error(`the connection to ${to.host.name} was interrupted`));
    const respond = (settle: () => void): void => void from.schedule(1, isOpen() ? settle : broken);
    using _check = from.world.timers.every(linkCheckMs, () => isOpen() || broken());
    if (!isOpen()) respond(broken);
    else
      to.later(network.settings.zoneDelayMs, work).then(
        (result) => respond(() => resolve(result)),
        (error: unknown) => respond(() => reject(error)),
      );
    return await promise;
  }

  /** Tries each server once, and rejects with the first error. */
  async callServer<T>(from: SimProcess, work: (core: Core, server: SimProcess) => Promise<T>): Promise<T> {
    let first: unknown;
    for (const { core, process } of this.servers.values()) {
      try {
        return await this.call(from, process, () => work(core, process));
      } catch (error) {
        first ??= error;
      }
    }
    throw first;
  }

  async callAgent<T>(from: SimProcess, node: string, work: (agent: VolumeAgent) => Promise<T>): Promise<T> {
    const agent = this.agents.get(node);
    if (agent?.ports.session.connected !== true) throw new Error(`${node} is not connected`);
    return await this.call(from, agent.ports.process, () => work(agent));
  }
}

/** The time that a copy of one directory takes. One in ten is slow. */
export function copyDelay({ world: { random, timers } }: SimProcess, signal?: AbortSignal): Promise<void> {
  return timers.sleep(20 + random.integer(random.integer(10) === 0 ? 1_500 : 300), signal);
}
