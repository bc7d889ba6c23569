// Finds the release and the data for a copy without a plan, unless those are in a backup.

import { formatTime, type PersistentVolumeClaim, resources } from '@berth/api';
import { isPinClaim, type Restore } from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import { stackLabel } from '@berth/api/stack';
import { parseSnapshotGroup, snapshotGroupAnnotation, type VolumeSnapshot } from '@berth/api/volume-copy';
import { found } from '@berth/client';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackMembers } from '../cluster/stack-kinds.ts';
import { objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { partsAt } from '../planning/earlier-moments.ts';
import { releaseAt } from '../records/release-at.ts';
import { isWorkload } from '../records/release-content.ts';
import { type Release, storedReleases } from '../records/release-records.ts';
import { snapshotSets } from '../records/release-snapshots.ts';
import { claimsOf } from '../releases/stack-data.ts';
import { snapshotsPath } from '../releases/stack-snapshots.ts';
import { type CopyInputs, type PastPart, storedInputs } from './copy-releases.ts';
import type { CopyRun } from './copy-run.ts';

/** Volumes that were switched this close to the last one were set aside by the same rollback or failover. */
const sameEventMs = 10 * 60_000;

export async function deployedInputs(run: CopyRun): Promise<CopyInputs> {
  const { source } = run;
  const [releases, members, claims, ...lists] = await Promise.all([
    storedReleases(source),
    stackMembers(source),
    claimsOf(source),
    objectsOf(source, resources.configMaps),
    objectsOf(source, resources.secrets),
  ]);
  if (!members.some(isWorkload)) throw new Error(`the stack ${source.stack} is not deployed`);
  const { at, beforeRelease, setAside } = run.ports.copy.spec.data ?? {};
  const chosen = async (): Promise<Moment> => {
    if (at !== undefined) return await atMoment(run, releases, parseTime(at) ?? 0);
    if (beforeRelease !== undefined) return await beforeDeploy(source, releases, beforeRelease);
    if (setAside) return await lastSetAside(run, releases, claims);
    return { past: new Map(), release: releases.findLast(({ result }) => result === 'served') };
  };
  const { release, ...moment } = await chosen();
  return { ...storedInputs(release, members, { claims, contents: lists.flat() }), ...moment };
}

interface Moment {
  readonly release: Release | undefined;
  readonly past: ReadonlyMap<string, PastPart>;
  readonly caveat?: string | undefined;
}

async function atMoment({ source, status }: CopyRun, releases: readonly Release[], atMs: number): Promise<Moment> {
  const own = releaseAt(releases, atMs);
  const release = own ?? releases.find(({ result, time = '' }) => result === 'served' && (parseTime(time) ?? 0) > atMs);
  const caveat = own ? undefined : 'the history does not have the release of that moment, so a later one runs';
  // A copy that has its data no longer depends on the archive.
  const isFilled = status.phase !== 'Preparing' && status.phase !== 'Copying';
  const choices = isFilled ? [] : await partsAt(source, { atMs: Math.floor(atMs), format: formatTime });
  const earlier = [...choices].flatMap(([part, choice]) =>
    choice.kind === 'earlier' ? [[part, { kind: 'archive', choice }] as const] : [],
  );
  return { release, caveat, past: new Map(earlier) };
}

async function beforeDeploy(source: DeployContext, releases: readonly Release[], number: number): Promise<Moment> {
  const sets = snapshotSets(releases);
  const set = sets.find(({ release }) => release.number === number);
  const others = sets.map(({ release }) => release.number).join(', ');
  if (set === undefined)
    throw new Error(
      `there are no snapshots from before release ${number}; ${others ? `expected one of ${others}` : 'the stack has none'}`,
    );
  const past = new Map<string, PastPart>();
  for (const name of new Set(Object.values(set.release.snapshots ?? {}))) {
    const snapshot = await found<VolumeSnapshot>(source.client, `${snapshotsPath(source)}/${name}`);
    const group = parseSnapshotGroup(snapshot?.metadata.annotations?.[snapshotGroupAnnotation] ?? '');
    if (group === undefined) throw new Error(`volumesnapshot/${name} from before release ${number} no longer exists`);
    for (const part of Object.entries(group).flat(2)) past.set(part, { kind: 'snapshot', name });
  }
  return { release: set.served, past };
}

async function lastSetAside(
  { ports, source }: CopyRun,
  releases: readonly Release[],
  claims: readonly PersistentVolumeClaim[],
): Promise<Moment> {
  const places = await ports.placesOf(source.namespace);
  const all = claims.flatMap((claim) => {
    const { labels, name = '' } = claim.metadata;
    const { setAside } = places.get(name) ?? {};
    return setAside && labels?.[stackLabel] === source.stack ? { ...setAside, name, isPin: isPinClaim(claim) } : [];
  });
  if (all.length === 0)
    throw new Error(`no rollback, restore, import or failover has set data of ${source.stack} aside`);
  const lastMs = Math.max(...all.map(({ atMs }) => atMs));
  const last = all.filter(({ atMs }) => lastMs - atMs < sameEventMs);
  const away = last.find(({ isNodeReady: isReady }) => !isReady);
  if (away !== undefined)
    throw new Error(`the data that claim ${away.name} has set aside is on node ${away.nodeName}, which is not ready`);
  const past = new Map<string, PastPart>(
    last.flatMap(({ isPin, name }) => (isPin ? [] : [[name, { kind: 'setAside' }]])),
  );
  const restores = (await objectsOf<StackObject & Restore>(source, resources.restores))
    .filter(({ status }) => (parseTime(status?.finishedAt ?? '') ?? 0) > lastMs - sameEventMs)
    .toSorted((one, other) => (one.status?.finishedAt ?? '').localeCompare(other.status?.finishedAt ?? ''));
  for (const { hostDirectories = [] } of restores.flatMap(({ status }) => status?.claims ?? []))
    for (const { path, previous } of hostDirectories) if (previous) past.set(path, { kind: 'path', name: previous });
  // The release that has replaced the data is recorded before the switch, but has not written what was set aside.
  const earlier = releases.filter(({ content, time = '' }) => content && (parseTime(time) ?? 0) <= lastMs);
  const { refillOf, restoreOf, rollbackOf, time = '' } = earlier.at(-1) ?? {};
  const hasReplaced =
    (rollbackOf ?? restoreOf ?? refillOf) !== undefined && lastMs - (parseTime(time) ?? 0) < sameEventMs;
  return { release: earlier.at(hasReplaced ? -2 : -1) ?? earlier.at(-1), past };
}
