// Gives another stack the data of a copy, after the preparing services have run on it.

import {
  holdsData,
  moveToAnnotation,
  movingCondition,
  type NamedVolume,
  namedVolumes,
  type PersistentVolumeClaim,
  resources,
  volumePlacementAnnotation,
} from '@berth/api';
import { hostDirectoriesOf, isPinClaim } from '@berth/api/backup';
import { copiedPartName, isReleaseFinished, type StackRelease, stackLabel } from '@berth/api/stack';
import { snapshotGroup } from '@berth/api/volume-copy';
import { pathOf } from '@berth/client/basics';
import type { Workload } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { beginRemoval, resourceOf } from '../cluster/stack-objects.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { checkPlan } from '../planning/plan-checks.ts';
import { nodeAccess, planAgain } from '../planning/repeated-release.ts';
import { isAwaited } from '../records/release-content.ts';
import { stackReleases } from '../records/release-history.ts';
import { type Release, storedReleases } from '../records/release-records.ts';
import { workloadsOf } from '../records/release-results.ts';
import {
  activityOf,
  awaitTurn,
  releaseObjects,
  releaseStartedBy,
  submitRelease,
} from '../releases/release-submission.ts';
import { claimsOf } from '../releases/stack-data.ts';
import { captureData, copyObstacle, fillCopy, missingRoom } from './copy-filling.ts';
import { writeRelease } from './copy-rollout.ts';
import type { CopyRun } from './copy-run.ts';
import { type CopySession, type CopySteps, prepareData, type StepResult } from './copy-session.ts';
import { listed } from './report-words.ts';
import { inconclusive } from './verdicts.ts';

export const refillSteps: CopySteps<CopySession> = {
  Preparing: prepare,
  Copying: async ({ data, run }) => ({ phase: 'PreparingData', lines: await fillCopy(run, data) }),
  PreparingData: (session) => prepareData(session, 'Moving'),
  Moving: moveData,
  Delivering: deliver,
};

const pollMs = 250;
const defaultTimeoutSeconds = 600;

/** A volume or directory of the refilled stack, and the claim of the copy whose data it gets. */
interface Pair {
  readonly volume: NamedVolume;
  readonly claim: string;
}

function refilledOf({ ports, source }: CopyRun): DeployContext {
  return { ...source, ...ports.copy.spec.refill };
}

/** Volumes belong together if the Compose files give them the same name. */
async function pairsOf({
  data,
  run,
}: CopySession): Promise<{ readonly pairs: readonly Pair[]; readonly kept: readonly string[] }> {
  const refilled = refilledOf(run);
  const claims = (await claimsOf(refilled)).filter(
    ({ metadata, spec }) => metadata.labels?.[stackLabel] === refilled.stack && spec?.volumeName !== undefined,
  );
  const copied = namedVolumes(data.sources).filter(
    ({ isDirectory, storedName }) => !isDirectory || data.directories.has(storedName),
  );
  const own = namedVolumes(claims);
  const namesake = (volume: NamedVolume) => copied.find(({ label }) => label === volume.label);
  // A claim that only keeps a service with its directory has another name in each stack.
  const holderLike = ({ claim }: NamedVolume) => {
    const paths = own
      .filter(({ storedName }) => hostDirectoriesOf(claim).includes(storedName))
      .flatMap((each) => namesake(each)?.storedName ?? []);
    return copied.find(
      (each) => !holdsData(each) && hostDirectoriesOf(each.claim).some((path) => paths.includes(path)),
    );
  };
  const all = own.map((volume) => ({ volume, source: holdsData(volume) ? namesake(volume) : holderLike(volume) }));
  const pairs = all.flatMap(({ source, volume }) =>
    source ? { volume, claim: copiedPartName(source.storedName) } : [],
  );
  // A directory is replaced only together with the claim that lists it.
  const whole = pairs.filter(({ volume }) =>
    pairs.some((each) => !each.volume.isDirectory && each.volume.claim === volume.claim),
  );
  const kept = all.filter(({ volume }) => holdsData(volume) && !whole.some((each) => each.volume === volume));
  return { pairs: whole, kept: kept.map(({ volume }) => volume.shownName) };
}

async function prepare(session: CopySession): Promise<StepResult> {
  const { data, planned, run, servicesOf } = session;
  const { source } = run;
  const refilled = refilledOf(run);
  if (!planned.workloads.some(({ role }) => role === 'prepare'))
    return inconclusive(
      `${refilled.stack} is not sealed, and would run on the real data, because no deployed service of ${source.stack} has "x-berth-copy: {run: prepare}". Add one that anonymizes the data, and deploy ${source.stack}`,
    );
  if ((await storedReleases(source)).some(({ refillOf }) => refillOf === `${refilled.namespace}/${refilled.stack}`))
    return inconclusive(
      `${source.stack} has its own data from ${refilled.stack}, so the two names seem to be exchanged`,
    );
  const [release, { kept, pairs }] = await Promise.all([refilledRelease(refilled), pairsOf(session)]);
  if (typeof release === 'string') return inconclusive(release);
  if (!pairs.some(({ volume }) => holdsData(volume)))
    return inconclusive(`${refilled.stack} has no volume with the name of a volume of ${source.stack}`);
  const obstacle = (await copyObstacle(run, servicesOf(planned), data)) ?? (await missingRoom(run, data));
  const text = `${listed(kept)} of ${refilled.stack} stays as it is, because ${source.stack} has no data of that name and kind`;
  return obstacle === undefined
    ? { phase: 'Copying', lines: kept.length > 0 ? [{ subject: 'data', result: 'warning', text }] : [] }
    : inconclusive(obstacle);
}

