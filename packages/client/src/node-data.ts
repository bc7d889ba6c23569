import { formatTime, hostnameLabel, isPinnedTo, type JsonClient, type Node, type PersistentVolume } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { awaitedCopy, isOnlyCopy, type LoadedImage } from '@berth/api/images';
import {
  copyStateOf,
  snapshotGroup,
  snapshotsOn,
  snapshotText,
  type VolumeSnapshotContent,
} from '@berth/api/volume-copy';
import { found } from './object-lookup.ts';

/** The persistent volumes that only this node can reach, each as a line that names its claim and size. */
export async function volumesOnlyOn(client: JsonClient, nodeName: string): Promise<readonly string[]> {
  const { items } = await client.json<{ readonly items: readonly PersistentVolume[] }>({
    path: '/api/v1/persistentvolumes',
  });
  if (items.length === 0) return [];
  const node = await found<Node>(client, `/api/v1/nodes/${encodeURIComponent(nodeName)}`);
  const host = node?.metadata.labels?.[hostnameLabel] ?? nodeName;
  return items
    .filter((volume) => volume.metadata.deletionTimestamp === undefined && isPinnedTo(volume, nodeName, host))
    .map(({ metadata, spec }) => {
      const { name, namespace } = spec?.claimRef ?? {};
      const claim = name === undefined ? 'no claim' : `claim ${namespace}/${name}`;
      const { complete, lastError, nodeName: standbyNode } = copyStateOf({ metadata }).standby ?? {};
      const outdated = complete?.predatesRestore === true ? ', older than a restore' : '';
      const failure = lastError === undefined ? '' : ', whose last refresh failed';
      const standby =
        complete === undefined
          ? ''
          : `; standby copy on ${standbyNode} from ${formatTime(complete.asOfMs)}${outdated}${failure}`;
      return `${claim} (volume ${metadata.name}, ${spec?.capacity?.['storage'] ?? 'unknown size'}${standby})`;
    });
}

/** The snapshots whose data is on this node, each as a line. Undefined if the user may not list them. */
export async function snapshotsOnlyOn(client: JsonClient, nodeName: string): Promise<readonly string[] | undefined> {
  try {
    const path = `/apis/${snapshotGroup}/v1/volumesnapshotcontents`;
    const list = await client.json<{ readonly items: readonly VolumeSnapshotContent[] }>({ path });
    return snapshotsOn(list.items, nodeName).map(snapshotText);
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 403) return undefined;
    throw error;
  }
}

/** The records of a namespace, or of all. Undefined if the user may not list them. */
export async function listLoadedImages(
  client: JsonClient,
  namespace?: string,
): Promise<readonly LoadedImage[] | undefined> {
  const scope = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  try {
    const path = `/apis/berth.dev/v1${scope}/loadedimages`;
    return (await client.json<{ readonly items: readonly LoadedImage[] }>({ path })).items;
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 403) return undefined;
    throw error;
  }
}

/** The images in use that are lost with the node, even after a `drain`. Undefined if the user may not list them. */
export async function imagesOnlyOn(
  client: JsonClient,
  nodeName: string,
  { drain }: { readonly drain: boolean },
): Promise<readonly string[] | undefined> {
  const images = await listLoadedImages(client);
  if (!images?.length) return images && [];
  const { items: nodes } = await client.json<{ readonly items: readonly Node[] }>({ path: '/api/v1/nodes' });
  // The drain of a cordoned node may be over, and then waits for nothing.
  const waits = drain && nodes.some(({ metadata, spec }) => metadata.name === nodeName && !spec.unschedulable);
  return images
    .filter((image) => isOnlyCopy(image, nodes, nodeName) && !(waits && awaitedCopy(image, nodes, nodeName)))
    .map(({ spec }) => spec.image);
}
