// Whether the nodes have room for a copy. A figure that a node has not reported yet refuses nothing, because the agent
// enforces the same limits.

import {
  agentVersion,
  type CopySource,
  copyMarginBytes,
  copyMemoryBytesMin,
  copySourceOf,
  fileSystemSection,
  formatBytes,
  isFinalPhase,
  isNodeReady,
  localVolumeLocation,
  type Node,
  type Pod,
  reserveBytes,
  resources,
  storageCommand,
  supports,
  volumeFileSystemOf,
  wholeAmount,
} from '@berth/api';
import { type StackCopy, stackLabel, tooManyPreviews } from '@berth/api/stack';
import type { ObjectCache } from '@berth/registry';
import type { BackupPlacement } from '@berth/stack';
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

/** A further copy in the same namespace is refused. Previews have a limit of their own. */
const copiesPerNamespaceMax = 3;
/** The part of the data that a migration may write again, such as a table with a new column type. */
const rewrittenShare = 0.5;

const simulated = 'this cluster is simulated, and runs no containers';

const { namespaces, nodes, persistentVolumeClaims, persistentVolumes, pods } = resources;

/** Why the nodes have no room for a copy with these claims of its source. Undefined if they have. */
export function missingRoom(ports: RoomPorts, copy: StackCopy, claims: readonly string[]): string | undefined {
  if (ports.reports === undefined) return simulated;
  const obstacles = sharesOf(ports, copy, claims).flatMap((share) => {
    const node = ports.cache.of(nodes).get(share.nodeName);
    if (node === undefined || !isNodeReady(node))
      return `node ${share.nodeName} has data or services of the stack, and is not ready. See "berth status"`;
    if (node.spec.unschedulable === true && share.claims.length > 0)
      return `node ${share.nodeName} has data of the stack, and is cordoned. Try again after its maintenance`;
    return (
      missingSupport(node) ?? missingMemory(ports, copy, node, share.pods) ?? missingSpace(ports, copy, share) ?? []
    );
  });
  return tooManyCopies(ports, copy) ?? (obstacles.join('. Also, ') || undefined);
}

/**
 * The node for claims that are restored from a backup. Another node than their own comes first, because that shows that
 * the backup is enough without it, and spares production.
 */
export function nodeForBackup(
  ports: RoomPorts,
  copy: StackCopy,
  { bytes, claims, isBound }: BackupPlacement,
): { readonly nodeName: string } | { readonly obstacle: string } {
  const { cache } = ports;
  if (ports.reports === undefined) return { obstacle: simulated };
  const shares = sharesOf(ports, copy, claims);
  const own = shares.flatMap((share) => (share.claims.length > 0 ? (cache.of(nodes).get(share.nodeName) ?? []) : []));
  const architectureOf = ({ status }: Node) => status?.nodeInfo?.architecture;
  const others = cache
    .of(nodes)
    .list()
    .filter(
      (node) =>
        !own.includes(node) &&
        (own.length === 0 || (!isBound && own.every((each) => architectureOf(each) === architectureOf(node)))),
    )
    .filter(({ spec }) => !spec.taints?.some(({ effect }) => effect !== 'PreferNoSchedule'));
  const running = shares.flatMap((share) => share.pods);
  const choices = [...others, ...own]
    .filter((node) => isNodeReady(node) && node.spec.unschedulable !== true)
    .map((node) => {
      const nodeName = node.metadata.name;
      const obstacle =
        missingSupport(node) ??
        missingMemory(ports, copy, node, running) ??
        missingRestoreSpace(ports, nodeName, bytes);
      return { nodeName, obstacle };
    });
  const chosen = choices.find(({ obstacle }) => obstacle === undefined);
  const obstacle =
    tooManyCopies(ports, copy) ??
    (chosen
      ? undefined
      : (choices.at(-1)?.obstacle ?? 'no node that could run the stack is ready and schedulable. See "berth status"'));
  return obstacle === undefined ? { nodeName: chosen?.nodeName ?? '' } : { obstacle };
}

function missingRestoreSpace(ports: RoomPorts, nodeName: string, bytes: number): string | undefined {
  const disk = diskOf(ports, nodeName);
  if (disk === undefined || disk.freeBytes >= bytes + disk.keptBytes) return undefined;
  return `node ${nodeName} has ${formatBytes(disk.freeBytes)} free for volumes, but the backup has ${formatBytes(bytes)}, and ${formatBytes(disk.keptBytes)} must stay free for production. Free some space there`;
}

function diskOf({ reports }: RoomPorts, nodeName: string) {
  const disk = volumeFileSystemOf(reports?.get(fileSystemSection, nodeName)?.report);
  if (disk === undefined) return undefined;
  const { growableBytes = 0, hasReflinks } = disk;
  const keptBytes = reserveBytes({ totalBytes: disk.totalBytes + growableBytes });
  return { freeBytes: disk.freeBytes + growableBytes, keptBytes, hasReflinks };
}

