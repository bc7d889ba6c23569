import {
  isWithin,
  leastUsefulSet,
  type PersistentVolumeClaim,
  type PodSpec,
  snapshotOfLabel,
  snapshotSetLabel,
  spaceRefusalText,
  storedSets,
  volumePlacementOf,
} from '@berth/api';
import {
  backupPauseAnnotation,
  backupPauseSecondsOf,
  hostDirectoriesAnnotation,
  hostDirectoriesOf,
  isPinClaim,
  mountCoverage,
  outermostPaths,
} from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import {
  parseSnapshotGroup,
  type SnapshotGroup,
  snapshotGroup,
  snapshotGroupAnnotation,
  type VolumeSnapshot,
} from '@berth/api/volume-copy';
import { localityTest } from '@berth/client';
import { templateOf } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { forgetReads } from '../cluster/shared-reads.ts';
import { beginRemoval, created } from '../cluster/stack-objects.ts';
import { storedReleases, updateRecord } from '../records/release-records.ts';
import { claimsIn } from './pod-claims.ts';
import type { ReleaseRun } from './release-run.ts';
import { claimsOf, type DataMount, dataMounts, hasVolume, placeClaims, plannedClaims } from './stack-data.ts';
import { snapshotFailure, unsavedFailure } from './unsaved-data.ts';

type Claim = PersistentVolumeClaim;

const pollMs = 100;
const silenceMsMax = 5_000;
/** After this many failures of one snapshot, the release stops. */
const attemptsMax = 5;
const retryMs = 3_000;
/** The node needs this time to remove a snapshot. */
const removalMs = 10_000;

const nameOf = ({ metadata }: Claim | VolumeSnapshot): string => metadata.name ?? '';
const setIdOf = ({ ports }: ReleaseRun): string => ports.id.slice(0, 8);

export function snapshotsPath({ namespace }: DeployContext): string {
  return `/apis/${snapshotGroup}/v1/namespaces/${namespace}/volumesnapshots`;
}

/** The writable mounts of the pods: `claim NAME`, a host path, or another volume. */
export function writableMounts(specs: readonly PodSpec[], claims: readonly Claim[]): readonly string[] {
  const facts = { claims, isLocal: () => true, isOfStack: true };
  return [...new Set(specs.flatMap((spec) => mountCoverage(spec, facts).map(({ source }) => source)))];
}

/** The mounts among `mounts` that the snapshots of these groups do not have. */
export function uncoveredMounts(mounts: readonly string[], group: SnapshotGroup): readonly string[] {
  const covered = Object.entries(group).flatMap(([name, paths]) => [`claim ${name}`, ...paths]);
  return mounts.filter((mount) => !covered.some((each) => isWithin(each, mount)));
}

/** By claim, the names of its VolumeSnapshot. */
type SnapshotNames = Readonly<Record<string, string>>;

/** Saves all data of the stack that is not disposable, or rejects. Undefined if it has none. */
export async function takeSnapshots(run: ReleaseRun): Promise<SnapshotNames | undefined> {
  const { context, request } = run;
  const isLocal = await localityTest(context.client);
  const read = async () => {
    const stored = await claimsOf(context);
    // A new claim has no class yet, and no data.
    const isSaved = (claim: Claim): boolean => claim.spec?.volumeName === undefined || isLocal(claim);
    const all = dataMounts(request.plan, stored, isSaved);
    return { claims: plannedClaims(request.plan, stored).map((claim) => withUnlisted(claim, all)), mounts: all };
  };
  let { claims, mounts } = await read();
  const unsaved = mounts.filter(({ reason }) => reason !== undefined && reason !== 'BindMount');
  if (unsaved.length > 0) throw unsavedFailure(unsaved);
  const holdersOf = ({ source, spec }: DataMount): readonly Claim[] =>
    claims
      .filter((claim) => claimsIn(spec).includes(nameOf(claim)))
      .filter(
        (each) => source === `claim ${nameOf(each)}` || hostDirectoriesOf(each).some((path) => isWithin(path, source)),
      );
  const isPlaced = (mount: DataMount): boolean => holdersOf(mount).some((claim) => hasVolume(run, claim));
  for (const [index, mount] of mounts.filter(({ source }) => source.startsWith('/')).entries()) {
    if (mounts.some((each) => each.source === mount.source && isPlaced(each))) continue;
    await placeClaims(run, mount.spec, index);
    ({ claims, mounts } = await read());
  }
  const saved = [...new Set(mounts.flatMap(holdersOf))].filter((claim) => hasVolume(run, claim));
  if (saved.length === 0 && request.snapshot) context.terminal.line('the stack has no data for a snapshot');
  const names: Record<string, string> = {};
  try {
    const specs = mounts.map(({ spec }) => spec);
    for (const group of run.isCancelled ? [] : groupsOf(saved, specs)) {
      const [first = ''] = group.toSorted((a, b) => Number(isPinClaim(a)) - Number(isPinClaim(b))).map(nameOf);
      const name = `${first.slice(0, 200)}-${setIdOf(run)}`;
      for (const claim of group) names[nameOf(claim)] = name;
      const users = mounts.filter((mount) => holdersOf(mount).some((claim) => group.includes(claim)));
      await takeGroup(run, { name, first, claims: group, users });
      if (run.isCancelled) break;
      context.terminal.line(`volumesnapshot/${name} has ${dataNames(group, groupOf(group))}`);
    }
  } catch (cause) {
    // No record would lead to a part of the data.
    if (!run.isDetached) await deleteSnapshots(context, Object.values(names));
    throw cause;
  }
  return saved.length === 0 ? undefined : names;
}

