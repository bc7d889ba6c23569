// The phases of `berth stack rollback --data`: the volumes switch before the writes, and are unlocked after them.

import { given, isFinalPhase, type Pod, resources } from '@berth/api';
import {
  type ComparedObject,
  isRestoreFinished,
  isRestoreRetrying,
  isRestoreSwitched,
  localRestoreSource,
  objectsWrittenAnnotation,
  type Restore,
  type RestoreClaim,
  type RestoreWorkload,
  restoreSourceOf,
} from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { patchForRestore, requestRestore, restoresPath } from '@berth/client';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackMembers } from '../cluster/stack-kinds.ts';
import { applyObject, beginRemoval, manifestOf, objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { selectorOf, stackCommandLine } from '../cluster/stack-scope.ts';
import {
  type LaterWorkload,
  laterWorkloads,
  stackNameOf,
  stopDirectoryUsers,
  stopWorkloads,
} from './later-workloads.ts';
import { takeMomentSnapshots } from './moment-snapshots.ts';
import { claimsIn, podSpecsOf } from './pod-claims.ts';
import type { ReleaseRun, StatusChange } from './release-run.ts';

/** On a Restore, from the unlock until the end of its release: the number of that release. */
export const finishingLabel = 'berth.dev/finishing-release';
const cancelled = { outcome: 'Cancelled', message: 'it was cancelled before the data was replaced' } as const;
const pollMs = 100;
const oneOffPollMs = 1_000;

function restorePath({ context, status }: ReleaseRun): string {
  return `${restoresPath(context.namespace)}/${status.restore}`;
}

/** Waits for the Restores that replace the stack's data without a release, such as those of the dashboard. */
export async function awaitOtherRestores(run: ReleaseRun): Promise<void> {
  const { context, request } = run;
  const mounted = podSpecsOf(request.plan.members).flatMap(claimsIn);
  const replacesData = ({ name, source }: RestoreClaim): boolean =>
    mounted.includes(name) && restoreSourceOf(source)?.replaces !== undefined;
  for (; mounted.length > 0 && !run.isCancelled; await context.world.timers.sleep(oneOffPollMs)) {
    const restores = await objectsOf<StackObject & Restore>(context, resources.restores).catch(noneIfForbidden);
    const running = restores
      .filter((each) => each.status?.phase !== undefined && !isRestoreFinished(each) && !isRestoreRetrying(each))
      .find(({ spec }) => spec.objects === undefined && spec.claims.some(replacesData));
    if (running === undefined) return;
    context.terminal.line(`waiting for restore/${running.metadata.name}, which replaces data of the stack`);
  }
}

/** Starts the Restore, or joins that of an earlier attempt. Ends when the locked volumes have their data. */
export async function switchVolumes(run: ReleaseRun): Promise<StatusChange> {
  const { context, request } = run;
  if (request.data?.restore !== undefined) run.change({ restore: request.data.restore });
  if (run.status.restore === undefined) {
    await takeMomentSnapshots(run);
    if (run.isCancelled) return cancelled;
    const restore = await beginRestore(run);
    context.terminal.line(`restore/${restore} replaces the data`);
    await run.save({ restore });
  }
  const isReversible = ({ status }: Restore): boolean => status?.phase !== 'Committing';
  for (;;) {
    const restore = await untilRestore(
      run,
      (each) => isRestoreSwitched(each) || (run.isCancelled && isReversible(each)),
    );
    if (!run.isCancelled || !isReversible(restore)) return { message: undefined };
    const { resourceVersion } = restore.metadata;
    await beginRemoval(context.client, restorePath(run), { preconditions: { resourceVersion } });
    const left = await objectsOf<StackObject & Restore>(context, resources.restores);
    if (!left.some(({ metadata }) => metadata.name === run.status.restore && !metadata.deletionTimestamp))
      return cancelled;
  }
}

async function beginRestore(run: ReleaseRun): Promise<string> {
  const { context, request } = run;
  const { client, namespace, stack, world } = context;
  const restored = request.data?.claims ?? [];
  const oneOff = await oneOffObstacle(context);
  if (oneOff !== undefined) throw new Error(oneOff);
  const directories = restored.flatMap((each) => each.directories);
  await stopDirectoryUsers(context, namespace, await laterServices(run), directories);
  const groupId = world.random.uuid();
  const claims = restored.map(({ directories, isCopy, name, snapshot, uid }) => {
    // The node measures each directory, and restores it once for all claims that give it the same ID.
    const hostDirectories = directories.map((path) => ({ path, snapshot: groupId.slice(0, 8), bytes: 0 }));
    const fields = {
      id: world.random.uuid(),
      replaces: uid,
      ...(directories.length > 0 && { groupId, hostDirectories }),
    };
    return {
      name,
      source: localRestoreSource(
        { kind: 'snapshot', name: snapshot, ...given({ isCopy, atMs: request.data?.at?.timeMs }) },
        fields,
      ),
    };
  });
  const workloads = request.plan.services.flatMap(({ workload: { kind, metadata } }): readonly RestoreWorkload[] =>
    kind === 'Deployment' || kind === 'DaemonSet' ? [{ kind, name: metadata.name ?? '' }] : [],
  );
  return (await requestRestore(client, namespace, claims, { stack, workloads })).metadata.name ?? '';
}

/** A deploy updates schedules and removes services after its rollout. Here that would let them run on the restored data. */
export async function unlockVolumes(run: ReleaseRun): Promise<StatusChange> {
  const { context, request, status } = run;
  const { client, namespace, terminal, world } = context;
  const wanted = request.plan.services.map(({ workload }) => workload);
  for (const schedule of wanted.filter(({ kind }) => kind === 'CronJob'))
    await applyObject(context, manifestOf(schedule), { dryRun: false });
  for (let oneOff = await oneOffObstacle(context); oneOff !== undefined; oneOff = await oneOffObstacle(context)) {
    terminal.error(`Warning: the volumes stay locked, because ${oneOff}`);
    await world.timers.sleep(oneOffPollMs);
  }
  const failures = await stopWorkloads(client, namespace, await laterServices(run));
  if (failures.length > 0)
    throw new Error(`the volumes stay locked, because a later service cannot be stopped: ${failures.join('; ')}`);
  const metadata = {
    annotations: { [objectsWrittenAnnotation]: 'true' },
    labels: { [finishingLabel]: String(status.release ?? '') },
  };
  await patchForRestore(client, restorePath(run), { metadata });
  const restore = await untilRestore(run, () => false);
  terminal.line('the data is restored');
  for (const line of keptDataLines(restore, request.data?.pins)) terminal.line(line);
  if (!request.details?.refillOf)
    terminal.line(`To take rows out of the previous data, run "${stackCommandLine('open', context)} --set-aside".`);
  await replaceCrashedPods(context);
  return { message: undefined };
}

/** After this, another rollback restores the data again. */
export async function finishRestore(run: ReleaseRun): Promise<void> {
  if (run.status.restore === undefined) return;
  await patchForRestore(run.context.client, restorePath(run), { metadata: { labels: { [finishingLabel]: null } } });
}

/** Resolves when the Restore has reached a state or is complete, and rejects if it fails. */
async function untilRestore(run: ReleaseRun, isReached: (restore: Restore) => boolean): Promise<Restore> {
  const { client, terminal, world } = run.context;
  for (; ; await world.timers.sleep(pollMs)) {
    const restore = await client.json<Restore>({ path: restorePath(run) });
    const { message = 'waiting', phase } = restore.status ?? {};
    if (phase === 'Completed' || isReached(restore)) return restore;
    if (isRestoreFinished(restore)) throw new Error(`restore/${restore.metadata.name}: ${message}`);
    if (isRestoreRetrying(restore)) terminal.error(`Warning: restore/${restore.metadata.name}: ${message}`);
    run.change({ message });
  }
}

/** Where the data is that a Restore has replaced, and how to get it back. `emptyClaims` had no data of their own. */
export function keptDataLines({ metadata, status }: Restore, emptyClaims: readonly string[] = []): readonly string[] {
  const lines = (status?.claims ?? []).flatMap(({ hostDirectories = [], name, nodeName, replaced }) => [
    ...(replaced === undefined || emptyClaims.includes(name)
      ? []
      : [
          `The previous data of claim ${name} stays on node ${nodeName}, by default for a day and while its disk has space. To get it back, an administrator runs "berth volume adopt ${replaced} --node ${nodeName} --claim ${name} -n ${metadata.namespace} --replace".`,
        ]),
    ...hostDirectories.flatMap(({ path, previous }) =>
      previous === undefined
        ? []
        : `The previous contents of ${path} are in ${previous} on node ${nodeName}. To get them back, stop the services and move them back. Until you delete them, keep them out of commits and images: add "**/*.before-restore-*" to .gitignore and .dockerignore.`,
    ),
  ]);
  return [...new Set(lines)];
}

function podsOf(context: DeployContext): Promise<readonly (StackObject & Pod)[]> {
  return objectsOf(context, resources.pods, selectorOf(context.stack));
}

/** Such a pod may be a migration of the bad release that reaches its database over the network. */
async function oneOffObstacle(context: DeployContext): Promise<string | undefined> {
  const { metadata } =
    (await podsOf(context)).find(({ metadata, status }: Pod) => {
      const hasWorkload = metadata.ownerReferences?.some(({ kind }) =>
        ['DaemonSet', 'Job', 'ReplicaSet'].includes(kind),
      );
      return !hasWorkload && !isFinalPhase(status?.phase);
    }) ?? {};
  return (
    metadata &&
    `the one-off pod ${metadata.name} could change the restored data: wait for its end, or run "berth delete pod/${metadata.name} -n ${context.namespace}"`
  );
}

/** Their crashes on the damaged data, or without any, would delay their next start and fail the rollout. */
async function replaceCrashedPods(context: DeployContext): Promise<void> {
  for (const { metadata, status } of (await podsOf(context)) as readonly Pod[]) {
    const isReplica = metadata.ownerReferences?.some(({ kind }) => kind === 'ReplicaSet' || kind === 'DaemonSet');
    const hasCrashed = status?.containerStatuses?.some(({ ready, restartCount = 0 }) => !ready && restartCount > 0);
    if (isReplica && hasCrashed)
      await beginRemoval(context.client, `/api/v1/namespaces/${context.namespace}/pods/${metadata.name}`);
  }
}

/** The workloads of the stack that the plan lacks, and the runs of its schedules that have another template. */
async function laterServices({ context, request: { plan } }: ReleaseRun): Promise<readonly LaterWorkload[]> {
  const { client, namespace, stack } = context;
  const wanted = plan.services.map(({ workload }) => workload);
  const kept = (await stackMembers(context)).filter(
    ({ kind, metadata: { name } }) =>
      plan.inactive.has(name) || wanted.some((each) => each.kind === kind && each.metadata.name === name),
  );
  const later = await laterWorkloads(client, namespace, kept as readonly object[] as readonly ComparedObject[], []);
  return later.filter(({ object }) => stackNameOf(object) === stack);
}
