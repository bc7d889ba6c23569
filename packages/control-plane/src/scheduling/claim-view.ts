import {
  localVolumeDriver,
  localVolumeLocation,
  type NodeSelector,
  type NodeSelectorTerm,
  type PersistentVolume,
  type PersistentVolumeClaim,
  resources,
  type StorageClass,
  type Stored,
  switchReason,
  volumeAccess,
  volumePlacementOf,
} from '@berth/api';
import { awaitsRestore, restoreFromAnnotation, restoreSourceOf } from '@berth/api/backup';
import {
  claimSharing,
  classOf,
  freeVolumes,
  isProvisionedExternally,
  localProvisioningError,
} from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import type { VolumeClaim } from '@berth/scheduler';
import { claimHolder } from './claim-holder.ts';
import { requiredNode } from './volume-groups.ts';

type VolumeCache = Pick<ObjectCache, 'of'>;
/** A claim's constraints on nodes, without its name. */
type NodeConstraint = Omit<VolumeClaim, 'namespace' | 'name'>;

const { persistentVolumes, storageClasses } = resources;

/**
 * A claim as the scheduler reads it: which nodes can run its pods, and why others cannot. `excludedUid` is the pod that
 * a question is about, which must not count as holding the claim.
 */
export function claimView(cache: VolumeCache, claim: Stored<PersistentVolumeClaim>, excludedUid?: string): VolumeClaim {
  const { name, namespace = '' } = claim.metadata;
  const driver = driverOf(cache, claim);
  const needsDriver =
    driver !== undefined && cache.of(resources.csiDrivers).get(driver)?.spec.preventPodSchedulingIfMissing;
  return {
    namespace,
    name,
    ...constraintOf(cache, claim, excludedUid),
    ...(driver === undefined ? {} : { driver }),
    ...(needsDriver && { needsDriver }),
  };
}

function driverOf(cache: VolumeCache, claim: PersistentVolumeClaim): string | undefined {
  const { volumeName } = claim.spec ?? {};
  if (volumeName !== undefined) return cache.of(persistentVolumes).get(volumeName)?.spec?.csi?.driver;
  const storageClass = cache.of(storageClasses).get(classOf(claim));
  return storageClass !== undefined && isProvisionedExternally(storageClass) ? storageClass.provisioner : undefined;
}

function constraintOf(
  cache: VolumeCache,
  claim: Stored<PersistentVolumeClaim>,
  excludedUid: string | undefined,
): NodeConstraint {
  const { metadata, spec, status } = claim;
  if (metadata.deletionTimestamp !== undefined)
    return { state: 'pending', reason: `persistentvolumeclaim "${metadata.name}" is being deleted` };
  if (status?.phase === 'Lost')
    return { state: 'pending', reason: `persistentvolumeclaim "${metadata.name}" has lost its volume` };
  if (spec?.volumeName === undefined) return unboundConstraint(cache, claim);
  const volume = status?.phase === 'Bound' ? cache.of(persistentVolumes).get(spec.volumeName) : undefined;
  return volume === undefined ? { state: 'pending' } : boundConstraint(cache, claim, volume, excludedUid);
}

function boundConstraint(
  cache: VolumeCache,
  claim: Stored<PersistentVolumeClaim>,
  volume: Stored<PersistentVolume>,
  excludedUid: string | undefined,
): NodeConstraint {
  const { name } = claim.metadata;
  const lock = switchReason(volumeAccess(volume));
  if (lock !== undefined) return { state: 'pending', reason: `the volume of claim "${name}" ${lock}` };
  const sharing = claimSharing(claim);
  const local = localVolumeLocation(volume);
  // A local volume is on one node, so pods on different nodes cannot use it concurrently.
  const isExclusive = sharing === 'one-pod' || (sharing === 'one-node' && local === undefined);
  const holder = isExclusive ? claimHolder(cache, claim, excludedUid) : undefined;
  const place = nodesOf(volume);
  if (holder === undefined) {
    const reason =
      local === undefined
        ? undefined
        : `node(s) had volume node affinity conflict: claim "${name}" is stored on node ${local.nodeName}`;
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
function unboundConstraint(cache: VolumeCache, claim: Stored<PersistentVolumeClaim>): NodeConstraint {
  const storageClass = cache.of(storageClasses).get(classOf(claim));
  if (storageClass?.volumeBindingMode !== 'WaitForFirstConsumer') return { state: 'pending' };
  if (storageClass.provisioner === localVolumeDriver) {
    const reason = localProvisioningError(storageClass, claim);
    return reason === undefined ? localVolumeConstraint(cache, claim, storageClass) : { state: 'pending', reason };
  }
  if (awaitsRestore(claim)) return { state: 'pending' };
  if (isProvisionedExternally(storageClass)) return { state: 'waiting', ...topologyOf(storageClass) };
  const places = freeVolumes(claim, cache.of(persistentVolumes).list()).map((volume) => nodesOf(volume).nodeAffinity);
  if (places.some((place) => place === undefined)) return { state: 'waiting' };
  const nodeSelectorTerms = places.flatMap((place) => place?.nodeSelectorTerms ?? []);
  const reason = "node(s) didn't find available persistent volumes to bind";
  return { state: 'waiting', nodeAffinity: { nodeSelectorTerms }, reason };
}

/** Where a directory can be created: the class and `berth.dev/volume-placement` may both limit that. */
function localVolumeConstraint(
  cache: VolumeCache,
  claim: Stored<PersistentVolumeClaim>,
  storageClass: StorageClass,
): NodeConstraint {
  const allowed = topologyOf(storageClass);
  const placement =
    volumePlacementOf(claim) ?? restoreSourceOf(claim.metadata.annotations?.[restoreFromAnnotation])?.needs ?? {};
  const node = requiredNode(cache, claim);
  const { requests, requirements = [] } = node === undefined ? placement : {};
  const groupCapacity = requests === undefined ? {} : { groupRequests: requests };
  if (node === undefined && requirements.length === 0) return { state: 'waiting', ...allowed, ...groupCapacity };
  const nodeSelectorTerms = (allowed.nodeAffinity?.nodeSelectorTerms ?? [{}]).map(({ matchExpressions = [] }) => ({
    matchExpressions: [...matchExpressions, ...requirements],
    ...(node !== undefined && { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] }),
  }));
  const why = node === undefined ? 'lacked a label that its volume group needs' : `were not ${node}, where its data is`;
  const reason = `node(s) could not hold claim "${claim.metadata.name}": they ${why}`;
  return { state: 'waiting', nodeAffinity: { nodeSelectorTerms }, reason, ...groupCapacity };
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
