// Whether the nodes have room for a copy. A figure that a node has not reported yet refuses nothing, because the agent
// enforces the same limits.
import {
  agentLacks,
  formatBytes,
  isFinalPhase,
  isNodeReady,
  localVolumeLocation,
  type Node,
  type Pod,
  resources,
  wholeAmount,
} from '@berth/api';
import {
  copyMarginBytes,
  copyMemoryBytesMin,
  copySourceOf,
  fileSystemSection,
  reserveBytes,
  type StackCopy,
  storageCommand,
  volumeFileSystemOf,
} from '@berth/api/internal';
import { stackLabel } from '@berth/api/stack';
import type { ObjectCache } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import type { NodeReports } from '../sections/node-reports.ts';
import type { UsageDirectory } from '../usage/usage-directory.ts';

export interface RoomPorts {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly usage: Pick<UsageDirectory, 'get'>;
  /** Absent in a fork, which has no agents. */
  readonly reports: Pick<NodeReports, 'get'> | undefined;
}

/** What the stack has on one node. */
interface Share {
  readonly nodeName: string;
  readonly pods: readonly Pod[];
  readonly claims: readonly string[];
}

/** A further copy in the same namespace is refused. */
const copiesPerNamespaceMax = 3;
/** The part of the data that a migration may write again, such as a table with a new column type. */
const rewrittenShare = 0.5;

const { namespaces, nodes, persistentVolumeClaims, persistentVolumes, pods } = resources;

/** Why the nodes have no room for a copy with these claims of its source. Undefined if they have. */
export function missingRoom(ports: RoomPorts, copy: StackCopy, claims: readonly string[]): string | undefined {
  if (ports.reports === undefined) return 'this cluster is simulated, and runs no containers';
  const obstacles = sharesOf(ports, copy, claims).flatMap((share) => {
    const node = ports.cache.of(nodes).get(share.nodeName);
    if (node === undefined || !isNodeReady(node))
      return `node ${share.nodeName} has data or services of the stack, and is not ready. See "berth status"`;
    if (node.spec.unschedulable === true && share.claims.length > 0)
      return `node ${share.nodeName} has data of the stack, and is cordoned. Try again after its maintenance`;
    return missingSupport(node) ?? missingMemory(ports, node, share) ?? missingSpace(ports, copy, share) ?? [];
  });
  return tooManyCopies(ports, copy) ?? (obstacles.join('. Also, ') || undefined);
}

function tooManyCopies({ cache }: RoomPorts, { metadata: { namespace, uid } }: StackCopy): string | undefined {
  const others = cache
    .of(namespaces)
    .list()
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .flatMap((each) => copySourceOf(each) ?? [])
    .filter((source) => source.namespace === namespace && source.uid !== uid);
  if (others.length < copiesPerNamespaceMax) return undefined;
  const names = others.map(({ name }) => name).join(', ');
  return `the namespace ${namespace} already has ${others.length} copies with data (${names}), and the limit is ${copiesPerNamespaceMax}. Wait for one to end, or remove one with "berth stack rm STACK --copy NAME"`;
}

function sharesOf({ cache }: RoomPorts, copy: StackCopy, claims: readonly string[]): readonly Share[] {
  const { namespace = '' } = copy.metadata;
  const running = cache
    .of(pods)
    .list(namespace)
    .filter(({ metadata }) => metadata.labels?.[stackLabel] === copy.spec.stack)
    .filter(({ metadata, status }) => metadata.deletionTimestamp === undefined && !isFinalPhase(status?.phase));
  const podsByNode = Map.groupBy(running, ({ spec }) => spec.nodeName);
  const claimsByNode = Map.groupBy(claims, (name) => {
    const claim = cache.of(persistentVolumeClaims).get(`${namespace}/${name}`);
    const volume = cache.of(persistentVolumes).get(claim?.spec?.volumeName ?? '');
    return volume && localVolumeLocation(volume)?.nodeName;
  });
  return [...new Set([...claimsByNode.keys(), ...podsByNode.keys()])].flatMap((nodeName) =>
    nodeName ? { nodeName, pods: podsByNode.get(nodeName) ?? [], claims: claimsByNode.get(nodeName) ?? [] } : [],
  );
}