/** A rollback writes no claim, so the one that pins its service may not list the paths of the earlier release. */
function withUnlisted(claim: Claim, mounts: readonly DataMount[]): Claim {
  const own = mounts.filter(({ reason, spec }) => reason === 'BindMount' && claimsIn(spec).includes(nameOf(claim)));
  if (own.length === 0 || !isPinClaim(claim)) return claim;
  const paths = JSON.stringify(outermostPaths([...hostDirectoriesOf(claim), ...own.map(({ source }) => source)]));
  const annotations = { ...claim.metadata.annotations, [hostDirectoriesAnnotation]: paths };
  return { ...claim, metadata: { ...claim.metadata, annotations } };
}

interface WantedSnapshot {
  readonly name: string;
  /** The claim in `spec.source`. */
  readonly first: string;
  readonly claims: readonly Claim[];
  readonly users: readonly DataMount[];
}

/** Repeats only this snapshot, so those of the other groups stay. */
async function takeGroup(run: ReleaseRun, wanted: WantedSnapshot): Promise<void> {
  const { context } = run;
  const subject = dataNames(wanted.claims, groupOf(wanted.claims));
  for (let failures = 0; !run.isCancelled;) {
    await createSnapshot(run, wanted);
    const error = await untilReady(run, wanted.name);
    if (error === undefined) return;
    await beginRemoval(context.client, `${snapshotsPath(context)}/${wanted.name}`);
    if (error.includes(spaceRefusalText)) {
      const others = await makeRoom(run, wanted);
      if (others !== 'freed') throw snapshotFailure(context, { ...wanted, subject, error, others });
      await context.world.timers.sleep(removalMs);
      continue;
    }
    failures += 1;
    if (failures === attemptsMax) throw snapshotFailure(context, { ...wanted, subject, error });
    context.terminal.line(
      `attempt ${failures} of ${attemptsMax} at the snapshot of ${subject} has failed; trying again`,
    );
    await context.world.timers.sleep(retryMs);
  }
}

async function snapshotsOf(context: DeployContext): Promise<readonly VolumeSnapshot[]> {
  const query = { labelSelector: `${snapshotOfLabel}=${context.stack}` };
  const list = await context.client.json<{ readonly items: readonly VolumeSnapshot[] }>({
    path: snapshotsPath(context),
    query,
  });
  return list.items;
}

/** Thins the earlier sets with this data. The last one may have the only good data, so its names are returned instead. */
async function makeRoom(run: ReleaseRun, { claims }: WantedSnapshot): Promise<'freed' | readonly string[]> {
  const { context } = run;
  const hasData = ({ metadata }: VolumeSnapshot): boolean => {
    const group = parseSnapshotGroup(metadata.annotations?.[snapshotGroupAnnotation]) ?? {};
    return claims.some((claim) => Object.hasOwn(group, nameOf(claim)));
  };
  const sets = storedSets(await snapshotsOf(context)).filter(
    ({ id, snapshots }) => id !== setIdOf(run) && snapshots.some(hasData),
  );
  const names = leastUsefulSet(sets, context.world.clock.wallMs())?.snapshots.map(nameOf) ?? [];
  if (sets.length < 2) return names;
  for (const name of names) await beginRemoval(context.client, `${snapshotsPath(context)}/${name}`);
  context.terminal.line(`deleted the earlier snapshots ${names.join(', ')}, because their node is short of space`);
  return 'freed';
}

