import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { unreachable } from '../unreachable.ts';
import {
  type CopyAttempt,
  type ObsoleteCopy,
  type VolumeCheck,
  type VolumeCopies,
  type VolumeMove,
  type VolumeStandby,
  volumeCopiesOf,
  withVolumeCopies,
} from './volume-copies.ts';
import type { CopyLocation } from './volume-history.ts';

type Optional<Fields> = { readonly [Key in keyof Fields]?: Fields[Key] | undefined };
type Inventory = NonNullable<VolumeStandby['inventory']>;
type Release = NonNullable<VolumeStandby['release']>;

/** What a standby has in every activity. `VolumeStandby` describes the fields. */
type StandbyBase = Pick<VolumeStandby, 'nodeName' | 'spare'> &
  Optional<Pick<VolumeStandby, 'complete' | 'fence' | 'group' | 'lastError' | 'pauseSeconds' | 'removedNode'>> & {
    readonly replacement?: CopyLocation | undefined;
    /** The fields of later releases. */
    readonly unknownFields?: object;
  };

/** Questions to agents. They do not interrupt the activity, so that a failed check delays no refresh. */
type Checks = Optional<Record<'check' | 'targetCheck', VolumeCheck>>;

/** Declares the fields of the other activities as absent, so that the compiler rejects them. */
type Only<Fields> = Fields & {
  readonly [Key in Exclude<'attempt' | 'inventory' | 'release' | keyof Checks, keyof Fields>]?: undefined;
};

type Activity =
  | Only<{ readonly activity: 'idle' } & Checks>
  /** The attempt stays after its end, until the group has accepted its result or starts another. */
  | Only<{ readonly activity: 'refreshing'; readonly attempt: CopyAttempt } & Checks>
  /** A node that never answers must not prevent a refresh on the node that replaces it. */
  | Only<
      { readonly activity: 'listing'; readonly inventory: Inventory } & Optional<{
        attempt: CopyAttempt;
        check: VolumeCheck;
      }>
    >
  /** It has an inventory if the cluster was recovered during the failover. */
  | Only<{ readonly activity: 'failingOver' } & Optional<{ release: Release; inventory: Inventory }>>;

/** The state of a standby copy. It is stored as a `VolumeStandby`. */
export type Standby = StandbyBase & Activity;

/** `VolumeCopies` with the parsed state of the standby. */
export type CopyState = Optional<{ move: VolumeMove; standby: Standby; obsolete: readonly ObsoleteCopy[] }>;

type Annotated = { readonly metadata: ObjectMeta };

export function copyStateOf(volume: Annotated): CopyState {
  const { standby, ...copies }: VolumeCopies = volumeCopiesOf(volume);
  return standby === undefined ? copies : { ...copies, standby: parseStandby(standby) };
}

/** Replaces the parts that `changes` names. An undefined part is removed. */
export function withCopyState<T extends Annotated>(volume: T, changes: CopyState): T {
  const { standby, ...copies } = { ...copyStateOf(volume), ...changes };
  return withVolumeCopies(volume, { ...copies, standby: standby && storedStandby(standby) });
}

/** Drops the fields that have no effect in the stored activity, such as the release of an abandoned failover. */
function parseStandby(stored: VolumeStandby): Standby {
  const { attempt: onSpare, check, inventory, isFailingOver, release, replacement, targetCheck, ...rest } = stored;
  const { complete, fence, group, lastError, nodeName, pauseSeconds, removedNode, spare, ...unknownFields } = rest;
  const attempt = replacement ? replacement.attempt : onSpare;
  const location = replacement && withoutAttempt(replacement);
  const base = {
    nodeName,
    spare,
    complete,
    replacement: location,
    group,
    pauseSeconds,
    fence,
    lastError,
    removedNode,
    unknownFields,
  };
  if (isFailingOver === true) return { ...base, activity: 'failingOver', release, inventory };
  if (inventory !== undefined) return { ...base, activity: 'listing', inventory, attempt, check };
  return withAttempt({ ...base, activity: 'idle', check, targetCheck }, attempt);
}

