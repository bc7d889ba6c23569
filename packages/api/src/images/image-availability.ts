import type { LoadedImage } from '../berth/v1/loaded-image.ts';
import { hasDigest, shortImageName } from '../core/v1/image-reference.ts';
import { isSharedImage } from '../core/v1/namespace-images.ts';
import type { Node } from '../core/v1/node.ts';
import type { Pod } from '../core/v1/pod.ts';
import { architectureOf, imageSources } from './image-placement.ts';
import { loadedImagesOf } from './image-uses.ts';

/** The status of a node lists only this many images, the largest first. */
export const statusImagesMax = 50;

/** By name: whether a node has the image with the digest of a registry. Agents report no other digests. */
export type ImageOrigins = ReadonlyMap<string, boolean>;

export function imageOrigins(nodes: readonly Node[]): ImageOrigins {
  const origins = new Map<string, boolean>();
  for (const { names = [] } of nodes.flatMap(({ status }) => status?.images ?? []))
    for (const name of names.map(shortImageName))
      origins.set(name, origins.get(name) === true || names.some(hasDigest));
  return origins;
}

/** False if the list of the node may be incomplete. */
function lacks({ status }: Partial<Node>, name: string): boolean {
  const { images = [] } = status ?? {};
  // The containerd image store lists a pinned image with its tag.
  const isListed = images.some(({ names }) => names?.some((each) => shortImageName(each) === name));
  return images.length < statusImagesMax && !isListed;
}

/** An image of the pod that other nodes have, that this node lacks, and that neither a registry nor a copy supplies. */
export function missingSharedImage(
  { spec }: Pod,
  node: Partial<Node>,
  { origins, records }: Omit<ImageSupply, 'sources'>,
): string | undefined {
  return [...(spec.initContainers ?? []), ...spec.containers].find(({ image = '', imagePullPolicy }) => {
    const name = shortImageName(image);
    const isPulled = isSharedImage(name) || hasDigest(name) ? origins.get(name) : undefined;
    return (
      isPulled !== undefined &&
      (!isPulled || imagePullPolicy === 'Never') &&
      lacks(node, name) &&
      !records.some((each) => each.spec.image === name)
    );
  })?.image;
}

interface ImageSupply {
  readonly records: readonly LoadedImage[];
  readonly origins: ImageOrigins;
  /** The nodes from which copies can be read. */
  sources(): readonly Node[];
}

/** Why the pod cannot start on the node at once. `isCopied` means that it only has to wait for a copy. */
export function imageObstacle(
  pod: Pod,
  node: Node,
  { origins, records, sources }: ImageSupply,
): { readonly isCopied: boolean; readonly message: string } | undefined {
  const { name: nodeName = '' } = node.metadata;
  const blocked = (message: string) => ({ isCopied: false, message });
  const shared = missingSharedImage(pod, node, { origins, records });
  if (shared !== undefined) return blocked(`the image ${shared} is not on the node, and no registry is known for it`);
  const obstacles = loadedImagesOf(pod.metadata.namespace ?? '', pod).flatMap((name) => {
    const named = records.filter(({ spec }) => spec.image === name);
    const image = named.find(({ spec }) => spec.architecture === architectureOf(node));
    const { backup, failures, nodes } = image?.copies ?? {};
    const unavailable = blocked(`no reachable node can supply the image ${name}`);
    if (nodes?.includes(nodeName) || (named.length === 0 && (isSharedImage(name) || !origins.has(name)))) return [];
    if (named.length === 0) return lacks(node, name) ? unavailable : [];
    if (image === undefined || (backup === undefined && imageSources(image, sources()).length === 0))
      return unavailable;
    // The failure of a copy that is no longer attempted may be outdated.
    const failure =
      image.placement?.pendingNodes?.includes(nodeName) && failures?.find((each) => each.node === nodeName);
    if (failure) return blocked(`the image ${name} could not be copied: ${failure.message}`);
    return { isCopied: true, message: `waiting for a copy of the image ${name}` };
  });
  return obstacles.find(({ isCopied }) => !isCopied) ?? obstacles[0];
}