/** For messages. A claim that only pins a service has no data of its own. */
export function dataNames(claims: readonly Claim[], group: SnapshotGroup): string {
  const volumes = claims.filter((claim) => !isPinClaim(claim)).map((claim) => `claim ${nameOf(claim)}`);
  return [...volumes, ...new Set(Object.values(group).flat())].join(', ');
}

/** A directory inside another is replaced with that one, so its claim names the outer directory too. */
function groupOf(claims: readonly Claim[]): SnapshotGroup {
  const outermost = outermostPaths(claims.flatMap(hostDirectoriesOf));
  const pathsOf = (claim: Claim) =>
    outermost.filter((path) => hostDirectoriesOf(claim).some((own) => isWithin(path, own)));
  return Object.fromEntries(claims.map((claim) => [nameOf(claim), pathsOf(claim)]));
}

/** Claims that share a pod or a volume group are on one node, and are captured together. */
export function groupsOf(claims: readonly Claim[], specs: readonly PodSpec[]): readonly (readonly Claim[])[] {
  const placed = Map.groupBy(claims, (claim) => volumePlacementOf(claim)?.group ?? claim);
  let groups = [...placed.values()];
  for (const names of specs.map(claimsIn)) {
    const joined = groups.filter((group) => group.some((claim) => names.includes(nameOf(claim))));
    if (joined.length > 1) groups = [joined.flat(), ...groups.filter((group) => !joined.includes(group))];
  }
  return groups;
}

async function createSnapshot(run: ReleaseRun, { claims, first, name, users }: WantedSnapshot): Promise<void> {
  const { context, request } = run;
  // A longer pause in the file must apply before the release that brings it.
  const planned = request.plan.services
    .filter(({ workload }) => users.some((each) => each.workload === workload.metadata.name))
    .map(({ workload }) => ({ metadata: templateOf(workload).metadata ?? {} }))
    .filter(({ metadata }) => metadata.annotations?.[backupPauseAnnotation] !== undefined);
  const metadata = {
    name,
    labels: { [snapshotOfLabel]: context.stack, [snapshotSetLabel]: setIdOf(run) },
    annotations: {
      [snapshotGroupAnnotation]: JSON.stringify(groupOf(claims)),
      ...(planned.length > 0 && { [backupPauseAnnotation]: String(backupPauseSecondsOf(planned)) }),
    },
    // The snapshot is deleted with the last of its claims.
    ownerReferences: claims.map(({ metadata: { name, uid } }) => ({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      name,
      uid,
    })),
  };
  const spec = { source: { persistentVolumeClaimName: first } };
  const body = { apiVersion: `${snapshotGroup}/v1`, kind: 'VolumeSnapshot', metadata, spec };
  await created(context.client, { path: snapshotsPath(context), body });
}

/** A copy takes as long as its data needs. Returns its error, which it also gets if its node stops responding. */
export async function untilReady(run: ReleaseRun, name: string): Promise<string | undefined> {
  const { context } = run;
  const { client, world } = context;
  run.change({ message: `taking volumesnapshot/${name}` });
  let noticeMs = world.clock.wallMs() + silenceMsMax;
  for (; !run.isCancelled; await world.timers.sleep(pollMs)) {
    const { status } = await client.json<VolumeSnapshot>({ path: `${snapshotsPath(context)}/${name}` });
    if (status?.readyToUse === true) return undefined;
    if (status?.error !== undefined) return status.error.message ?? '';
    if (world.clock.wallMs() < noticeMs) continue;
    context.terminal.line(`taking volumesnapshot/${name}, which takes longer for a volume with many files`);
    noticeMs = Number.POSITIVE_INFINITY;
  }
  return undefined;
}

/** The leader deletes old snapshots. Their records, and the images that those name, can then expire too. */
export async function forgetDeletedSnapshots(context: DeployContext): Promise<void> {
  const saved = (await storedReleases(context).catch(noneIfForbidden)).filter(({ snapshots }) => snapshots);
  if (saved.length === 0) return;
  const names = (await snapshotsOf(context)).map(nameOf);
  const gone = saved.filter(({ snapshots = {} }) => !Object.values(snapshots).some((name) => names.includes(name)));
  for (const release of gone) await updateRecord(context, { ...release, snapshots: undefined });
  if (gone.length > 0) forgetReads(context);
}

export async function deleteSnapshots(context: DeployContext, names: readonly string[]): Promise<void> {
  for (const name of new Set(names))
    await beginRemoval(context.client, `${snapshotsPath(context)}/${name}`).catch((error: Error) =>
      context.terminal.error(`Warning: volumesnapshot/${name} stays: ${error.message}`),
    );
}
