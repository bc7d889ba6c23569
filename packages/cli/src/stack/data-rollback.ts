import { randomUUID } from 'node:crypto';
import { isFinalPhase, type Pod } from '@berth/api';
import {
  type ComparedObject,
  canHoldVolumes,
  hasUnwrittenObjects,
  isPinClaim,
  isRestoreFinished,
  isRestoreSwitched,
  localRestoreSource,
  objectsWrittenAnnotation,
  patchForRestore,
  type Restore,
  type RestoreWorkload,
  requestRestore,
  restoreCommandOf,
  restoresPath,
} from '@berth/api/backup';
import {
  applyObject,
  manifestOf,
  type Release,
  type StackPlan,
  stackLabel,
  stackMembers,
  stackReleases,
} from '@berth/compose';
import { messageOf } from '@berth/world';
import { type LaterWorkload, laterWorkloads, stopDirectoryUsers, stopWorkloads } from '../backup/later-workloads.ts';
import { stackOf } from '../restore/stack-jobs.ts';
import { confirmed } from '../terminal/confirmation.ts';
import { requireLocalRestores } from '../volume/archive-transfer.ts';
import { keptDataLines, restorePath, untilRestore } from '../volume/local-restores.ts';
import { ifStatus, itemsOf } from '../volume/volume-access.ts';
import { release } from './deploy.ts';
import { podSpecsOf } from './pod-claims.ts';
import {
  chosenSet,
  otherSetLines,
  type RollbackData,
  restoresSet,
  rollbackData,
  type SetChoice,
} from './rollback-snapshots.ts';
import { exitCodes } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';
import { type RollbackOptions, showRollback } from './stack-rollback.ts';
import { claimsOf, dataNames, uncoveredMounts, writableMounts } from './stack-snapshots.ts';

/** On a Restore, from the unlock until its command ends: the release that the command has written. */
const finishingLabel = 'berth.dev/finishing-release';

/** `berth stack rollback --data`: switches the volumes, writes the release, and only then unlocks them. */
export async function rollBackData(given: StackContext, options: RollbackOptions & SetChoice): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { client, namespace, stack, terminal } = context;
  await requireLocalRestores(client, '--data');
  if (!(await canHoldVolumes(client, namespace)))
    throw new Error('nothing was changed: --data needs the permissions create, list and patch on restores.berth.dev');
  const releases = await stackReleases(context, { dryRun: true });
  const interrupted = await interruptedRestore(context, releases);
  const set = chosenSet(context, releases, options, interrupted);
  const data = await rollbackData(context, releases, set);
  const { checked, summary } = await showRollback(context, { ...options, number: set.served.number, withData: true });
  // The services may have written to the restored data since.
  const done =
    interrupted && !hasUnwrittenObjects(interrupted) && restoresSet(interrupted, set) ? interrupted : undefined;
  if (done === undefined)
    for (const line of await dataNotes(context, releases, data, checked.plan)) terminal.line(line);
  const effect = done
    ? 'An interrupted command has restored its data, which stays as it is now.'
    : `Its data returns to the snapshots from before release ${set.release.number}, and the services that mount it restart. All writes since ${data.time} are set aside: ${dataNames(data.claims, data.group)}.`;
  if (options.dryRun) terminal.line(`${summary} ${effect} (dry run)`);
  if (options.dryRun) return exitCodes.ready;
  if (!(await confirmed(terminal, `${summary} ${effect}`, options.yes))) return exitCodes.failed;
  const restore = done ?? (await switchVolumes(context, data, checked.plan));
  const pins = data.claims.filter(isPinClaim).map(({ metadata }) => metadata.name ?? '');
  try {
    const code = await release(given, checked, { ...options, afterWrites: (plan) => unlock(context, restore, plan) });
    await patchForRestore(client, restorePath(restore), { metadata: { labels: { [finishingLabel]: null } } });
    return code;
  } catch (cause) {
    throw new Error(`${messageOf(cause)}. To finish the rollback, run "${restoreCommandOf({ stack }, namespace)}"`, {
      cause,
    });
  } finally {
    for (const line of keptDataLines(restore, pins)) terminal.line(line);
  }
}

async function interruptedRestore(
  { client, namespace, stack }: StackContext,
  releases: readonly Release[],
): Promise<Restore | undefined> {
  const own = (await itemsOf<Restore>(client, restoresPath(namespace))).filter(
    ({ spec, status }) => spec.objects?.stack === stack && status?.phase !== 'Failed',
  );
  return (
    own.find((each) => !isRestoreFinished(each)) ??
    own.find(({ metadata }) => metadata.labels?.[finishingLabel] === String(releases.at(-1)?.number))
  );
}

async function dataNotes(
  context: StackContext,
  releases: readonly Release[],
  data: RollbackData,
  plan: StackPlan,
): Promise<readonly string[]> {
  const omitted = uncoveredMounts(writableMounts(podSpecsOf(plan.members), await claimsOf(context)), data.group);
  const attempt = data.served.number + 1;
  return [
    ...otherSetLines(context, releases, data.release),
    ...(omitted.length > 0
      ? [`These mounts are not in the snapshots, and stay as they are: ${omitted.join(', ')}`]
      : []),
    ...(attempt < data.release.number
      ? [`Warning: release ${attempt} began before these snapshots, so they have its changes to the data`]
      : []),
  ];
}

