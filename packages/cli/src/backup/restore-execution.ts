import {
  type ComparedObject,
  kindOf,
  type ObjectSource,
  objectsWrittenAnnotation,
  patchForRestore,
  type Restoration,
  type Restore,
  type RestoreObjects,
  requestRestore,
  restoreCommandOf,
  restoresPath,
} from '@berth/api/backup';
import { laterWorkloadLine, laterWorkloads, stopWorkloads } from '@berth/compose/internal';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { writeAll } from '../restore/object-writes.ts';
import type { TargetRestoration } from '../restore/restoration.ts';
import { stopCompletedJobs } from '../restore/stack-jobs.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { awaitData, awaitRestore, awaitSwitch } from './restore-progress.ts';

export interface Plan {
  readonly restorations: TargetRestoration[];
  /** The sources for the claims whose present data is replaced. One Restore lists them all. */
  readonly replaced: Map<TargetRestoration, string>;
  /** The claims that get data with their first volume. */
  readonly filled: TargetRestoration[];
  /** All objects of the backup, as they would be in the destination. */
  readonly saved: readonly ComparedObject[];
  readonly uids: Map<unknown, unknown>;
  readonly lines: string[];
}

interface Execution {
  readonly into: string;
  /** The name of a copy, which no workload uses. */
  readonly as?: string;
  readonly source: ObjectSource;
  /** Set if the volumes stay locked until the workloads are those of the backup. */
  readonly objects: RestoreObjects | undefined;
  readonly wait: boolean;
  readonly podWaitMs?: number;
  planAgain(): Promise<Plan>;
}

const podWaitMsDefault = 15_000;

/** The claims that get data. */
export function claimsOf({ filled, replaced }: Plan): readonly string[] {
  return [...replaced.keys(), ...filled].map(({ target }) => target.name);
}

/** Stages, stops, switches, writes the objects and unlocks, in this order. Resolves with false after a failure. */
export async function execute(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  shown: Plan,
  { as, into, objects, planAgain, podWaitMs = podWaitMsDefault, source, wait }: Execution,
): Promise<boolean> {
  const restore = await replaceData(client, terminal, into, shown, objects);
  const isSwitchAwaited = restore !== undefined && (objects !== undefined || shown.restorations.length > 0);
  if (isSwitchAwaited && !(await awaitSwitch(client, terminal, world, restore))) return false;
  // Staging can take hours, in which autoscalers and operators change the objects.
  const planned = isSwitchAwaited ? await planAgain() : shown;
  if (planned.replaced.size !== shown.replaced.size)
    throw new Error('a claim has gained or lost its volume during the restore: run the command again');
  const { filled, replaced, restorations, saved, uids } = planned;
  // A StatefulSet would create an empty claim in place of one that could not be written.
  const isRequired = ({ past }: Restoration): boolean => kindOf(past) === 'PersistentVolumeClaim';
  const failures = await writeAll(client, terminal, restorations, uids, { source, isRequired });
  for (const failure of failures) terminal.error(`Not restored: ${failure}`);
  if (restore !== undefined && objects !== undefined) {
    const { name } = restore.metadata;
    const later = await laterWorkloads(client, into, saved, claimsOf(planned));
    const running = await stopWorkloads(client, into, later);
    for (const failure of running) terminal.error(`Not stopped: ${failure}`);
    if (failures.length + running.length > 0) {
      terminal.error(
        `The volumes stay locked. Remove the cause and run "${restoreCommandOf(objects, into)}". To start the workloads as they are now, run "kubectl annotate restore ${name} -n ${into} ${objectsWrittenAnnotation}=true".`,
      );
      return false;
    }
    for (const each of later) terminal.line(laterWorkloadLine(each, 'was'));
    const annotations = { [objectsWrittenAnnotation]: 'true' };
    await patchForRestore(client, `${restoresPath(into)}/${name}`, { metadata: { annotations } });
  } else if (as === undefined) await stopCompletedJobs(client, terminal, [...replaced.keys(), ...filled], restorations);
  if (failures.length > 0 || !wait) return failures.length === 0;
  if (restore !== undefined && !(await awaitRestore(client, terminal, world, restore))) return false;
  const annotated = restore === undefined ? [...replaced.keys(), ...filled] : filled;
  return await awaitData(client, terminal, world, annotated, podWaitMs);
}

async function replaceData(
  client: ApiClient,
  terminal: Terminal,
  namespace: string,
  { replaced, restorations }: Plan,
  objects: RestoreObjects | undefined,
): Promise<Restore | undefined> {
  if (replaced.size === 0 && objects === undefined) return undefined;
  const claims = [...replaced].map(([{ target }, source]) => ({ name: target.name, source }));
  const restore = await requestRestore(client, namespace, claims, objects);
  const sequel =
    objects === undefined && restorations.length === 0
      ? ', and continues if you stop this command'
      : ', and this command then writes the objects: if you stop it, run it again';
  const outage = objects === undefined ? '' : '. The workloads stop even then, and stay stopped until you do';
  if (restore !== undefined) terminal.line(`restore/${restore.metadata.name} replaces the data${sequel}${outage}`);
  else if (claims.length > 1)
    terminal.line(
      'The claims may be replaced separately, because the server or your role does not allow restores.berth.dev.',
    );
  return restore;
}
