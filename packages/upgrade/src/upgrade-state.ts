import type { Section } from '@berth/api';
import { type Build, buildOf } from './build.ts';
import type { RebootCordon } from './migrations/reboot-cordon.ts';

export interface UpgradeTask {
  readonly kind: 'upgrade';
  readonly id: string;
  readonly version: string;
  /** The SHA-256 of the package, in hexadecimal. */
  readonly digest: string;
  readonly healthSeconds: number;
}

export type MachineTask = UpgradeTask | { readonly kind: 'reboot'; readonly id: string };

export interface TaskProgress {
  readonly id: string;
  readonly state: 'running' | 'done' | 'failed';
  readonly message: string;
  /** Releases before 0.4.0 omit it. */
  readonly kind?: MachineTask['kind'] | undefined;
}

/** What a server or an agent says about itself. */
export interface MachineReport {
  readonly build: Build;
  /** Why the machine cannot be upgraded by command. */
  readonly cannotUpgrade?: string | undefined;
  readonly cannotReboot?: string | undefined;
  readonly wantsReboot?: boolean | undefined;
  readonly task?: TaskProgress | undefined;
}

/** A node has at most one entry, with the key `task`. */
export const upgradeSection: Section<MachineTask, MachineReport> = { name: 'upgrade' };

/** Validates a report, because a node can send any value. */
export function machineReportOf(value: unknown): MachineReport | undefined {
  const given = (value ?? {}) as Partial<MachineReport>;
  const build = buildOf(given.build);
  if (build === undefined) return undefined;
  const text = (each: unknown) => (typeof each === 'string' ? each.slice(0, 1_000) : undefined);
  const state = (['running', 'done', 'failed'] as const).find((each) => each === given.task?.state);
  const kind = (['reboot', 'upgrade'] as const).find((each) => each === given.task?.kind);
  return {
    build,
    cannotUpgrade: text(given.cannotUpgrade),
    cannotReboot: text(given.cannotReboot),
    wantsReboot: given.wantsReboot === true,
    task: state && {
      id: text(given.task?.id) ?? '',
      state,
      message: text(given.task?.message) ?? '',
      ...(kind && { kind }),
    },
  };
}

/** Whether the process that has sent this report may restart at any time, while its machine keeps running. */
export function isUpgrading(report: unknown): boolean {
  const { task } = machineReportOf(report) ?? {};
  return task?.state === 'running' && task.kind !== 'reboot';
}

/** A server or a node, as a server observes it. */
export interface Machine {
  /** `server/NAME` or `node/NAME`. */
  readonly key: string;
  readonly role: 'server' | 'node';
  readonly name: string;
  readonly zone: string;
  readonly isReady: boolean;
  readonly isLeader?: boolean;
  /** The node's machine also runs a server. */
  readonly hostsServer?: boolean;
  readonly isCordoned?: boolean;
  /** The last known version; absent for releases that report none. */
  readonly version?: string | undefined;
  readonly report?: MachineReport | undefined;
}

export interface Upgrade {
  readonly id: string;
  readonly build: Build;
  readonly digest: string;
  readonly healthSeconds: number;
  /** The versions of the servers at the start. Absent if 0.2.0 or an earlier release began the upgrade. */
  readonly from?: readonly string[];
  /** Where the snapshot was saved; absent with etcd. */
  readonly snapshot?: string | undefined;
  readonly phase: 'running' | 'completed' | 'failed' | 'cancelled';
  /** What a running upgrade waits for. */
  readonly message?: string | undefined;
  /** Machine keys, in the order of the plan. */
  readonly waiting: readonly string[];
  readonly active: readonly string[];
  /** When the active machines began, on the leader's wall clock. */
  readonly activeSinceMs: number;
  readonly done: readonly string[];
  readonly failures: Readonly<Record<string, string>>;
}

export interface Reboot extends RebootCordon {
  readonly id: string;
  readonly node: string;
  /** `uncordoning` is the last phase of every reboot, except one whose node did not return. */
  readonly phase: 'waiting' | 'draining' | 'rebooting' | 'uncordoning' | 'done' | 'failed';
  readonly sinceMs: number;
  /** The maintenance for which a waiting reboot waits, as a sentence. */
  readonly waitsFor?: string | undefined;
  readonly error?: string;
  readonly isCancelled?: boolean;
}

/** The stored state of upgrades and reboots. */
export interface UpgradeState {
  /** How many nodes may upgrade or reboot at once. */
  readonly slots: number;
  readonly clusterVersion: number;
  /** The running or the last upgrade. */
  readonly upgrade?: Upgrade | undefined;
  readonly reboots: readonly Reboot[];
}

export const initialUpgradeState: UpgradeState = { slots: 1, clusterVersion: 1, reboots: [] };

/** The response to `GET /berth/v1/upgrade`. */
export interface UpgradeStatus extends UpgradeState {
  readonly machines: readonly Machine[];
}

export function isUnfinished(upgrade: Upgrade | undefined): boolean {
  return upgrade !== undefined && (upgrade.phase === 'running' || upgrade.active.length > 0);
}

export function holdsSlot({ phase }: Reboot): boolean {
  return phase === 'draining' || phase === 'rebooting' || phase === 'uncordoning';
}

/** The current task of each machine that has one, by machine key. */
export function tasksOf({ reboots, upgrade }: UpgradeState): ReadonlyMap<string, MachineTask> {
  const tasks = new Map<string, MachineTask>();
  for (const { id, node, phase } of reboots)
    if (phase === 'rebooting') tasks.set(`node/${node}`, { kind: 'reboot', id });
  if (upgrade === undefined) return tasks;
  const { id, build, digest, healthSeconds } = upgrade;
  for (const key of upgrade.active)
    tasks.set(key, { kind: 'upgrade', id, version: build.version, digest, healthSeconds });
  return tasks;
}
