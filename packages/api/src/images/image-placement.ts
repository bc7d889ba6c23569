import type { ImagePlacement, LoadedImage } from '../berth/v1/loaded-image.ts';
import { isNodeReady, type Node, zoneOfNode } from '../core/v1/node.ts';
import type { ImageUse } from './image-uses.ts';

/** A message names this many nodes. */
const namedMax = 5;

const nameOf = ({ metadata }: Node): string => metadata.name ?? '';

/** The export for a team has only the label. */
export function architectureOf({ metadata, status }: Node): string {
  return status?.nodeInfo?.architecture || metadata.labels?.['kubernetes.io/arch'] || 'unknown';
}

/** What `imagePlacement` reads of a node. */
export function imagePlacementInputs(node: Node): readonly unknown[] {
  return [isNodeReady(node), architectureOf(node), zoneOfNode(node), node.spec.unschedulable];
}

function holders({ copies }: LoadedImage, nodes: readonly Node[]): readonly Node[] {
  const names = new Set(copies?.nodes);
  return nodes.filter((node) => names.has(nameOf(node)));
}

/** The nodes from which the image can be read now. */
export function imageSources(image: LoadedImage, nodes: readonly Node[]): readonly string[] {
  return holders(image, nodes).filter(isNodeReady).map(nameOf);
}

/**
 * Decides where an image must be: on two schedulable nodes, in two zones if possible, and on the nodes of its pods.
 * Until those two have it, all other copies are kept too.
 */
export function imagePlacement(image: LoadedImage, nodes: readonly Node[], use: ImageUse | undefined): ImagePlacement {
  if (use === undefined) return { state: 'Unused' };
  const { podNodes, usedBy } = use;
  const { backup, failures = [] } = image.copies ?? {};
  const present = holders(image, nodes);
  const held = new Set(present.map(nameOf));
  const readyCount = present.filter(isNodeReady).length;
  const able = nodes.filter((node) => isNodeReady(node) && architectureOf(node) === image.spec.architecture);
  const chosen = chosenNodes(image, able, podNodes);
  const isComplete = chosen.filter((name) => held.has(name)).length === Math.max(2, chosen.length);
  const kept = { usedBy, keptOn: [...new Set([...chosen, ...(isComplete ? [] : held)])].sort() };
  // The first node of a restored cluster would ask a registry for an unavailable image.
  if (backup !== undefined && !nodes.some(isNodeReady))
    return { ...kept, state: 'Copying', message: 'it is restored from the backup as soon as a node is ready' };
  if (readyCount === 0 && (backup === undefined || able.length === 0))
    return { ...kept, state: 'Unavailable', message: unavailability(image, [...held]) };
  const wanted = new Set([...able.map(nameOf).filter((name) => podNodes?.has(name)), ...chosen]);
  const pendingNodes = [...wanted.difference(held)];
  if (pendingNodes.length === 0) return { ...kept, state: 'Stored' };
  const failure = failures.find(({ node }) => pendingNodes.includes(node));
  const message = failure
    ? `it could not be copied to ${failure.node}: ${failure.message}`
    : `it is being copied to ${listed(pendingNodes)}`;
  return { ...kept, state: failure || readyCount < 2 ? 'Degraded' : 'Copying', pendingNodes, message };
}

/** Prefers nodes that have the image, then those whose pods need it. Nodes whose copy has failed take turns. */
function chosenNodes(
  { copies, spec }: LoadedImage,
  able: readonly Node[],
  podNodes: ImageUse['podNodes'],
): readonly string[] {
  const held = new Set(copies?.nodes);
  const failed = copies?.failures?.map(({ node }) => node) ?? [];
  const rank = (name: string): number => {
    if (held.has(name)) return -3;
    return podNodes?.has(name) && !failed.includes(name) ? -2 : failed.indexOf(name);
  };
  const schedulable = able.filter((node) => node.spec.unschedulable !== true);
  // Each image starts at another node, so that the copies are spread.
  const start = Number.parseInt(spec.contentId.slice(0, 6), 16) % schedulable.length;
  const ranked = [...schedulable.slice(start), ...schedulable.slice(0, start)].sort(
    (a, b) => rank(nameOf(a)) - rank(nameOf(b)),
  );
  const two = ranked.slice(0, 2).map(nameOf);
  const [first, second] = Map.groupBy(ranked, zoneOfNode)
    .values()
    .flatMap((zone) => zone.slice(0, 1).map(nameOf));
  if (first === undefined || second === undefined) return two;
  // While no other zone accepts the image, a second node of the same zone has it.
  return failed.includes(second) ? [...new Set([...two, second])] : [first, second];
}

function unavailability({ spec }: LoadedImage, held: readonly string[]): string {
  return `no ready ${spec.architecture} node has it${held.length === 0 ? '' : `, and it was last on ${listed(held)}`}`;
}

function listed(names: readonly string[]): string {
  return names.slice(0, namedMax).join(', ') + (names.length > namedMax ? ` and ${names.length - namedMax} more` : '');
}

/** Whether the image is in use, and no other ready node has it. */
export function isOnlyCopy(image: LoadedImage, nodes: readonly Node[], nodeName: string): boolean {
  return (
    image.placement?.state !== 'Unused' &&
    image.copies?.nodes?.includes(nodeName) === true &&
    holders(image, nodes).every((node) => nameOf(node) === nodeName || !isNodeReady(node))
  );
}

/** Why a drain of the node waits for the image. Copies that have failed delay only the drain of the last holder. */
export function awaitedCopy(image: LoadedImage, nodes: readonly Node[], nodeName: string): string | undefined {
  const { usedBy } = image.placement ?? {};
  if (!imageSources(image, nodes).includes(nodeName)) return undefined;
  const cordoned = nodes.map((node) => (nameOf(node) === nodeName ? { ...node, spec: { unschedulable: true } } : node));
  const { message } = imagePlacement(image, cordoned, usedBy && { usedBy });
  const mayWait = !image.copies?.failures?.length || isOnlyCopy(image, nodes, nodeName);
  return message !== undefined && mayWait ? `image ${image.spec.image}: ${message}` : undefined;
}
