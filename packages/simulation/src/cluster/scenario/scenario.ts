/** Everything that decides a run. It is stored as JSON, and any steps can be left out. */
export interface Scenario {
  /** Decides the delays, and the random choices of the product. */
  readonly seed: number;
  readonly settings: Settings;
  /** Ordered by time. */
  readonly steps: readonly Step[];
}

export interface Settings {
  readonly servers: number;
  readonly nodes: number;
  readonly zones: number;
  readonly nodeCpuMillis: number;
  /** The pods that the namespace `limited` may have. */
  readonly podQuota: number;
  readonly zoneDelayMs: number;
  readonly loss: number;
  readonly windowBytes: number;
  /** Of each host; 0 for no limit. */
  readonly mbitPerSecond: number;
  /** Multiplies the CPU costs of the servers; with 0, their work takes no time. */
  readonly cpuFactor: number;
  readonly syncMs: number;
  readonly engineMs: number;
  readonly tickMs: number;
  /** The store keeps few log entries and little history, so that lagging servers need snapshots and watches expire. */
  readonly hasShortLog: boolean;
  readonly lostPodLifetimeMs: number;
  /** The servers create their default roles, flow schemas and APIServices, which takes a fifth of a run's writes. */
  readonly hasDefaultObjects: boolean;
  /** The agents have `--offline-start`. */
  readonly startsOffline: boolean;
  /** Whether the result is compared with that of a second run without faults. */
  readonly isCompared: boolean;
}

export const plainSettings: Settings = {
  servers: 1,
  nodes: 3,
  zones: 1,
  nodeCpuMillis: 4_000,
  podQuota: 100,
  zoneDelayMs: 1,
  loss: 0,
  windowBytes: 65_536,
  mbitPerSecond: 0,
  cpuFactor: 0,
  syncMs: 2,
  engineMs: 10,
  tickMs: 100,
  hasShortLog: false,
  lostPodLifetimeMs: 600_000,
  hasDefaultObjects: false,
  startsOffline: false,
  isCompared: false,
};

export const namespaces = ['open', 'limited'] as const;

/** A workload and the objects around it. */
export interface Workload {
  readonly kind: 'Deployment' | 'StatefulSet' | 'DaemonSet' | 'Job';
  readonly namespace: (typeof namespaces)[number];
  readonly name: string;
  /** For a Job, its completions. */
  readonly replicas: number;
  /** The tag of its image. */
  readonly version: number;
  readonly cpuMillis: number;
  readonly recreate?: true;
  readonly bounds?: { readonly maxSurge: number; readonly maxUnavailable: number };
  readonly parallel?: true;
  readonly claim?: 'ReadWriteOnce' | 'ReadWriteOncePod';
  readonly deletesClaims?: true;
  readonly deletesScaledClaims?: true;
  readonly service?: 'ClusterIP' | 'NodePort' | 'Headless';
  readonly minAvailable?: number;
  readonly secret?: true;
  /** Changes its Secret without a rollout. */
  readonly secretVersion?: number;
  readonly minReadySeconds?: number;
  readonly indexed?: true;
  readonly probe?: true;
  /** Its probes fail now and then, but never twice in a row, which is within their threshold. */
  readonly hasFlakyProbes?: true;
  readonly initContainer?: true;
  readonly secondContainer?: true;
  readonly ignoresSigterm?: true;
  /** Its containers restart in place, like those of a stack. */
  readonly behavesAsDocker?: true;
  readonly tolerationSeconds?: number;
  /** Its pods tolerate an unreachable node without a limit. */
  readonly staysOnLostNode?: true;
  readonly onePerNode?: true;
  readonly hostPort?: number;
  readonly zone?: string;
  /** Its Secret has a finalizer, which the user removes at the end. */
  readonly finalizer?: true;
  readonly database?: Database;
  /** It is updated zone by zone, with these canary steps unless the text is empty. */
  readonly canary?: string;
  /** It has an Ingress, and an autoscaler that lets it sleep after this time. */
  readonly idleSeconds?: number;
}

/** The pod of a database writes to two claims, and needs both from the same instant. */
export interface Database {
  /** With `incomplete`, only the first claim asks for a standby copy and for automatic failover. */
  readonly failover: 'automatic' | 'manual' | 'incomplete';
  readonly pauseSeconds?: number;
  /** The pre hook stops the writes until the post hook has run. A `flaky` post hook fails at its first attempt. */
  readonly hooks?: 'reliable' | 'flaky';
}