/** Starts the Restore, or joins that of an interrupted command. Resolves when the locked volumes have their data. */
async function switchVolumes(context: StackContext, data: RollbackData, plan: StackPlan): Promise<Restore> {
  const { client, namespace, stack, terminal } = context;
  await refuseOneOffPods(context);
  await stopDirectoryUsers(context, namespace, await laterServices(context, plan), Object.values(data.group).flat());
  const groupId = randomUUID();
  const claims = data.claims.map(({ metadata: { name = '', uid = '' } }) => {
    // The node measures each directory, and restores it once for all claims that give it the same ID.
    const hostDirectories = (data.group[name] ?? []).map((path) => ({ path, snapshot: groupId.slice(0, 8), bytes: 0 }));
    const fields = { id: randomUUID(), replaces: uid, ...(hostDirectories.length > 0 && { groupId, hostDirectories }) };
    return {
      name,
      source: localRestoreSource({ kind: 'snapshot', name: data.release.snapshots?.[name] ?? '' }, fields),
    };
  });
  const workloads = plan.services.flatMap(({ workload: { kind, metadata } }): readonly RestoreWorkload[] =>
    kind === 'Deployment' || kind === 'DaemonSet' ? [{ kind, name: metadata.name ?? '' }] : [],
  );
  // `canHoldVolumes` has ruled out a restore by annotations.
  const restore = (await requestRestore(client, namespace, claims, { stack, workloads })) as Restore;
  terminal.line(
    `restore/${restore.metadata.name} replaces the data. If you stop this command, the services stay stopped until you run it again`,
  );
  return await untilRestore(context, restore, isRestoreSwitched);
}

/** A deploy updates schedules and removes services after its rollout. Here that would let them run on the restored data. */
async function unlock(context: StackContext, restore: Restore, plan: StackPlan): Promise<void> {
  const { client, namespace, terminal } = context;
  const wanted = plan.services.map(({ workload }) => workload);
  for (const schedule of wanted.filter(({ kind }) => kind === 'CronJob'))
    await applyObject(context, manifestOf(schedule), { dryRun: false });
  await refuseOneOffPods(context);
  const failures = await stopWorkloads(client, namespace, await laterServices(context, plan));
  if (failures.length > 0)
    throw new Error(`the volumes stay locked, because a later service cannot be stopped: ${failures.join('; ')}`);
  const metadata = {
    annotations: { [objectsWrittenAnnotation]: 'true' },
    labels: { [finishingLabel]: String(plan.release ?? '') },
  };
  await patchForRestore(client, restorePath(restore), { metadata });
  await untilRestore(context, restore);
  terminal.line('the data is restored');
  await replaceCrashedPods(context);
}

/** Such a pod may be a migration of the bad release that reaches its database over the network. */
async function refuseOneOffPods({ client, namespace, stack }: StackContext): Promise<void> {
  for (const { metadata, status } of await itemsOf<Pod>(client, `/api/v1/namespaces/${namespace}/pods`)) {
    const hasWorkload = metadata.ownerReferences?.some(({ kind }) => ['DaemonSet', 'Job', 'ReplicaSet'].includes(kind));
    if (metadata.labels?.[stackLabel] === stack && !hasWorkload && !isFinalPhase(status?.phase))
      throw new Error(
        `the one-off pod ${metadata.name} could change the restored data: wait for its end, or run "berth delete pod/${metadata.name} -n ${namespace}"`,
      );
  }
}

/** Their crashes on the damaged data, or without any, would delay their next start and fail the rollout. */
async function replaceCrashedPods({ client, namespace, stack }: StackContext): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}/pods`;
  for (const { metadata, status } of await itemsOf<Pod>(client, path)) {
    const isReplica = metadata.ownerReferences?.some(({ kind }) => kind === 'ReplicaSet' || kind === 'DaemonSet');
    const hasCrashed = status?.containerStatuses?.some(({ ready, restartCount = 0 }) => !ready && restartCount > 0);
    if (metadata.labels?.[stackLabel] === stack && isReplica && hasCrashed)
      await client.json({ method: 'DELETE', path: `${path}/${metadata.name}` }).catch(ifStatus(404));
  }
}

/** The workloads of the stack that the plan lacks, and the runs of its schedules that have another template. */
async function laterServices(context: StackContext, plan: StackPlan): Promise<readonly LaterWorkload[]> {
  const { client, namespace, stack } = context;
  const wanted = plan.services.map(({ workload }) => workload);
  const kept = (await stackMembers(context)).filter(
    ({ kind, metadata: { name } }) =>
      plan.inactive.has(name) || wanted.some((each) => each.kind === kind && each.metadata.name === name),
  );
  const later = await laterWorkloads(client, namespace, kept as readonly object[] as readonly ComparedObject[], []);
  return later.filter(({ object }) => stackOf(object) === stack);
}
