import {
  directoryCreatedAnnotation,
  localVolumeDriver,
  resourceAmount,
  resources,
  type StorageClass,
  volumePlacementOf,
} from '@berth/api';
import {
  type CloneRecord,
  cloneRecordOf,
  snapshotGroup,
  snapshotResources,
  withCloneRecord,
} from '@berth/api/volume-copy';
import type { Now, Plan, View, Write } from '../controller.ts';
import { belongsToCopy } from '../copy-objects.ts';
import { isDeleting } from '../ownership.ts';
import { type ClaimSources, waitWrites } from '../volume/claim-controller.ts';
import { dataSourceOf, localClassError, localVolumeName, newLocalVolume } from '../volume/local-provisioning.ts';
import { waiting } from '../volume/pending-claim.ts';
import { withClaim } from '../volume/volume-binding.ts';
import { classOf, findVolume } from '../volume/volume-matching.ts';
import { type Claim, isReady, type Volume } from '../volume-copy/claimed-volume.ts';
import {
  type CloneSource,
  claimSource,
  cloneOf,
  directoryReadBy,
  localClaim,
  lostNode,
  lostSource,
  recheckMs,
  snapshotSource,
} from './clone-source.ts';
import { failedRecord } from './clone-tasks.ts';
import { contentOf, isLocalContent, type Snapshot } from './snapshot-binding.ts';
import { contentCreation, hasOtherController, storageQuantity } from './snapshot-controller.ts';
import { copiedPart } from './snapshot-parts.ts';

const { nodes, persistentVolumeClaims, persistentVolumes, storageClasses } = resources;

/** Fills local volumes from snapshots and from other claims, and keeps a claim while it is being copied. */
export const localSources: ClaimSources = {
  fill(claim, view, now) {
    const storageClass = fillingClassOf(claim, view);
    if (storageClass === undefined) return undefined;
    const reserved = findVolume(claim, view.of(persistentVolumes).list(), () => false);
    return reserved === undefined ? fillingPlan(claim, storageClass, view, now) : undefined;
  },
  protect(claim, view, now) {
    const reader = readerOf(claim, view);
    if (reader === undefined) return undefined;
    const wait = { reason: 'BeingCopied', what: `for the copy to ${reader}`, outlook: 'then the deletion continues' };
    return { writes: waitWrites(claim, wait, now), requeueAfterMs: recheckMs };
  },
};

/** The class of an unbound claim that gets a local volume with the data of its source. Undefined for other claims. */
function fillingClassOf(claim: Claim, view: View): StorageClass | undefined {
  if (dataSourceOf(claim) === undefined || claim.spec?.volumeName !== undefined || isDeleting(claim)) return undefined;
  const storageClass = view.of(storageClasses).get(classOf(claim));
  return storageClass?.provisioner === localVolumeDriver ? storageClass : undefined;
}

/** Creates the claim's volume on the node of its source, and reports on the copy until the volume can be bound. */
function fillingPlan(claim: Claim, storageClass: StorageClass, view: View, now: Now): Plan {
  const failed = (message: string) => waiting(claim, { type: 'Warning', reason: 'ProvisioningFailed', message }, now);
  const volume = view.of(persistentVolumes).get(localVolumeName(claim));
  if (volume === undefined) {
    const creation = volumeCreation(claim, storageClass, view);
    return typeof creation === 'string'
      ? { writes: failed(creation), requeueAfterMs: recheckMs }
      : { writes: [creation] };
  }
  const record = cloneRecordOf(volume);
  if (record !== undefined && record.outcome === undefined)
    return { writes: followCopy(claim, volume, record, view, now), requeueAfterMs: recheckMs };
  const error =
    record?.outcome?.state === 'failed'
      ? record.outcome.error
      : `volume ${volume.metadata.name} was changed or deleted`;
  // The StackCopy of such a claim ends with this reason.
  if (belongsToCopy(claim, view))
    return { writes: waiting(claim, { type: 'Warning', reason: 'CopyFailed', message: error }, now) };
  return { writes: failed(`${error}. To try again, delete the claim and create it again`) };
}

function followCopy(claim: Claim, volume: Volume, record: CloneRecord, view: View, now: Now): readonly Write[] {
  const name = sourceClaimOf(claim);
  const error =
    lostNode(record, view) ??
    (name === undefined ? undefined : lostSource(record, localClaim(claim.metadata.namespace, name, view)));
  if (error !== undefined) {
    const object = withCloneRecord(volume, failedRecord(record, error, now.wallMs));
    return [{ kind: 'update', resource: persistentVolumes.resource, object }];
  }
  const { nodeName } = record;
  const message = isReady(nodeName, view)
    ? `node ${nodeName} is copying the data source`
    : `waiting for node ${nodeName}, which stores the data source and is not ready`;
  return waiting(claim, { type: 'Normal', reason: 'Provisioning', message }, now);
}

