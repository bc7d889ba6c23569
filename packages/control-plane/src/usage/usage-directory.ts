import { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { DemandReports } from './demand-directory.ts';
import { TrafficDirectory } from './traffic-directory.ts';

/** The latest usage report of one node. */
export interface KnownUsage {
  /** By the clock of the node. */
  readonly takenAtMs: number;
  /** The whole machine. */
  readonly node: agentV1.Usage | undefined;
  /** By pod UID. Pods that could not be measured are missing. */
  readonly pods: ReadonlyMap<string, readonly agentV1.ContainerUsage[]>;
  /** The metrics that pods expose, by pod UID. */
  readonly series: ReadonlyMap<string, readonly agentV1.Series[]>;
  /** Network and volume usage, and CPU averages over a longer time. Agents of earlier releases report none. */
  readonly activity?: {
    readonly node: agentV1.Activity | undefined;
    readonly pods: ReadonlyMap<string, agentV1.Activity | undefined>;
  };
}

interface ReceivedUsage {
  /** Most reports are replaced before they are read, so those from other servers stay encoded until then. */
  report: KnownUsage | Uint8Array | undefined;
  readonly receivedMs: number;
}

/** A node's report is stale after this long. */
const usageLifetimeMs = 60_000;

/** An in-memory store of all nodes' usage. Each server receives it from its own agents and from the other servers. */
export class UsageDirectory implements Disposable {
  readonly traffic: TrafficDirectory;
  readonly #world: World;
  readonly #nodes = new Map<string, ReceivedUsage>();
  readonly #forgetting: Disposable;

  /** `reports` has the traffic of the ingress proxies. Default: there is none. */
  constructor(world: World, reports: DemandReports = { all: () => new Map() }) {
    this.traffic = new TrafficDirectory(reports, world.clock);
    this.#world = world;
    this.#forgetting = world.timers.every(usageLifetimeMs, () => {
      for (const [nodeName, usage] of this.#nodes) if (!this.#isRecent(usage)) this.#nodes.delete(nodeName);
    });
  }

  [Symbol.dispose](): void {
    this.#forgetting[Symbol.dispose]();
  }

  /** Undefined if there is no recent report. */
  get(nodeName: string, ageMsMax: number = usageLifetimeMs): KnownUsage | undefined {
    const usage = this.#nodes.get(nodeName);
    if (usage === undefined || !this.#isRecent(usage, ageMsMax)) return undefined;
    if (usage.report instanceof Uint8Array) usage.report = decoded(usage.report);
    return usage.report;
  }

  /** Whether no node has a recent report. */
  get isEmpty(): boolean {
    return !this.#nodes.values().some((usage) => this.#isRecent(usage));
  }

  put(nodeName: string, usage: agentV1.NodeUsage | Uint8Array): void {
    this.#nodes.set(nodeName, {
      report: usage instanceof Uint8Array ? usage : indexed(usage),
      receivedMs: this.#world.clock.monotonicMs(),
    });
  }

  #isRecent({ receivedMs }: ReceivedUsage, ageMsMax = usageLifetimeMs): boolean {
    return this.#world.clock.monotonicMs() - receivedMs <= ageMsMax;
  }
}

/** A malformed report counts as missing, so that it cannot fail a request for the usage of all nodes. */
function decoded(bytes: Uint8Array): KnownUsage | undefined {
  try {
    return indexed(agentV1.NodeUsage.decode(bytes));
  } catch {
    return undefined;
  }
}

function indexed({ activity, node, pods, series, takenAtMs }: agentV1.NodeUsage): KnownUsage {
  return {
    takenAtMs,
    node,
    pods: new Map(pods.map(({ containers, uid }) => [uid, containers])),
    series: new Map(series.map(({ series: reported, uid }) => [uid, reported])),
    activity: { node: activity, pods: new Map(pods.map((pod) => [pod.uid, pod.activity])) },
  };
}