function tooManyCopies({ cache }: RoomPorts, { metadata: { namespace, uid }, spec }: StackCopy): string | undefined {
  const specOf = ({ name }: CopySource) => cache.of(resources.stackCopies).get(`${namespace}/${name}`)?.spec;
  const { others = [], previews = [] } = Object.groupBy(
    cache
      .of(namespaces)
      .list()
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
      .flatMap((each) => copySourceOf(each) ?? [])
      .filter((source) => source.namespace === namespace && source.uid !== uid),
    (source) => (specOf(source)?.preview === undefined ? 'others' : 'previews'),
  );
  if (spec.preview !== undefined)
    return tooManyPreviews(
      spec.stack,
      previews.flatMap((each) => (specOf(each)?.stack === spec.stack ? each.name : [])),
    );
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
  if (!supports(agentVersion(node), 'dataComparisons'))
    return `the agent of node ${name} cannot read the data of a copy yet. Finish the upgrade of the cluster: see "berth upgrade status"`;
  // The condition has no field for the controllers, and the agent refuses the pods whatever its text is.
  const missing = (node.status?.conditions ?? []).filter(({ type }) => type === 'CgroupControllersMissing');
  if (!missing.some(({ message }) => message?.includes('memory limits'))) return undefined;
  return `node ${name} cannot limit the memory of a copy, because it lacks the cgroup controller for memory. Add cgroup_enable=memory to its kernel command line, and reboot it`;
}

/** The copy needs as much as these pods use. */
function missingMemory(ports: RoomPorts, copy: StackCopy, node: Node, running: readonly Pod[]): string | undefined {
  const { cache, usage } = ports;
  const { name = '' } = node.metadata;
  const known = usage.get(name);
  const capacity = node.status?.capacity?.['memory'];
  if (known?.node === undefined || capacity === undefined) return undefined;
  const totalBytes = wholeAmount(capacity);
  const namespaceOf = ({ metadata }: Pod) => cache.of(namespaces).get(metadata.namespace ?? '');
  const staying = cache
    .of(pods)
    .list()
    .filter((pod) => known.pods.has(pod.metadata.uid ?? ''))
    .filter((pod) => [pod, namespaceOf(pod)].every((each) => each?.metadata.deletionTimestamp === undefined));
  // The memory of the last copy is free before the next one has its data.
  const leavingBytes = [...known.pods]
    .flatMap(([uid, own]) => (staying.some(({ metadata }) => metadata.uid === uid) ? [] : own))
    .reduce((sum, container) => sum + heldBytes(container.usage), 0);
  const availableBytes = Math.max(0, totalBytes - heldBytes(known.node) + leavingBytes);
  const containers = running
    .flatMap(({ metadata, spec }) => usage.get(spec.nodeName ?? '')?.pods.get(metadata.uid ?? '') ?? [])
    .map((container) => ({ service: container.name, bytes: heldBytes(container.usage) }));
  const usedBytes = containers.reduce((sum, { bytes }) => sum + bytes, 0);
  const [neededBytes, marginBytes] = [Math.max(usedBytes, copyMemoryBytesMin), copyMarginBytes(totalBytes)];
  if (availableBytes >= neededBytes + marginBytes) return undefined;
  const large = containers.find(({ bytes }) => 2 * bytes > neededBytes);
  const sources = staying.flatMap((pod) => namespaceOf(pod) ?? []).flatMap((each) => copySourceOf(each) ?? []);
  const other = sources.find(
    ({ namespace, uid }) => namespace === copy.metadata.namespace && uid !== copy.metadata.uid,
  );
  const remedy = other
    ? otherCopyRemedy(ports, other)
    : large
      ? `The service ${large.service} uses ${formatBytes(large.bytes)}, and would do so in the copy too. Give it a smaller cache or fewer workers, stop other services there, or add memory`
      : 'Stop other services there, or add memory';
  return `node ${name} has ${formatBytes(availableBytes)} of memory available, but the copy needs ${formatBytes(neededBytes)} there, and ${formatBytes(marginBytes)} must stay available for production. ${remedy}`;
}

function otherCopyRemedy({ cache }: RoomPorts, { name, namespace }: CopySource): string {
  const { preview, stack = 'STACK' } = cache.of(resources.stackCopies).get(`${namespace}/${name}`)?.spec ?? {};
  const [kind, shown] = preview ? ['preview', name.slice(stack.length + 1)] : ['copy', name];
  return `The ${kind} ${shown} runs there. Wait until it ends, or remove it with "berth stack rm ${stack} --copy ${shown} -n ${namespace}"`;
}

/** The cache of a large database fills any machine, and the kernel gives it up when memory is needed. */
function heldBytes(usage: agentV1.Usage | undefined): number {
  return Math.max(0, (usage?.memoryBytes ?? 0) - (usage?.fileCacheBytes ?? 0));
}

function missingSpace(ports: RoomPorts, copy: StackCopy, share: Share): string | undefined {
  const { nodeName } = share;
  const disk = diskOf(ports, nodeName);
  if (disk === undefined) return undefined;
  const { freeBytes, hasReflinks, keptBytes } = disk;
  const dataBytes = dataBytesOf(ports, copy, share);
  // A rehearsal also keeps the data as it was captured.
  const fullCopies = (copy.spec.purpose ?? 'Rehearsal') === 'Rehearsal' ? 2 : 1;
  const neededBytes = dataBytes * (rewrittenShare + (hasReflinks ? 0 : fullCopies));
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