/** The tag of the image of a failing release, and the share of its manual step. */
export const failingRelease = { version: 10, percent: 40 } as const;

export const sleeperName = { namespace: 'open', name: 'sleeper' } as const;
export const databaseName = { namespace: 'open', name: 'database' } as const;
export const databaseClaims = ['data-database-0', 'wal-database-0'] as const;
/** In a fault, the node that has the database's data when the fault begins. */
export const databaseHost = 'node-of-database';

/** Only such a run has the contents of volumes, and the tasks that work on them. */
function hasDatabase({ steps }: Scenario): boolean {
  return steps.some((step) => 'change' in step && step.change.kind === 'apply' && step.change.workload.database);
}

export function hasDisks(scenario: Scenario): boolean {
  return hasDatabase(scenario) || scenario.steps.some((step) => 'change' in step && step.change.kind === 'delete-data');
}

/** An application with a claim, in a namespace of this name that is deleted at the end. */
export interface DataDeletion {
  readonly kind: 'delete-data';
  readonly name: string;
  readonly rounds: readonly {
    readonly deletes: 'claim' | 'namespace';
    /** The application first starts on a new claim of the same name. */
    readonly redeploys: boolean;
    readonly restores: boolean;
    readonly waitMs: number;
  }[];
}

/** An operation on the claims of the database. `pick` selects the claim, the node or the backup. */
export interface VolumeOperation {
  readonly kind: 'operate';
  readonly operation: 'move' | 'failover' | 'backup' | 'scheduled-backup' | 'restore';
  readonly name: string;
  readonly pick: number;
}

/** The user starts each action on the node of the database, and cancels it if it has not ended after its time. */
export interface Conversions {
  readonly kind: 'convert';
  readonly name: string;
  readonly rounds: readonly { readonly action: 'UseDisk' | 'Return' | 'RemoveOldData'; readonly forMs: number }[];
}

/** What the user does. The user retries until a server acknowledges it, and keeps the order for each workload and node. */
export type Change =
  | Conversions
  | DataDeletion
  | VolumeOperation
  | { readonly kind: 'apply'; readonly workload: Workload }
  | { readonly kind: 'delete'; readonly workload: Workload; readonly foreground?: true }
  /** Deletes the workload without its dependents, and creates it again, so that it adopts them. */
  | { readonly kind: 'orphan'; readonly workload: Workload }
  /**
   * Once the workload is rolled out, releases a version that fails: nobody promotes it past its manual step, or, without
   * steps, it never becomes available. After `forMs` the user may abort it, and then applies `workload`.
   */
  | { readonly kind: 'fail-release'; readonly workload: Workload; readonly forMs: number; readonly aborts: boolean }
  /** A request for the sleeper at the proxy of a node. With `afterSleepMs`, it waits until the workload has no replicas. */
  | { readonly kind: 'request'; readonly at: string; readonly openMs: number; readonly afterSleepMs?: number }
  | { readonly kind: 'cordon' | 'uncordon'; readonly node: string }
  /** Creates a NodeMaintenance as its requester would, and deletes it after `forMs`. */
  | {
      readonly kind: 'maintain';
      readonly name: string;
      readonly node: string;
      readonly requester: 'User' | 'Reboot';
      readonly action: 'Reserve' | 'Cordon' | 'Drain';
      readonly slots?: number;
      readonly moveVolumes?: true;
      readonly forMs: number;
    }
  /** `pick` selects one of the pods that exist at that time, or of the workload `app`. */
  | { readonly kind: PodChange; readonly pick: number; readonly app?: string };

/** `unlabel-pod` removes the label that the pod's Service selects. Pods with a claim are never deleted by force. */
export type PodChange = 'delete-pod' | 'force-delete-pod' | 'evict-pod' | 'unlabel-pod';

