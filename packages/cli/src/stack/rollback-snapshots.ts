import type { PersistentVolumeClaim } from '@berth/api';
import { type Restore, restoreSourceOf } from '@berth/api/backup';
import {
  parseSnapshotGroup,
  type SnapshotGroup,
  snapshotGroupAnnotation,
  type VolumeSnapshot,
} from '@berth/api/volume-copy';
import { claimsOf, notPrepared, type Release, type SnapshotSet, snapshotSets, snapshotsPath } from '@berth/stack';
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
export async function chosenSet(
  context: StackContext,
  releases: readonly Release[],
  { before, number }: SetChoice,
  interrupted: Restore | undefined,
): Promise<SnapshotSet<Release>> {
  const sets = snapshotSets(releases);
  const fitting = sets.filter(
    ({ release, served }) =>
      // A rollback of the code is no update, and its snapshots have the damage that it was meant to end.
      (before === undefined ? release.rollbackOf === undefined : before === release.number) &&
      (number ?? served.number) === served.number,
  );
  // The attempts at one update follow the same release that has served, or none.
  const updateOf = ({ release }: SnapshotSet<Release>) =>
    releases.findLast((each) => each.number < release.number && each.result === 'served');
  const set =
    fitting.find((each) => interrupted && restoresSet(interrupted, each)) ??
    fitting.find((each) => updateOf(each) === updateOf(fitting.at(-1) ?? each));
  if (set !== undefined && (before ?? number ?? interrupted) === undefined && isOfEarlierUpdate(set, releases))
    throw notPrepared([
      'the last update has no snapshots, and earlier ones lack more writes. Roll back without --data, restore a backup, or choose the snapshots',
      ...(await otherSetLines(context, releases)),
    ]);
  if (set !== undefined) return set;
  throw notPrepared([
    `the stack ${context.stack} has no snapshots${sets.length === 0 ? '' : ' of this release'}. Roll back without --data, or restore a backup`,
    ...(await otherSetLines(context, releases)),
  ]);
}

/** Whether a release has served since the snapshots, and another was deployed after that. */
function isOfEarlierUpdate({ release }: SnapshotSet<Release>, releases: readonly Release[]): boolean {
  const lastDeploy = releases.findLastIndex(({ rollbackOf }) => rollbackOf === undefined);
  return releases.slice(releases.indexOf(release), lastDeploy).some(({ result }) => result === 'served');
}

/** The commands for the other sets, each with the time of its first snapshot if one still exists. */
export async function otherSetLines(
  context: StackContext,
  releases: readonly Release[],
  chosen?: Release,
): Promise<readonly string[]> {
  const { client, namespace, stack } = context;
  const sets = snapshotSets(releases).filter(({ release }) => release !== chosen);
  if (sets.length === 0) return [];
  const { items } = await client.json<{ readonly items: readonly VolumeSnapshot[] }>({ path: snapshotsPath(context) });
  const times = new Map(items.map(({ metadata, status }) => [metadata.name, status?.creationTime]));
  const claims = new Set(releases.flatMap(({ snapshots = {} }) => Object.keys(snapshots)));
  return sets.map(({ release: { number, snapshots = {} }, served }) => {
    const kept = [...claims].filter((claim) => !Object.hasOwn(snapshots, claim));
    const note = kept.length === 0 ? '' : `. That leaves the present data in ${kept.join(', ')}`;
    const [time] = Object.values(snapshots)
      .flatMap((name) => times.get(name) ?? [])
      .toSorted();
    return `For release ${served.number} with the data from before release ${number}${time ? ` (${time})` : ''}, run "berth stack rollback ${stack} -n ${namespace} --data --before ${number}"${note}`;
  });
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
        : 'it was deleted, by a user, after seven days, or because its node needed the space';
      const problem = `volumesnapshot/${name} from before release ${number} cannot be restored: ${why}`;
      throw notPrepared([problem, ...(await otherSetLines(context, releases, set.release))]);
    }
    claims.push(claim);
    group[claimName] = parseSnapshotGroup(found.metadata.annotations?.[snapshotGroupAnnotation])?.[claimName] ?? [];
    times.push(found.status.creationTime ?? '');
  }
  return { ...set, claims, group, time: times.toSorted()[0] ?? '' };
}
