import {
  folderDriver,
  type NodeSelector,
  type NodeSelectorTerm,
  type PersistentVolume,
  type PersistentVolumeClaim,
  resources,
  type StorageClass,
  type Stored,
  volumeFolder,
  volumePlacementOf,
} from '@berth/api';
import { claimSharing, classOf, folderFault, freeVolumes, isProvisionedOutside } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import type { VolumeClaim } from '@berth/scheduler';
import { claimHolder } from './claim-holder.ts';
import { requiredNode } from './volume-groups.ts';

type VolumeCache = Pick<ObjectCache, 'of'>;
/** A claim's constraints on nodes, without its name. */
type Reach = Omit<VolumeClaim, 'namespace' | 'name'>;

const { persistentVolumes, storageClasses } = resources;

/**
 * A claim as the scheduler reads it: which nodes can run its pods, and why others cannot. `excludedUid` is the pod that
 * a question is about, which must not count as holding the claim.
 */
export function claimView(cache: VolumeCache, claim: Stored<PersistentVolumeClaim>, asking?: string): VolumeClaim {
  const { name, namespace = '' } = claim.metadata;
  const driver = driverOf(cache, claim);
  return { namespace, name, ...reachOf(cache, claim, asking), ...(driver === undefined ? {} : { driver }) };
}

function driverOf(cache: VolumeCache, claim: PersistentVolumeClaim): string | undefined {
  const { volumeName } = claim.spec ?? {};
  if (volumeName !== undefined) return cache.of(persistentVolumes).get(volumeName)?.spec?.csi?.driver;
  const storageClass = cache.of(storageClasses).get(classOf(claim));
  return storageClass !== undefined && isProvisionedOutside(storageClass) ? storageClass.provisioner : undefined;
}

function reachOf(cache: VolumeCache, claim: Stored<PersistentVolumeClaim>, asking: string | undefined): Reach {
  const { metadata, spec, status } = claim;
  if (metadata.deletionTimestamp !== undefined)
    return { state: 'pending', reason: `persistentvolumeclaim "${metadata.name}" is being deleted` };
  if (status?.phase === 'Lost')
    return { state: 'pending', reason: `persistentvolumeclaim "${metadata.name}" has lost its volume` };
  if (spec?.volumeName === undefined) return unboundReach(cache, claim);
  const volume = status?.phase === 'Bound' ? cache.of(persistentVolumes).get(spec.volumeName) : undefined;
  return volume === undefined ? { state: 'pending' } : boundReach(cache, claim, volume, asking);
}

function boundReach(
  cache: VolumeCache,
  claim: Stored<PersistentVolumeClaim>,
  volume: Stored<PersistentVolume>,
  asking: string | undefined,
): Reach {
  const { name } = claim.metadata;
  const sharing = claimSharing(claim);
  const folder = volumeFolder(volume);
  // A local volume is on one node, so pods on different nodes cannot use it concurrently.
  const isWatched = sharing === 'one-pod' || (sharing === 'one-node' && folder === undefined);
  const holder = isWatched ? claimHolder(cache, claim, asking) : undefined;
  const place = nodesOf(volume);
  if (holder === undefined) {
    const reason =
      folder === undefined
        ? undefined
        : `node(s) had volume node affinity conflict: claim "${name}" is stored on node ${folder.nodeName}`;
    return { state: 'bound', ...place, ...(reason === undefined ? {} : { reason }) };
  }
  if (sharing === 'one-pod') {
    const reason = 'node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod access mode';
    return { state: 'pending', reason };
  }
  const { nodeName = '' } = holder.spec;
  const here = [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: [nodeName] }] }];
  const reason = `node(s) may not use claim "${name}" while pod ${holder.metadata.name} uses it on node ${nodeName}`;
  return { state: 'bound', nodeAffinity: { nodeSelectorTerms: here }, reason };
}

/** With `WaitForFirstConsumer`, a claim can go to any node where a volume exists or can be provisioned. */
function unboundReach(cache: VolumeCache, claim: Stored<PersistentVolumeClaim>): Reach {
  const storageClass = cache.of(storageClasses).get(classOf(claim));
  if (storageClass?.volumeBindingMode !== 'WaitForFirstConsumer') return { state: 'pending' };
  if (storageClass.provisioner === folderDriver) {
    const reason = folderFault(storageClass, claim);
    return reason === undefined ? directoryReach(cache, claim, storageClass) : { state: 'pending', reason };
  }
  if (isProvisionedOutside(storageClass)) return { state: 'waiting', ...topologyOf(storageClass) };
  const places = freeVolumes(claim, cache.of(persistentVolumes).list()).map((volume) => nodesOf(volume).nodeAffinity);
  if (places.some((place) => place === undefined)) return { state: 'waiting' };
  const nodeSelectorTerms = places.flatMap((place) => place?.nodeSelectorTerms ?? []);
  const reason = "node(s) didn't find available persistent volumes to bind";
  return { state: 'waiting', nodeAffinity: { nodeSelectorTerms }, reason };
}

/** Where a directory can be created: the class and `berth.dev/volume-placement` may both limit that. */
function directoryReach(cache: VolumeCache, claim: Stored<PersistentVolumeClaim>, storageClass: StorageClass): Reach {
  const allowed = topologyOf(storageClass);
  const placement = volumePlacementOf(claim);
  if (placement === undefined) return { state: 'waiting', ...allowed };
  const node = requiredNode(cache, claim);
  const { requests, requirements = [] } = node === undefined ? placement : {};
  const room = requests === undefined ? {} : { groupRequests: requests };
  if (node === undefined && requirements.length === 0) return { state: 'waiting', ...allowed, ...room };
  const nodeSelectorTerms = (allowed.nodeAffinity?.nodeSelectorTerms ?? [{}]).map(({ matchExpressions = [] }) => ({
    matchExpressions: [...matchExpressions, ...requirements],
    ...(node !== undefined && { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] }),
  }));
  const why = node === undefined ? 'lacked a label that its volume group needs' : `were not ${node}, where its data is`;
  const reason = `node(s) could not hold claim "${claim.metadata.name}": they ${why}`;
  return { state: 'waiting', nodeAffinity: { nodeSelectorTerms }, reason, ...room };
}

function nodesOf({ spec }: PersistentVolume): { readonly nodeAffinity?: NodeSelector } {
  const nodeAffinity = spec?.nodeAffinity?.required;
  return nodeAffinity === undefined ? {} : { nodeAffinity };
}

/** Where the class allows volumes. */
export function topologyOf({ allowedTopologies = [] }: StorageClass): { readonly nodeAffinity?: NodeSelector } {
  if (allowedTopologies.length === 0) return {};
  const nodeSelectorTerms = allowedTopologies.map(
    ({ matchLabelExpressions = [] }): NodeSelectorTerm => ({
      matchExpressions: matchLabelExpressions.map(({ key, values }) => ({ key, operator: 'In', values })),
    }),
  );
  return { nodeAffinity: { nodeSelectorTerms } };
}
