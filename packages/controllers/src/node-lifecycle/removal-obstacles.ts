import { hostnameLabel, isPinnedTo, type Node, type PersistentVolume, resources, type Stored } from '@berth/api';
import { isOnlyCopy } from '@berth/api/images';
import { copyStateOf, snapshotResources, snapshotsOn, snapshotText } from '@berth/api/volume-copy';
import { findCondition } from '../conditions.ts';
import type { View } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isFinished } from '../pod-state.ts';
import { usesExclusiveClaim } from '../volume/claim-sharing.ts';

/** Why a lost node stays. */
export interface Obstacle {
  readonly reason: string;
  readonly message: string;
}

/** A message names this many objects. */
const namedMax = 3;

/** What only an administrator may give up with the node. */
export function obstacleOf(node: Stored<Node>, view: View): Obstacle | undefined {
  const { name } = node.metadata;
  if (runsServer(node, view)) return { reason: 'Server', message: 'a server runs on its machine' };
  const maintenance = view
    .of(resources.nodeMaintenances)
    .list()
    .find(({ spec }) => spec.nodeName === name);
  if (maintenance !== undefined)
    return { reason: 'Maintenance', message: `it is in the maintenance ${maintenance.metadata.name}` };
  const data = dataOn(node, view);
  if (data.length > 0) return { reason: 'LocalData', message: `it holds ${listed(data)}` };
  const writers = view
    .of(resources.pods)
    .by('node', name)
    .filter((pod) => !isFinished(pod) && usesExclusiveClaim(pod, view))
    .map((pod) => `pod ${objectKey(pod)}`);
  // The removal would delete these pods, and let a second writer start although the node may only be cut off.
  return writers.length === 0
    ? undefined
    : { reason: 'VolumeInUse', message: `${listed(writers)} may still write to a single-writer volume` };
}

function runsServer({ metadata, status }: Stored<Node>, view: View): boolean {
  const own = [metadata.name, ...(status?.addresses ?? []).map(({ address }) => address)];
  const servers = [...view.apiServers().map(({ ip }) => ip), ...(view.serverNames?.() ?? [])];
  return servers.some((server) => own.includes(server));
}

function dataOn({ metadata: { labels, name }, status }: Stored<Node>, view: View): readonly string[] {
  const host = labels?.[hostnameLabel] ?? name;
  const volumes = view
    .of(resources.persistentVolumes)
    .list()
    .filter((volume) => !awaitsErasure(volume))
    .flatMap((volume) => {
      if (isPinnedTo(volume, name, host)) return `volume ${volume.metadata.name}`;
      const { move, standby } = copyStateOf(volume);
      const hasCopy = [move?.target, standby, standby?.replacement].some((copy) => copy?.nodeName === name);
      return hasCopy ? `a copy of volume ${volume.metadata.name}` : [];
    });
  const hasOrphans = findCondition(status?.conditions, 'OrphanedVolumes')?.status === 'True';
  return [
    ...volumes,
    ...snapshotsOn(view.of(snapshotResources.contents).list(), name).map(snapshotText),
    ...view
      .of(resources.loadedImages)
      .list()
      .filter((image) => isOnlyCopy(image, view.of(resources.nodes).list(), name))
      .map(({ spec }) => `image ${spec.image}`),
    ...(hasOrphans ? ['directories without a PersistentVolume'] : []),
  ];
}

/** Its claim is deleted, and it only waits for its node to delete the data. */
function awaitsErasure({ spec, status }: Stored<PersistentVolume>): boolean {
  return status?.phase === 'Released' && spec?.persistentVolumeReclaimPolicy === 'Delete';
}

function listed(names: readonly string[]): string {
  const more = names.length - namedMax;
  return `${names.slice(0, namedMax).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
