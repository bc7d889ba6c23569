// The leader deletes the snapshots of releases: by their age and number, and when their node needs the space.
import {
  ApiError,
  expiredSets,
  fileSystemSection,
  isCopyNamespace,
  isDisposable,
  isFinalPhase,
  leastUsefulSet,
  nextExpiryMs,
  resources,
  type StoredSet,
  snapshotOfLabel,
  spaceState,
  storedSets,
  volumeFileSystemOf,
} from '@berth/api';
import { isRestoreFinished, restoreSourceOf } from '@berth/api/backup';
import { isReleaseFinished } from '@berth/api/stack';
import { cloneRecordOf, snapshotResources, type VolumeSnapshot } from '@berth/api/volume-copy';
import type { ObjectCache, Registry } from '@berth/registry';
import type { Fence } from '@berth/store';
import { RetryLoop, type World } from '@berth/world';
import type { Logger } from 'pino';
import type { NodeReports } from '../sections/node-reports.ts';
import { releaseWriteContext } from './release-admission.ts';

interface ReclaimOptions {
  readonly cache: ObjectCache;
  readonly reports: NodeReports;
  readonly registry: Registry;
  readonly world: World;
  readonly log: Pick<Logger, 'warn'>;
}

/** The node needs this time to remove a snapshot and to report its free space. */
const restMs = 10_000;
/** The wall clock can jump, so the ages are checked at least this often. */
const recheckMs = 3_600_000;

function spaceOn({ reports }: ReclaimOptions, nodeName: string): ReturnType<typeof spaceState> {
  return spaceState(volumeFileSystemOf(reports.get(fileSystemSection, nodeName)?.report));
}

function nodesOf(cache: ObjectCache, { snapshots }: StoredSet): readonly string[] {
  return snapshots.flatMap(({ status }) => {
    const content = cache.of(snapshotResources.contents).get(status?.boundVolumeSnapshotContentName ?? '');
    return (content && cloneRecordOf(content)?.nodeName) ?? [];
  });
}

/** Whether its release is active, or a rollback is restoring it. */
function isInUse(cache: ObjectCache, { id, snapshots }: StoredSet): boolean {
  const namespace = snapshots[0]?.metadata.namespace ?? '';
  const releases = cache.of(resources.stackReleases).list(namespace);
  const restored = cache
    .of(resources.restores)
    .list(namespace)
    .flatMap((restore) => (isRestoreFinished(restore) ? [] : restore.spec.claims))
    .map(({ source }) => restoreSourceOf(source)?.local);
  return (
    releases.some((each) => each.metadata.uid.startsWith(id) && !isReleaseFinished(each)) ||
    restored.some((local) => local?.kind === 'snapshot' && local.name.endsWith(`-${id}`))
  );
}

/** Whether the node has a copy that it will stop at its reserve, or whose data is about to be erased. */
function hasCopy(cache: ObjectCache, nodeName: string): boolean {
  const namespaceOf = (name = '') => cache.of(resources.namespaces).get(name);
  const pods = cache.of(resources.pods).by('node', nodeName);
  const volumes = cache.of(resources.persistentVolumes).by('node', nodeName).filter(isDisposable);
  return (
    pods.some(
      ({ metadata, status }) => !isFinalPhase(status?.phase) && isCopyNamespace(namespaceOf(metadata.namespace)),
    ) || volumes.some(({ spec }) => namespaceOf(spec?.claimRef?.namespace)?.status?.phase !== 'Active')
  );
}

/** The set that gives way on a node. The last set of a stack stays until the node's services need its space. */
function setToThin(options: ReclaimOptions, stacks: readonly (readonly StoredSet[])[], node: string) {
  const { cache, world } = options;
  const state = spaceOn(options, node);
  if (state === 'enough' || hasCopy(cache, node)) return undefined;
  const [most = []] = stacks
    .map((sets) => sets.filter((set) => nodesOf(cache, set).includes(node) && !isInUse(cache, set)))
    .toSorted((one, other) => other.length - one.length);
  return most.length > 1 || state === 'full' ? leastUsefulSet(most, world.clock.wallMs()) : undefined;
}

/** The leader's task. */
export function reclaimSnapshots(options: ReclaimOptions, fence: Fence): AsyncDisposable {
  const { cache, log, registry, reports, world } = options;
  const parts = new AsyncDisposableStack();
  let restsUntilMs = 0;
  const remove = async ({ snapshots }: StoredSet): Promise<void> => {
    const kind = registry.kinds.of(snapshotResources.snapshots);
    for (const { name = '', namespace = '' } of snapshots.map(({ metadata }) => metadata))
      await registry
        .delete(kind, { name, namespace }, {}, { ...releaseWriteContext, fence })
        .catch((error: unknown) => {
          if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
        });
  };
  const reclaim = async (): Promise<void> => {
    const waitMs = restsUntilMs - world.clock.monotonicMs();
    if (waitMs > 0) return loop.requestAfter(waitMs);
    const nowMs = world.clock.wallMs();
    const all = (cache.of(snapshotResources.snapshots).list() as readonly VolumeSnapshot[]).filter(
      ({ metadata }) => metadata.labels?.[snapshotOfLabel] !== undefined,
    );
    const byStack = Map.groupBy(all, ({ metadata }) => `${metadata.namespace}/${metadata.labels?.[snapshotOfLabel]}`);
    const stacks = [...byStack.values()].map(storedSets);
    const expired = stacks.flatMap((sets) => expiredSets(sets, nowMs)).filter((set) => !isInUse(cache, set));
    for (const set of expired) await remove(set);
    const nodes = [...new Set(stacks.flat().flatMap((set) => nodesOf(cache, set)))];
    const short = nodes.filter((node) => spaceOn(options, node) !== 'enough');
    const thinned = expired.length > 0 ? [] : short.flatMap((node) => setToThin(options, stacks, node) ?? []);
    for (const set of new Set(thinned)) {
      await remove(set);
      const snapshots = set.snapshots.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
      log.warn({ snapshots }, 'deleted the snapshots of a release, because their node is short of space');
    }
    if (expired.length + thinned.length > 0) restsUntilMs = world.clock.monotonicMs() + restMs;
    const dueMs = short.length > 0 ? 0 : Math.min(recheckMs, ...stacks.map((sets) => nextExpiryMs(sets) - nowMs));
    if (all.length > 0) loop.requestAfter(Math.max(restMs, dueMs));
  };
  const loop: RetryLoop = parts.use(new RetryLoop('stackReleases', reclaim, options));
  parts.use(reports.onChange(fileSystemSection, (node) => spaceOn(options, node) !== 'enough' && loop.request()));
  parts.use(cache.onChange(() => loop.request(), { resources: [snapshotResources.snapshots] }));
  loop.request();
  return parts;
}