/** A host is `server-N` or `node-N`. `leader` is the server that leads when the fault begins. */
export type Fault =
  | { readonly kind: 'kill' | 'power-loss' | 'pause'; readonly hosts: readonly string[] }
  | { readonly kind: 'skew'; readonly hosts: readonly string[]; readonly skewMs: number }
  | { readonly kind: 'slow-link'; readonly hosts: readonly string[]; readonly mbitPerSecond: number }
  /** Multiplies the setting `cpuFactor`. */
  | { readonly kind: 'slow-cpu'; readonly hosts: readonly string[]; readonly factor: number }
  | {
      readonly kind: 'cut';
      readonly hosts: readonly string[];
      /** The other hosts that they lose. */
      readonly from: 'servers' | 'nodes' | 'all';
      readonly only?: 'incoming' | 'outgoing';
      readonly port?: number;
    }
  /** A lagging cache gets each change late. A stalling cache gets all changes of `delayMs` at once. */
  | {
      readonly kind: 'slow-disk' | 'lagging-cache' | 'stalling-cache';
      readonly hosts: readonly string[];
      readonly delayMs: number;
    }
  | {
      readonly kind: 'full-disk' | 'full-volume-disk' | 'lost-answers' | 'rejected-writes' | 'engine-down';
      readonly hosts: readonly string[];
    }
  /** Kills the leader after so many more writes, which is often between two writes of one plan. */
  | { readonly kind: 'kill-after-writes'; readonly writes: number }
  /** In a crash loop, every container of the pod exits one second after its start. */
  | { readonly kind: 'kill-container' | 'crash-loop' | 'fail-probe'; readonly pick: number }
  | { readonly kind: 'transfer-leadership' };

/** All servers stop, and one of them starts a new epoch. The others return later with their old disks. */
export interface Recovery {
  /** After `restore`, the nodes boot with their old disks and join again. */
  readonly kind: 'recover' | 'restore' | 'restore-keeping-nodes';
  /** Selects the server. */
  readonly pick: number;
  /** The recovered server is down for this long after the others have returned. */
  readonly downMs: number;
  /** The nodes that reboot meanwhile. */
  readonly reboots: readonly string[];
  /** Before the first recovery, the user deletes a claim and rescues it. The state is saved after this step of that instead. */
  readonly rescueStep?: number;
  /** The database's node loses power with the servers, and returns after the recovery. */
  readonly delaysDatabase?: boolean;
  /** With `delaysDatabase`: the user fails over before that node returns. The value says when it was lost. */
  readonly failover?: 'at-any-time' | 'during-a-refresh';
}

export type Step =
  /** The state is saved at `atMs`. Recoveries run once the cluster is at rest, that of the latest state first. */
  | { readonly atMs: number; readonly recovery: Recovery }
  | { readonly atMs: number; readonly change: Change }
  /** Without `forMs`, the fault lasts until the cluster has shown progress in spite of it. */
  | { readonly atMs: number; readonly fault: Fault; readonly forMs?: number };

/** The PodTemplates that the namespace `limited` may have. */
export const templateQuota = 2;
export const gatewayPort = 6444;
export const peerPort = 6445;

export function hostNames(role: 'server' | 'node', count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${role}-${index + 1}`);
}

/** Whether the pods of a lost node can be removed within a run. */
export function hasShortLifetimes({ lostPodLifetimeMs }: Settings): boolean {
  return lostPodLifetimeMs < plainSettings.lostPodLifetimeMs;
}

export function zoneOf(hostIndex: number, { zones }: Pick<Settings, 'zones'>): string {
  return `zone-${(hostIndex % zones) + 1}`;
}

/** One step per line, so that a scenario is easy to read and to edit. */
export function formatScenario({ seed, settings, steps }: Scenario): string {
  const lines = steps.map((step) => `    ${JSON.stringify(step)}`).join(',\n');
  return `{\n  "seed": ${seed},\n  "settings": ${JSON.stringify(settings)},\n  "steps": [\n${lines}\n  ]\n}`;
}

/** Settings that the text leaves out get their plain values. */
export function parseScenario(text: string): Scenario {
  const { seed, settings, steps } = JSON.parse(text) as Partial<Scenario>;
  if (!Number.isSafeInteger(seed) || seed === undefined) throw new Error(`seed must be an integer, got ${seed}`);
  if (!Array.isArray(steps)) throw new Error(`steps must be a list, got ${JSON.stringify(steps)}`);
  for (const [index, step] of (steps as readonly Partial<Step>[]).entries()) {
    if (typeof step.atMs !== 'number' || ['change', 'fault', 'recovery'].filter((key) => key in step).length !== 1)
      throw new Error(
        `steps[${index}] must have atMs and either change or fault or recovery, got ${JSON.stringify(step)}`,
      );
  }
  return { seed, settings: { ...plainSettings, ...settings }, steps };
}
