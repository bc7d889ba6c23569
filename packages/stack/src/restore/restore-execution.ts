// The steps of a namespace's restore. The leader takes them for a stack, and the command for anything else.
import {
  annotationsOf,
  kindOf,
  objectsWrittenAnnotation,
  type RestoreObjects,
  restoreCommandOf,
  restoreFromAnnotation,
} from '@berth/api/backup';
import { type ObjectSource, patchForRestore, type Restoration, requestRestore, restoresPath } from '@berth/client';
import { laterWorkloadLine, laterWorkloads, stopDirectoryUsers, stopWorkloads } from '../releases/later-workloads.ts';
import { writeAll } from './object-writes.ts';
import type { RestoreWriter, TargetRestoration } from './restoration.ts';
import { filledClaims, planRestore, type RestoreContent, type RestorePlan } from './restore-plan.ts';
import { awaitData, awaitRestore, awaitSwitch, type FilledClaim, type RestoreFollower } from './restore-progress.ts';
import { stopCompletedJobs } from './stack-jobs.ts';

/** What the user has confirmed. It can be stored as JSON. */
export interface RestoreOrder {
  readonly content: RestoreContent;
  /** The name of a copy, which no workload uses. */
  readonly as?: string | undefined;
  readonly source: ObjectSource;
  /** Set if the volumes stay locked until the workloads are those of the backup. */
  readonly objects: RestoreObjects | undefined;
  /** The claims whose present data is replaced, and their host directories. */
  readonly replaced: readonly FilledClaim[];
  readonly directories: readonly string[];
  /** The claims that get data with their first volume. */
  readonly filled: readonly FilledClaim[];
  readonly hasWrites: boolean;
  readonly wait: boolean;
  /** How long a new claim may be without a pod before the restore stops waiting for it. */
  readonly podWaitMs?: number | undefined;
}

export interface RestorePorts extends RestoreWriter, RestoreFollower {
  /** Whether the restore continues after the end of the command. */
  readonly isManaged: boolean;
}

const podWaitMsDefault = 15_000;

/** The parts of an order that follow from the plan that the user has seen. */
export function orderedData({
  filled,
  replaced,
  restorations,
}: RestorePlan): Pick<RestoreOrder, 'filled' | 'hasWrites' | 'replaced'> {
  const sourceOf = ({ desired }: TargetRestoration): string => annotationsOf(desired)[restoreFromAnnotation] ?? '';
  return {
    replaced: [...replaced].map(([{ target }, source]) => ({ name: target.name, source })),
    filled: filled.map((each) => ({ name: each.target.name, source: sourceOf(each) })),
    hasWrites: restorations.length > 0,
  };
}

/** Stages, stops, switches, writes the objects and unlocks, in this order. Resolves with false after a failure. */
export async function executeRestore(ports: RestorePorts, order: RestoreOrder, shown: RestorePlan): Promise<boolean> {
  const restore = await replaceData(ports, order);
  const isSwitchAwaited = restore !== undefined && (order.objects !== undefined || order.hasWrites);
  if (isSwitchAwaited && !(await awaitSwitch(ports, restore))) return false;
  // Staging can take hours, in which autoscalers and operators change the objects.
  const planned = isSwitchAwaited ? await planRestore(ports.client, order.content) : shown;
  return (await writeRestored(ports, order, planned, restore)) && (await unlockRestored(ports, order, restore));
}

/** Starts the Restore, or joins that of an earlier attempt, and returns its name. */
export async function replaceData(ports: RestorePorts, order: RestoreOrder): Promise<string | undefined> {
  const { client, isManaged, namespace, sleep, terminal } = ports;
  const { content, directories, filled, hasWrites, objects, replaced } = order;
  if (replaced.length === 0 && objects === undefined) return undefined;
  if (objects !== undefined && directories.length > 0) {
    const claims = [...replaced, ...filled].map(({ name }) => name);
    const later = await laterWorkloads(client, namespace, content.copied, claims);
    await stopDirectoryUsers({ client, terminal, world: { timers: { sleep } } }, namespace, later, directories);
  }
  const name = (await requestRestore(client, namespace, replaced, objects)).metadata.name;
  const needsCommand = !isManaged && (objects !== undefined || hasWrites);
  const sequel = needsCommand
    ? ', and this command then writes the objects: if you stop it, run it again'
    : ', and continues if you stop this command';
  const outage =
    needsCommand && objects !== undefined ? '. The workloads stop even then, and stay stopped until you do' : '';
  terminal.line(`restore/${name} replaces the data${sequel}${outage}`);
  return name;
}

/** Writes the objects, and stops what must not run on the restored data. Resolves with false after a failure. */
export async function writeRestored(
  ports: RestorePorts,
  { as, filled: created, objects, replaced: ordered, source }: RestoreOrder,
  planned: RestorePlan,
  restore: string | undefined,
): Promise<boolean> {
  const { client, namespace, terminal } = ports;
  const { filled, replaced, restorations, saved, uids } = planned;
  // A claim that an earlier leader has created for this restore can have its volume by now.
  const names = [...replaced.keys()]
    .map(({ target }) => target.name)
    .filter((name) => !ports.isManaged || !created.some((each) => each.name === name));
  if (names.length !== ordered.length)
    throw new Error('a claim has gained or lost its volume during the restore: run the command again');
  // A StatefulSet would create an empty claim in place of one that could not be written.
  const isRequired = ({ past }: Restoration): boolean => kindOf(past) === 'PersistentVolumeClaim';
  const failures = await writeAll(ports, restorations, uids, { source, isRequired });
  for (const failure of failures) terminal.error(`Not restored: ${failure}`);
  if (restore === undefined || objects === undefined) {
    if (as === undefined) await stopCompletedJobs(ports, [...replaced.keys(), ...filled], restorations);
    return failures.length === 0;
  }
  const later = await laterWorkloads(client, namespace, saved, filledClaims(planned));
  const running = await stopWorkloads(client, namespace, later);
  for (const failure of running) terminal.error(`Not stopped: ${failure}`);
  if (failures.length + running.length > 0) {
    terminal.error(
      `The volumes stay locked. Remove the cause and run "${restoreCommandOf(objects, namespace)}". To start the workloads as they are now, run "kubectl annotate restore ${restore} -n ${namespace} ${objectsWrittenAnnotation}=true".`,
    );
    return false;
  }
  for (const each of later) terminal.line(laterWorkloadLine(each, 'was'));
  return true;
}

/** Lets the pods start, and waits for the data. Resolves with false after a failure. */
export async function unlockRestored(
  ports: RestorePorts,
  { filled, objects, podWaitMs = podWaitMsDefault, wait }: RestoreOrder,
  restore: string | undefined,
): Promise<boolean> {
  if (restore !== undefined && objects !== undefined) {
    const annotations = { [objectsWrittenAnnotation]: 'true' };
    await patchForRestore(ports.client, `${restoresPath(ports.namespace)}/${restore}`, { metadata: { annotations } });
  }
  if (!wait) return true;
  if (restore !== undefined && !(await awaitRestore(ports, restore))) return false;
  return await awaitData(ports, filled, podWaitMs);
}