function withoutAttempt({ attempt: _, ...location }: NonNullable<VolumeStandby['replacement']>): CopyLocation {
  return location;
}

function storedStandby(standby: Standby): VolumeStandby {
  const { activity, attempt, replacement, unknownFields, ...rest } = standby;
  const fields = {
    ...unknownFields,
    ...rest,
    ...(replacement ? { replacement: { ...replacement, ...(attempt && { attempt }) } } : { attempt }),
    isFailingOver: activity === 'failingOver' || undefined,
  };
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return { ...Object.fromEntries(given), nodeName: rest.nodeName, spare: rest.spare };
}

/** Starts, changes or ends a refresh. A failover has none. */
export function withAttempt(standby: Standby, attempt: CopyAttempt | undefined): Standby {
  switch (standby.activity) {
    case 'idle':
    case 'refreshing':
      return attempt ? { ...standby, activity: 'refreshing', attempt } : { ...standby, activity: 'idle', attempt };
    case 'listing':
      return { ...standby, attempt };
    case 'failingOver':
      return standby;
    default:
      return unreachable(standby);
  }
}

/** Asks for the inventory, records its answer, or ends the listing. */
export function withInventory(standby: Standby, inventory: Inventory | undefined): Standby {
  if (standby.activity === 'failingOver') return { ...standby, inventory };
  if (inventory !== undefined) return { ...standby, activity: 'listing', inventory, targetCheck: undefined };
  return withAttempt({ ...standby, activity: 'idle', inventory, attempt: undefined }, standby.attempt);
}

/** Starts, changes or withdraws the checks that the activity allows. */
export function withChecks(standby: Standby, checks: Checks): Standby {
  if (standby.activity === 'failingOver') return standby;
  if (standby.activity === 'listing') return { ...standby, ...checks, targetCheck: undefined };
  return { ...standby, ...checks };
}

/** Locks the volume, and withdraws every task that would read it. */
export function withFailover(standby: Standby, release: Release | undefined): Standby {
  return { ...standby, activity: 'failingOver', release, attempt: undefined, check: undefined, targetCheck: undefined };
}

/** Abandons a failover, and unlocks the volume. */
export function withoutFailover(standby: Standby): Standby {
  if (standby.activity !== 'failingOver') return standby;
  return withInventory({ ...standby, activity: 'idle', release: undefined, inventory: undefined }, standby.inventory);
}

/** The directory that refreshes write into. */
export function refreshLocation({ nodeName, replacement, spare }: Standby): CopyLocation {
  return replacement ?? { nodeName, directory: spare };
}

/** The standby of a volume whose data a restore has replaced. */
export function olderThanRestore(standby: Standby): Standby {
  const { attempt, complete } = standby;
  return {
    ...withAttempt(standby, attempt && { ...attempt, predatesRestore: true }),
    complete: complete && { ...complete, predatesRestore: true },
  };
}

/**
 * Since a recovered state was written, the two directories may have changed roles, a replacement may have become
 * complete, and a removed node may have rejoined.
 */
export function withStandbyInventory<T extends Annotated>(volume: T, nowMs: number): T {
  const { obsolete = [], standby } = copyStateOf(volume);
  if (standby === undefined) return volume;
  const id = `inventory-${Math.floor(nowMs).toString(36)}-${volume.metadata.uid}`;
  return withCopyState(volume, {
    standby: {
      ...withInventory(withAttempt(standby, undefined), { id }),
      replacement: undefined,
      removedNode: undefined,
    },
    obsolete: [...obsolete, ...(standby.replacement ? [{ ...standby.replacement, knownMs: 0 }] : [])],
  });
}

export function isSameStandby(a: Standby | undefined, b: Standby | undefined): boolean {
  return deepEqual(a && storedStandby(a), b && storedStandby(b));
}