/** A string says why the claim gets no volume now. */
function volumeCreation(claim: Claim, storageClass: StorageClass, view: View): Write | string {
  const source = localClassError(storageClass, claim) ?? copiedPart(claim, view) ?? sourceOf(claim, view);
  if (typeof source === 'string') return source;
  const { nodeName, sizeBytes } = source;
  const requested = claim.spec?.resources?.requests?.['storage'] ?? '0';
  if (resourceAmount('storage', requested) < sizeBytes)
    return `spec.resources.requests.storage must be at least the ${storageQuantity(sizeBytes)} of the data source, found ${requested}: create a larger claim`;
  const node = view.of(nodes).get(nodeName);
  if (node === undefined) return `node ${nodeName}, which stores the data source, was removed`;
  const isPlaced =
    allowsNode(storageClass, node.metadata.labels ?? {}) && (volumePlacementOf(claim)?.node ?? nodeName) === nodeName;
  if (!isPlaced && !belongsToCopy(claim, view))
    return `the data source is on node ${nodeName}, which allowedTopologies of the class or berth.dev/volume-placement excludes: create a claim without that restriction`;
  const { metadata, ...volume } = withClaim(newLocalVolume(claim, storageClass, node), claim);
  const name = localVolumeName(claim);
  // With this annotation, no agent creates an empty directory, even if a server of an earlier release binds the volume.
  const annotations = { ...metadata.annotations, [directoryCreatedAnnotation]: claim.metadata.creationTimestamp };
  const owner = {
    namespace: claim.metadata.namespace ?? '',
    ...(belongsToCopy(claim, view) && { isCopy: true }),
  };
  const record = { id: `clone-${name}-${claim.metadata.resourceVersion}`, ...cloneOf(source, name, owner) };
  const { apiVersion, kind, resource } = persistentVolumes;
  const object = withCloneRecord({ ...volume, apiVersion, kind, metadata: { ...metadata, name, annotations } }, record);
  return { kind: 'create', resource, object };
}

function allowsNode({ allowedTopologies = [] }: StorageClass, labels: Readonly<Record<string, string>>): boolean {
  return (
    allowedTopologies.length === 0 ||
    allowedTopologies.some(({ matchLabelExpressions = [] }) =>
      matchLabelExpressions.every(({ key, values }) => values.some((value) => value === labels[key])),
    )
  );
}

function sourceOf(claim: Claim, view: View): CloneSource | string {
  const { namespace } = claim.metadata;
  const { apiGroup, kind, name = '', namespace: other = '' } = dataSourceOf(claim) ?? {};
  if (other !== '' && other !== namespace)
    return `spec.dataSourceRef.namespace must be ${namespace}, found ${other}: restore a backup to copy data between namespaces`;
  if (sourceClaimOf(claim) !== undefined) return claimSource(namespace, name, view);
  if (apiGroup === snapshotGroup && kind === 'VolumeSnapshot') return snapshotSource(namespace, name, view);
  return `the data source of a local volume must be a PersistentVolumeClaim or a VolumeSnapshot, found ${kind} ${name}: use the StorageClass of a CSI driver`;
}

function sourceClaimOf(claim: Claim): string | undefined {
  const { apiGroup = '', kind, name } = dataSourceOf(claim) ?? {};
  return apiGroup === '' && kind === 'PersistentVolumeClaim' ? name : undefined;
}

/** The snapshot or clone that is copying the claim, or is about to. A copy that cannot proceed does not count. */
function readerOf({ metadata: { name, namespace } }: Claim, view: View): string | undefined {
  if (typeof claimSource(namespace, name, view) === 'string') return undefined;
  const snapshot = view
    .of(snapshotResources.snapshots)
    .list(namespace)
    .find((each: Snapshot) => {
      if (each.spec?.source?.persistentVolumeClaimName !== name || isDeleting(each)) return false;
      const content = contentOf(each, view);
      if (content === undefined) return !hasOtherController(each) && typeof contentCreation(each, view) !== 'string';
      return (
        isLocalContent(content) &&
        content.status?.snapshotHandle === undefined &&
        cloneRecordOf(content)?.outcome === undefined
      );
    });
  if (snapshot !== undefined) return `VolumeSnapshot ${snapshot.metadata.name}`;
  const clone = view
    .of(persistentVolumeClaims)
    .list(namespace)
    .find((each) => {
      const storageClass = sourceClaimOf(each) === name ? fillingClassOf(each, view) : undefined;
      if (storageClass === undefined) return false;
      const volume = view.of(persistentVolumes).get(localVolumeName(each));
      return volume
        ? directoryReadBy(cloneRecordOf(volume)) !== undefined
        : typeof volumeCreation(each, storageClass, view) !== 'string';
    });
  return clone && `claim ${clone.metadata.name}`;
}
