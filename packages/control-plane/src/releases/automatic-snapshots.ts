// The nodes' side of the snapshots that releases take by themselves: where they are cheap, and when they must go.
import { ApiError, isFinalPhase, localVolumeLocation, resources } from '@berth/api';
import {
  automaticSnapshotLabel,
  fileSystemSection,
  isCopyNamespace,
  isDisposable,
  type SnapshotCost,
  snapshotCost,
  volumeFileSystemOf,
} from '@berth/api/internal';
import { cloneRecordOf, snapshotResources, type VolumeSnapshot } from '@berth/api/volume-copy';
import type { ObjectCache, Registry } from '@berth/registry';
import type { Fence } from '@berth/store';
import { RetryLoop, type World } from '@berth/world';
import type { Logger } from 'pino';
import type { NodeReports } from '../sections/node-reports.ts';
import { releaseWriteContext } from './release-admission.ts';

interface NodeFacts {
  readonly cache: ObjectCache;
  readonly reports?: NodeReports | undefined;
}

interface ReclaimOptions extends NodeFacts {
  readonly reports: NodeReports;
  readonly registry: Registry;
  readonly world: World;
  readonly log: Pick<Logger, 'warn'>;
}

/** The node needs this time to remove a snapshot and to report its free space. */
const restMs = 10_000;

function costOn({ reports }: NodeFacts, nodeName: string): SnapshotCost {
  return snapshotCost(volumeFileSystemOf(reports?.get(fileSystemSection, nodeName)?.report));
}

export function costOfVolume(facts: NodeFacts, name: string): SnapshotCost {
  const volume = facts.cache.of(resources.persistentVolumes).get(name);
  return costOn(facts, (volume && localVolumeLocation(volume)?.nodeName) ?? '');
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

/** The leader's task. While a node is short of space, it deletes the automatic snapshots there, the oldest first. */
export function reclaimSnapshots(options: ReclaimOptions, fence: Fence): AsyncDisposable {
  const { cache, log, registry, reports, world } = options;
  const parts = new AsyncDisposableStack();
  let restsUntilMs = 0;
  const reclaim = async (): Promise<void> => {
    const waitMs = restsUntilMs - world.clock.monotonicMs();
    if (waitMs > 0) return loop.requestAfter(waitMs);
    const automatic = (cache.of(snapshotResources.snapshots).list() as readonly VolumeSnapshot[])
      .filter(({ metadata }) => metadata.labels?.[automaticSnapshotLabel] !== undefined && !metadata.deletionTimestamp)
      .toSorted((one, other) =>
        (one.metadata.creationTimestamp ?? '').localeCompare(other.metadata.creationTimestamp ?? ''),
      );
    const byNode = Map.groupBy(automatic, ({ status }) => {
      const content = cache.of(snapshotResources.contents).get(status?.boundVolumeSnapshotContentName ?? '');
      return (content && cloneRecordOf(content)?.nodeName) ?? '';
    });
    for (const [node, [oldest]] of byNode) {
      if (oldest === undefined || costOn(options, node) !== 'short') continue;
      if (hasCopy(cache, node)) {
        loop.requestAfter(restMs);
        continue;
      }
      const { name = '', namespace = '' } = oldest.metadata;
      await registry
        .delete(
          registry.kinds.of(snapshotResources.snapshots),
          { name, namespace },
          {},
          { ...releaseWriteContext, fence },
        )
        .catch((error: unknown) => {
          if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
        });
      log.warn(
        { namespace, node, snapshot: name },
        'deleted the snapshot of a release, because its node is short of space',
      );
      restsUntilMs = world.clock.monotonicMs() + restMs;
      loop.requestAfter(restMs);
    }
  };
  const loop: RetryLoop = parts.use(new RetryLoop('stackReleases', reclaim, options));
  parts.use(reports.onChange(fileSystemSection, (node) => costOn(options, node) === 'short' && loop.request()));
  loop.request();
  return parts;
}
