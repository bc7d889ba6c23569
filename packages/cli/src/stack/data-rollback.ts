import { hasUnwrittenObjects, isPinClaim, isRestoreFinished, type Restore } from '@berth/api/backup';
import { checkRestoreRole, restoresPath } from '@berth/client';
import {
  claimsOf,
  type DataReturn,
  dataNames,
  finding,
  finishingLabel,
  podSpecsOf,
  type Release,
  type ReleaseRequest,
  type StackPlan,
  stackReleases,
  uncoveredMounts,
  writableMounts,
} from '@berth/stack';
import { itemsOf } from '../volume/volume-access.ts';
import { showingPresentVolumes } from '../volume/volume-names.ts';
import { momentOfRestore, planMomentRollback, type TypedMoment } from './moment-rollback.ts';
import { release } from './release.ts';
import { ReviewDialogue } from './review-dialogue.ts';
import {
  chosenSet,
  otherSetLines,
  type RollbackData,
  restoresSet,
  rollbackData,
  type SetChoice,
} from './rollback-snapshots.ts';
import { namesText, volumesOf, withChosenVolumes } from './rollback-volumes.ts';
import type { StackContext } from './stack-context.ts';
import { type RollbackOptions, reviewRollback } from './stack-rollback.ts';

interface DataRollbackOptions extends RollbackOptions, SetChoice {
  /** Default: all volumes of the snapshots. */
  readonly volume?: readonly string[] | undefined;
  /** The moment to return to, instead of the snapshots of a release. */
  readonly at?: TypedMoment | undefined;
}

/** `berth stack rollback --data`. The cluster switches the volumes, writes the release, and only then unlocks them. */
export async function rollBackData(given: StackContext, options: DataRollbackOptions): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { client, namespace } = context;
  await checkRestoreRole(client, namespace, { holds: true });
  return await showingPresentVolumes(context, namespace, async (terminal) => {
    const dialogue = new ReviewDialogue({ ...context, terminal }, options);
    const planner = () => planDataRollback({ ...context, terminal }, options, dialogue);
    return options.dryRun ? Number(await planner()) : await release({ ...given, terminal }, options, planner);
  });
}

async function planDataRollback(
  context: StackContext,
  options: DataRollbackOptions,
  dialogue: ReviewDialogue,
): Promise<Omit<ReleaseRequest, 'wait'> | number> {
  const { terminal } = context;
  const releases = await stackReleases(context, { dryRun: true });
  const interrupted = await interruptedRestore(context, releases);
  const atMs =
    options.at?.wallMs ?? (options.before === undefined ? interrupted && momentOfRestore(interrupted) : undefined);
  if (atMs !== undefined)
    return await planMomentRollback(context, { ...options, atMs, interrupted, releases }, dialogue);
  const set = await chosenSet(context, releases, options, interrupted);
  const whole = await rollbackData(context, releases, set);
  const { chosen: data, kept } = withChosenVolumes(context, whole, options.volume);
  const { plan, reviewed, summary } = await reviewRollback(context, {
    ...options,
    number: set.served.number,
    withData: true,
  });
  const isSame =
    interrupted &&
    restoresSet(interrupted, set) &&
    String(namesOf(interrupted.spec.claims)) === String(namesOf(data.claims.map(({ metadata }) => metadata)));
  // The services may have written to the restored data since.
  const done = isSame && !hasUnwrittenObjects(interrupted) ? interrupted : undefined;
  if (done === undefined) for (const line of await dataNotes(context, releases, whole, plan)) terminal.line(line);
  if (kept !== '') terminal.line(`These volumes are not chosen, and keep their present data: ${kept}`);
  const names = terminal.isInteractive ? namesText(volumesOf(data)) : dataNames(data.claims, data.group);
  const effect = done
    ? `An interrupted command has restored the data of ${context.stack}, which stays as it is now`
    : `The data of ${context.stack} returns to the snapshots from before release ${set.release.number}, and the services that mount it restart. All writes since ${data.time} are set aside: ${names}`;
  const findings = [...reviewed.findings, finding('earlier-data', String(set.release.number), effect)];
  const isConfirmed = await dialogue.confirm({ ...reviewed, findings }, summary);
  if (!isConfirmed || !reviewed.checked) return Number(!options.dryRun);
  return { ...reviewed.checked, data: dataReturnOf(data, done), details: dialogue.details };
}

function namesOf(claims: readonly { readonly name?: string }[]): readonly (string | undefined)[] {
  return claims.map(({ name }) => name).sort();
}

function dataReturnOf({ claims, group, release }: RollbackData, done: Restore | undefined): DataReturn {
  const restored = claims.map(({ metadata: { name = '', uid = '' } }) => ({
    ...{ name, uid, snapshot: release.snapshots?.[name] ?? '' },
    directories: group[name] ?? [],
  }));
  const pins = claims.filter(isPinClaim).map(({ metadata }) => metadata.name ?? '');
  return { claims: done ? [] : restored, restore: done?.metadata.name, pins };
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
    ...(await otherSetLines(context, releases, data.release)),
    ...(omitted.length > 0
      ? [`These mounts are not in the snapshots, and stay as they are: ${omitted.join(', ')}`]
      : []),
    ...(attempt < data.release.number
      ? [`Warning: release ${attempt} began before these snapshots, so they have its changes to the data`]
      : []),
  ];
}
