import type { PersistentVolumeClaim } from '@berth/api';
import { type Restore, restoreSourceOf } from '@berth/api/backup';
import {
  parseSnapshotGroup,
  type SnapshotGroup,
  snapshotGroupAnnotation,
  type VolumeSnapshot,
} from '@berth/api/volume-copy';
import { notPrepared, type Release, type SnapshotSet, snapshotSets } from '@berth/compose';
import { claimsOf, snapshotsPath } from '@berth/compose/internal';
import { ifStatus } from '../volume/volume-access.ts';
import type { StackContext } from './stack-context.ts';

export interface SetChoice {
  /** The release to return to. */
  readonly number?: number | undefined;
  /** The release before which the snapshots were taken. */
  readonly before?: number | undefined;
}

/** The data that a rollback returns to. */
export interface RollbackData extends SnapshotSet<Release> {
  readonly claims: readonly PersistentVolumeClaim[];
  readonly group: SnapshotGroup;
  /** When the first of the snapshots was taken. */
  readonly time: string;
}

export function restoresSet({ spec }: Restore, { release }: SnapshotSet<Release>): boolean {
  return spec.claims.some(({ name, source }) => {
    const local = restoreSourceOf(source)?.local;
    return local?.kind === 'snapshot' && local.name === release.snapshots?.[name];
  });
}

/** By default, the set of an interrupted command, or else that from before the first attempt at the last update. */
export function chosenSet(
  context: StackContext,
  releases: readonly Release[],
  { before, number }: SetChoice,
  interrupted: Restore | undefined,
): SnapshotSet<Release> {
  const sets = snapshotSets(releases);
  const fitting = sets.filter(
    ({ release, served }) =>
      (before ?? release.number) === release.number && (number ?? served.number) === served.number,
  );
  const set =
    fitting.find((each) => interrupted && restoresSet(interrupted, each)) ??
    fitting.find(({ served }) => served === fitting.at(-1)?.served);
  if (set !== undefined && (before ?? number ?? interrupted) === undefined && isOfEarlierUpdate(set, releases))
    throw notPrepared([
      'the last update has no snapshots, and earlier ones lack more writes. Roll back without --data, restore a backup, or choose the snapshots',
      ...otherSetLines(context, releases),
    ]);
  if (set !== undefined) return set;
  const subject = sets.length === 0 ? 'a release that has served' : 'this release';
  throw notPrepared([
    `the stack ${context.stack} has no snapshots of ${subject}, which "berth stack deploy --snapshot" takes. Roll back without --data, or restore a backup`,
    ...otherSetLines(context, releases),
  ]);
}

/** Whether a release has served since the snapshots, and another was deployed after that. */
function isOfEarlierUpdate({ release }: SnapshotSet<Release>, releases: readonly Release[]): boolean {
  const lastDeploy = releases.findLastIndex(({ rollbackOf }) => rollbackOf === undefined);
  return releases.slice(releases.indexOf(release), lastDeploy).some(({ result }) => result === 'served');
}

export function otherSetLines(
  { namespace, stack }: StackContext,
  releases: readonly Release[],
  chosen?: Release,
): readonly string[] {
  return snapshotSets(releases)
    .filter(({ release }) => release !== chosen)
    .map(
      ({ release: { number, time }, served }) =>
        `For release ${served.number} with the data from before release ${number} (${time}), run "berth stack rollback ${stack} -n ${namespace} --data --before ${number}"`,
    );
}

/** Rejects unless each snapshot of the set is ready, and each of its claims exists. */
export async function rollbackData(
  context: StackContext,
  releases: readonly Release[],
  set: SnapshotSet<Release>,
): Promise<RollbackData> {
  const { number, snapshots = {} } = set.release;
  const all = await claimsOf(context);
  const claims: PersistentVolumeClaim[] = [];
  const group: Record<string, readonly string[]> = {};
  const times: string[] = [];
  for (const [claimName, name] of Object.entries(snapshots)) {
    const found = await context.client
      .json<VolumeSnapshot>({ path: `${snapshotsPath(context)}/${name}` })
      .catch(ifStatus(404));
    const claim = all.find(({ metadata }) => metadata.name === claimName);
    if (found?.status?.readyToUse !== true || claim === undefined) {
      const why = found
        ? (found.status?.error?.message ?? `its claim ${claimName} was deleted`)
        : set.release.hasAutomaticSnapshots
          ? 'it was deleted, by a user or because its node needed the space'
          : 'it was deleted';
      const problem = `volumesnapshot/${name} from before release ${number} cannot be restored: ${why}`;
      throw notPrepared([problem, ...otherSetLines(context, releases, set.release)]);
    }
    claims.push(claim);
    group[claimName] = parseSnapshotGroup(found.metadata.annotations?.[snapshotGroupAnnotation])?.[claimName] ?? [];
    times.push(found.status.creationTime ?? '');
  }
  return { ...set, claims, group, time: times.toSorted()[0] ?? '' };
}