/** Its newest release counts even if it has failed, because the earlier data may have been the cause. */
async function refilledRelease(refilled: DeployContext): Promise<Release | string> {
  const newest = (await stackReleases(refilled, { dryRun: true })).at(-1);
  return newest ?? `the stack ${refilled.stack} is not deployed. Deploy it first`;
}

/** A Restore reads snapshots on the node of its volume, and no pod can change those. */
async function moveData(session: CopySession): Promise<StepResult> {
  const { run } = session;
  const { ports, target } = run;
  const [{ pairs }, places] = await Promise.all([pairsOf(session), ports.placesOf(refilledOf(run).namespace)]);
  await writeRelease(run, [], []);
  for (const { claim, volume } of pairs)
    await move(run, claim, places.get(volume.claim.metadata.name ?? '')?.nodeName ?? '');
  const snapshots = pairs.map(({ claim, volume }) => ({
    apiVersion: `${snapshotGroup}/v1`,
    kind: 'VolumeSnapshot',
    metadata: { name: copiedPartName(volume.storedName) },
    spec: { source: { persistentVolumeClaimName: claim } },
  }));
  await captureData(run, target, snapshots);
  return { phase: 'Delivering' };
}

async function move(run: CopyRun, claim: string, nodeName: string): Promise<void> {
  const { ports, target } = run;
  const path = pathOf(resourceOf(resources.persistentVolumeClaims), target.namespace, claim);
  const isThere = async () => (await ports.placesOf(target.namespace)).get(claim)?.nodeName === nodeName;
  if (await isThere()) return;
  const annotations = { [moveToAnnotation]: nodeName, [volumePlacementAnnotation]: null };
  await target.client.json({
    method: 'PATCH',
    path,
    contentType: 'application/merge-patch+json',
    body: { metadata: { annotations } },
  });
  for (; !(await isThere()); await target.world.timers.sleep(pollMs)) {
    const { status } = await target.client.json<PersistentVolumeClaim>({ path });
    const { message, reason } = status?.conditions?.find(({ type }) => type === movingCondition) ?? {};
    if (reason === 'Failed' || reason === 'Rejected')
      throw new Error(`claim ${claim} cannot move to node ${nodeName}: ${message}`);
    await run.save({ message: message && `claim ${claim}: ${message}` });
  }
}

/** An ordinary release replaces the data, so it takes its turn, keeps the earlier data, and appears in the history. */
async function deliver(session: CopySession): Promise<StepResult> {
  const { run } = session;
  const { ports, target } = run;
  const refilled = refilledOf(run);
  // The snapshots have the data now.
  for (const { metadata } of await claimsOf(target))
    await beginRemoval(
      target.client,
      pathOf(resourceOf(resources.persistentVolumeClaims), target.namespace, metadata.name),
    );
  for (; ; await target.world.timers.sleep(pollMs)) {
    const release = releaseStartedBy(await releaseObjects(refilled), ports.copy.metadata.uid ?? '');
    if (release === undefined) await submit(session, refilled);
    else if (!isReleaseFinished(release))
      await run.save({ release: release.metadata.name, message: activityOf(release) });
    else return resultOf(release, refilled, run.source);
  }
}

async function submit(session: CopySession, refilled: DeployContext): Promise<void> {
  const { ports, source, target } = session.run;
  const { timeoutSeconds = defaultTimeoutSeconds } = ports.copy.spec;
  const turn = await awaitTurn(refilled, timeoutSeconds);
  const [release, { pairs }] = await Promise.all([refilledRelease(refilled), pairsOf(session)]);
  if (typeof release === 'string') throw new Error(release);
  const workloads = workloadsOf(release);
  // The data lacks the results of this stack's migrations.
  const variation = { runsAgain: (each: Workload) => isAwaited(each, workloads), withData: true };
  const { details, plan } = await planAgain(refilled, release, await nodeAccess(refilled), variation);
  const holders = pairs.filter(({ volume }) => !volume.isDirectory).map(({ volume }) => volume.claim);
  const claims = holders.map((claim) => {
    const { name = '', uid = '' } = claim.metadata;
    const directories = hostDirectoriesOf(claim).filter((path) =>
      pairs.some(({ volume }) => volume.storedName === path),
    );
    return { name, uid, snapshot: target.namespace, isCopy: true, directories };
  });
  const request = {
    ...(await checkPlan(refilled, { ...plan, forceRecreate: true })),
    wait: true,
    // A rollback of the data needs these snapshots.
    snapshot: !release.skipsSnapshots,
    data: { claims, pins: holders.filter(isPinClaim).map(({ metadata }) => metadata.name ?? '') },
    details: { ...details, refillOf: `${source.namespace}/${source.stack}` },
  };
  await submitRelease(refilled, request, { ...turn, timeoutSeconds, startedBy: ports.copy.metadata.uid ?? '' });
}

function resultOf({ status = {} }: StackRelease, refilled: DeployContext, source: DeployContext): StepResult {
  const { error, message = error, phase, release } = status;
  if (phase === 'Succeeded') {
    const lines = [
      { subject: refilled.stack, result: 'passed', text: `release ${release} runs on the prepared data` } as const,
    ];
    return { phase: 'Passed', services: undefined, lines };
  }
  const undo = status.snapshots ? `. To undo the refill, run "${stackCommandLine('rollback', refilled)} --data"` : '';
  const hint =
    release === undefined
      ? ''
      : `. See "${stackCommandLine('logs', refilled)}". The data has the database passwords of ${source.stack}. If ${refilled.stack} has other ones, let the preparing service set them, deploy ${source.stack}, and refill again${undo}`;
  return {
    phase: 'Failed',
    services: undefined,
    message: `the release of ${refilled.stack} has not succeeded: ${message}${hint}`,
  };
}