function missingSupport(node: Node): string | undefined {
  const { name } = node.metadata;
  if (agentLacks(node, 'sealedNamespaces')) return `the agent of node ${name} is too old to run a copy. Upgrade it`;
  // The condition has no field for the controllers, and the agent refuses the pods whatever its text is.
  const missing = (node.status?.conditions ?? []).filter(({ type }) => type === 'CgroupControllersMissing');
  if (!missing.some(({ message }) => message?.includes('memory limits'))) return undefined;
  return `node ${name} cannot limit the memory of a copy, because it lacks the cgroup controller for memory. Add cgroup_enable=memory to its kernel command line, and reboot it`;
}

function missingMemory({ usage }: RoomPorts, node: Node, share: Share): string | undefined {
  const known = usage.get(share.nodeName);
  const capacity = node.status?.capacity?.['memory'];
  if (known?.node === undefined || capacity === undefined) return undefined;
  const totalBytes = wholeAmount(capacity);
  const availableBytes = Math.max(0, totalBytes - heldBytes(known.node));
  const usedBytes = share.pods
    .flatMap(({ metadata }) => known.pods.get(metadata.uid ?? '') ?? [])
    .reduce((sum, container) => sum + heldBytes(container.usage), 0);
  const [neededBytes, marginBytes] = [Math.max(usedBytes, copyMemoryBytesMin), copyMarginBytes(totalBytes)];
  if (availableBytes >= neededBytes + marginBytes) return undefined;
  return `node ${share.nodeName} has ${formatBytes(availableBytes)} of memory available, but the copy needs ${formatBytes(neededBytes)} there, and ${formatBytes(marginBytes)} must stay available for production. Stop other services there, or add memory`;
}

/** The cache of a large database fills any machine, and the kernel gives it up when memory is needed. */
function heldBytes(usage: agentV1.Usage | undefined): number {
  return Math.max(0, (usage?.memoryBytes ?? 0) - (usage?.fileCacheBytes ?? 0));
}

function missingSpace(ports: RoomPorts, copy: StackCopy, share: Share): string | undefined {
  const { nodeName } = share;
  const disk = volumeFileSystemOf(ports.reports?.get(fileSystemSection, nodeName)?.report);
  if (disk === undefined) return undefined;
  const { growableBytes = 0, hasReflinks } = disk;
  const freeBytes = disk.freeBytes + growableBytes;
  const keptBytes = reserveBytes({ totalBytes: disk.totalBytes + growableBytes });
  const dataBytes = dataBytesOf(ports, copy, share);
  const neededBytes = dataBytes * (rewrittenShare + (hasReflinks ? 0 : 1));
  if (freeBytes >= neededBytes + keptBytes) return undefined;
  const need =
    dataBytes > 0 ? `a copy of ${formatBytes(dataBytes)} of data needs ${formatBytes(neededBytes)}, and ` : '';
  const reflinksHelp = freeBytes >= dataBytes * rewrittenShare + keptBytes;
  const remedy = reflinksHelp ? `, or give the node reflinks with "${storageCommand(nodeName)}"` : '';
  return `node ${nodeName} has ${formatBytes(freeBytes)} free for volumes, but ${need}${formatBytes(keptBytes)} must stay free for production. Free some space there${remedy}`;
}

/** Agents measure the claims that running pods mount. Several pods can report the same one. */
function dataBytesOf({ cache, usage }: RoomPorts, copy: StackCopy, { claims, nodeName }: Share): number {
  const activities = usage.get(nodeName)?.activity?.pods;
  const measured = cache
    .of(pods)
    .list(copy.metadata.namespace)
    .flatMap(({ metadata }) => activities?.get(metadata.uid)?.volumes ?? []);
  const sizes = new Map(measured.map(({ claim, usedBytes }) => [claim, usedBytes]));
  return claims.reduce((sum, name) => sum + (sizes.get(name) ?? 0), 0);
}
