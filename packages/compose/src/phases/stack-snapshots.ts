import { type PersistentVolumeClaim, type PodSpec, resources, volumePlacementOf } from '@berth/api';
import { hostDirectoriesOf, isPinClaim, isWithin, mountCoverage, outermostPaths } from '@berth/api/backup';
import { automaticSnapshotLabel, localityTest } from '@berth/api/internal';
import {
  type SnapshotGroup,
  snapshotGroup,
  snapshotGroupAnnotation,
  type VolumeSnapshot,
} from '@berth/api/volume-copy';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { beginRemoval, created, objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { storedReleases } from '../records/release-records.ts';
import { snapshotSets } from '../records/release-snapshots.ts';
import { claimsIn, podSpecsOf } from './pod-claims.ts';
import type { ReleaseRun } from './release-run.ts';

type Claim = PersistentVolumeClaim;

const snapshotLabel = 'berth.dev/snapshot-of';
const pollMs = 100;
const silenceMsMax = 5_000;

const nameOf = ({ metadata }: Claim | VolumeSnapshot): string => metadata.name ?? '';

export function snapshotsPath({ namespace }: DeployContext): string {
  return `/apis/${snapshotGroup}/v1/namespaces/${namespace}/volumesnapshots`;
}

export function claimsOf(context: DeployContext): Promise<readonly Claim[]> {
  return objectsOf<StackObject & Claim>(context, resources.persistentVolumeClaims);
}

/** The writable mounts of the pods: `claim NAME`, a host path, or another volume. */
export function writableMounts(specs: readonly PodSpec[], claims: readonly Claim[]): readonly string[] {
  const facts = { claims, isLocal: () => true, isOfStack: true, hasEarlierServers: false };
  return [...new Set(specs.flatMap((spec) => mountCoverage(spec, facts).map(({ source }) => source)))];
}

/** The mounts among `mounts` that the snapshots of these groups do not have. */
export function uncoveredMounts(mounts: readonly string[], group: SnapshotGroup): readonly string[] {
  const covered = Object.entries(group).flatMap(([name, paths]) => [`claim ${name}`, ...paths]);
  return mounts.filter((mount) => !covered.some((each) => isWithin(each, mount)));
}

/** By claim, the names of its VolumeSnapshot. */
type SnapshotNames = Readonly<Record<string, string>>;

/** The local data that the deployed or the planned services can write. */
async function writtenClaims({ context, request: { plan } }: ReleaseRun) {
  const specs = podSpecsOf([...plan.members, ...plan.services.map(({ workload }) => workload)]);
  const [all, isLocal] = await Promise.all([claimsOf(context), localityTest(context.client)]);
  const mounts = writableMounts(specs, [...all, ...plan.shared.filter(({ kind }) => kind === 'PersistentVolumeClaim')]);
  const claims = all
    .filter(
      (claim) =>
        claim.spec?.volumeName !== undefined && isLocal(claim) && specs.flatMap(claimsIn).includes(nameOf(claim)),
    )
    .filter((claim) => mounts.includes(`claim ${nameOf(claim)}`) || hostDirectoriesOf(claim).length > 0);
  return { claims, mounts, specs };
}

/** Takes snapshots of all local data of the stack. Undefined if it has none. */
export async function takeSnapshots(run: ReleaseRun): Promise<SnapshotNames | undefined> {
  const { namespace, terminal } = run.context;
  const { claims, mounts, specs } = await writtenClaims(run);
  const omitted = uncoveredMounts(mounts, groupOf(claims));
  if (omitted.length > 0)
    terminal.error(
      `Warning: not in the snapshots: ${omitted.join(', ')}. They include only local claims that already have a volume, and the directories that backups include`,
    );
  if (claims.length === 0) return void terminal.line('the stack has no data for a snapshot');
  return await takeGroups(run, groupsOf(claims, specs), groupOf).catch((cause: Error) => {
    if (run.isDetached) throw cause;
    throw new Error(
      `nothing was changed, because a snapshot has failed: ${cause.message}. "berth get volumesnapshots -n ${namespace}" lists the earlier snapshots`,
      { cause },
    );
  });
}

/**
 * Takes the snapshots that cost neither time nor space, which leaves out host directories. Nobody has asked for them,
 * so a failure is only a warning.
 */
export async function takeCheapSnapshots(run: ReleaseRun): Promise<SnapshotNames | undefined> {
  const { context, ports, request } = run;
  const warn = (cause: string): undefined =>
    void context.terminal.error(
      `Warning: this release has no snapshots, so "rollback --data" cannot undo it: ${cause}`,
    );
  if (ports.snapshotCost === undefined || request.plan.live.size === 0) return undefined;
  try {
    const { claims: all, mounts, specs } = await writtenClaims(run);
    const own = all.filter((claim) => mounts.includes(`claim ${nameOf(claim)}`));
    const { cheap = [], short } = Object.groupBy(
      own,
      ({ spec }) => ports.snapshotCost?.(spec?.volumeName ?? '') ?? 'full copy',
    );
    if (short !== undefined) return warn(`the node of ${dataNames(short, {})} is short of space`);
    if (cheap.length === 0) return undefined;
    const withoutDirectories = (claims: readonly Claim[]) =>
      Object.fromEntries(claims.map((each) => [nameOf(each), []]));
    const names = await takeGroups(run, groupsOf(cheap, specs), withoutDirectories, {
      [automaticSnapshotLabel]: 'true',
    });
    const omitted = uncoveredMounts(mounts, withoutDirectories(cheap)).filter(
      (mount) => uncoveredMounts([mount], groupOf(all)).length === 0,
    );
    if (omitted.length > 0)
      context.terminal.error(
        `Note: the snapshots lack ${omitted.join(', ')}, which would be copied in full. --snapshot includes that data`,
      );
    return names;
  } catch (cause) {
    if (run.isDetached) throw cause;
    return warn((cause as Error).message);
  }
}

/** After a failure, it deletes the snapshots that it has begun. */
async function takeGroups(
  run: ReleaseRun,
  groups: readonly (readonly Claim[])[],
  partsOf: (claims: readonly Claim[]) => SnapshotGroup,
  labels: Readonly<Record<string, string>> = {},
): Promise<SnapshotNames> {
  const names: Record<string, string> = {};
  try {
    for (const group of groups) {
      const name = await createSnapshot(run, group, partsOf(group), labels);
      for (const claim of group) names[nameOf(claim)] = name;
      await untilReady(run, name);
      if (run.isCancelled) break;
      run.context.terminal.line(`volumesnapshot/${name} has ${dataNames(group, partsOf(group))}`);
    }
  } catch (cause) {
    if (!run.isDetached) await deleteSnapshots(run.context, Object.values(names));
    throw cause;
  }
  return names;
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

async function createSnapshot(
  { context, ports }: ReleaseRun,
  claims: readonly Claim[],
  parts: SnapshotGroup,
  labels: Readonly<Record<string, string>>,
): Promise<string> {
  const [first = ''] = claims.toSorted((a, b) => Number(isPinClaim(a)) - Number(isPinClaim(b))).map(nameOf);
  const name = `${first.slice(0, 200)}-${ports.id.slice(0, 8)}`;
  const metadata = {
    name,
    labels: { ...labels, [snapshotLabel]: context.stack },
    annotations: { [snapshotGroupAnnotation]: JSON.stringify(parts) },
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
  return name;
}

/** A copy takes as long as its data needs. The snapshot gets an error if its node stops responding. */
async function untilReady(run: ReleaseRun, name: string): Promise<void> {
  const { context } = run;
  const { client, world } = context;
  run.change({ message: `taking volumesnapshot/${name}` });
  let noticeMs = world.clock.wallMs() + silenceMsMax;
  for (; !run.isCancelled; await world.timers.sleep(pollMs)) {
    const { status } = await client.json<VolumeSnapshot>({ path: `${snapshotsPath(context)}/${name}` });
    if (status?.readyToUse === true) return;
    if (status?.error !== undefined) throw new Error(status.error.message);
    if (world.clock.wallMs() < noticeMs) continue;
    context.terminal.line(`taking volumesnapshot/${name}, which takes longer for a volume with many files`);
    noticeMs = Number.POSITIVE_INFINITY;
  }
}

/** Deletes the snapshots of the stack's deploys, except the kept sets and `own`. */
export async function pruneSnapshots(context: DeployContext, own: Readonly<Record<string, string>>): Promise<void> {
  const query = { labelSelector: `${snapshotLabel}=${context.stack}` };
  const { items } = await context.client.json<{ readonly items: readonly VolumeSnapshot[] }>({
    path: snapshotsPath(context),
    query,
  });
  const sets = snapshotSets(await storedReleases(context));
  const kept = [own, ...sets.map(({ release }) => release.snapshots ?? {})].flatMap((each) => Object.values(each));
  // Without a release that has served, the snapshots may be the only copy of intact data.
  if (sets.length > 0)
    await deleteSnapshots(
      context,
      items.map(nameOf).filter((name) => !kept.includes(name)),
    );
}

export async function deleteSnapshots(context: DeployContext, names: readonly string[]): Promise<void> {
  for (const name of new Set(names))
    await beginRemoval(context.client, `${snapshotsPath(context)}/${name}`).catch((error: Error) =>
      context.terminal.error(`Warning: volumesnapshot/${name} stays: ${error.message}`),
    );
}
