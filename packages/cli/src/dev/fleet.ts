import type { LaunchedProcess } from '../machine/launched-process.ts';
import type { Steps } from '../terminal/steps.ts';
import type { HostPlan } from './cluster-plan.ts';

/** The quality of the link between two data centers. */
export interface LinkQuality {
  /** One way, 0 to 10,000. */
  readonly latencyMs: number;
  /** Packet loss in each direction, 0 to 100. */
  readonly lossPercent: number;
  readonly cut: boolean;
  /** The cut or loss affects only packets from the first data center to the second. */
  readonly isOneWay?: boolean;
  /** Larger UDP packets are dropped without an ICMP error, and TCP connections are limited to this size. */
  readonly mtu?: number;
}

/** How the router between data centers behaves. */
export interface RouterSettings {
  /** Whether it has routes to the pods of all nodes. */
  readonly routesPods: boolean;
  /** The data centers whose nodes are behind NAT. Their servers stay reachable, as if their ports were forwarded. */
  readonly natDataCenters: readonly number[];
}

/**
 * The machines of a local cluster. They either share this machine's network and Docker Engine, or run in their own
 * namespaces with a routed network between data centers.
 */
export interface Fleet {
  /** Reserves the names that the cluster needs on this machine. Throws if another cluster has them. */
  claim(): Promise<void>;
  /** Creates networks, addresses and hosts. Idempotent. */
  prepare(steps: Steps): Promise<void>;
  /** Starts the Berth process of a host, detached. */
  launch(host: HostPlan, args: readonly string[]): Promise<LaunchedProcess>;
  /** Path of the Docker socket of a node, as a process on that node sees it. */
  engineSocket(host: HostPlan): string;
  /** The directory for a node's CSI plugins; undefined if the node would share it with other nodes. */
  kubeletDir(host: HostPlan): string | undefined;
  /** Paths of all engines as seen from this process, each once. */
  engines(): readonly string[];
  /** Simulates a power failure: all processes of the host are killed and its disks are kept. */
  kill(host: HostPlan): Promise<void>;
  /** Boots a killed host, without starting its Berth process. */
  boot(host: HostPlan): Promise<void>;
  /** Suspends the host's containers. Its network link stays up. */
  freeze(host: HostPlan): Promise<void>;
  thaw(host: HostPlan): Promise<void>;
  link(from: number, to: number, quality: LinkQuality): Promise<void>;
  /** Changes the given settings and keeps the others. */
  router(change: Partial<RouterSettings>): Promise<void>;
  /** Routes each node's pod CIDR, once the CIDRs have been allocated. */
  nodesKnown(podCidrs: Readonly<Record<string, string>>): Promise<void>;
  /**
   * Removes everything that `prepare` and the agents created, even after a partial start. All Berth processes must have
   * stopped.
   */
  remove(options: { readonly keepData: boolean }): Promise<void>;
}
