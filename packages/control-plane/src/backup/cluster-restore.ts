import {
  type ApiObject,
  directoryCreatedAnnotation,
  formatTime,
  isDisposable,
  isExcludedClaim,
  isFinalPhase,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  resources,
  volumeAccess,
} from '@berth/api';
import {
  type BackupTarget,
  distinctCopies,
  isBackupFinished,
  omittedHostPaths,
  restoreFromAnnotation,
  trialReport,
  withoutVolumeState,
} from '@berth/api/backup';
import { clusterSubject } from '@berth/api/health';
import { imageRecordKey } from '@berth/api/images';
import { awaitsClone } from '@berth/api/volume-copy';
import { savedGroups } from '@berth/controllers';
import { storageRange } from '@berth/registry';
import { type KeyRange, type KeyValue, type Operation, prefixRange } from '@berth/store';
import type { World } from '@berth/world';
import { revoke } from '../authn/identity-records.ts';
import { StateChanges } from '../recovery/state-changes.ts';
import type { CatalogEntry, Manifest } from './backup-catalog.ts';
import { signedSource } from './backup-contents.ts';
import { missingImageText } from './backup-images.ts';
import { restoredImage } from './image-restore.ts';
import { logRecovery } from './log-choice.ts';
import type { OpenedTarget } from './opened-target.ts';
import { withoutDeletion } from './saved-objects.ts';

export interface ClusterRestore {
  /** As the user has named it now. */
  readonly target: OpenedTarget;
  readonly entry: CatalogEntry;
  readonly manifest: Manifest;
  /** The nodes still exist, with their volumes and containers. */
  readonly keepsNodes: boolean;
  /** How far PostgreSQL's archived log continues the backup, and all backups of the cluster. */
  readonly at?: string | undefined;
  readonly entries?: readonly CatalogEntry[];
  /** The original cluster still runs. */
  readonly isTrial?: boolean;
  readonly world: Pick<World, 'clock' | 'random'>;
  /** Receives what the user has to know. */
  readonly note: (text: string) => void;
}

/** The changes that turn the state in a backup into a cluster that new machines can join. */
export function restoredClusterChanges(
  restore: ClusterRestore,
  valuesIn: (range: KeyRange) => readonly KeyValue[],
): readonly Operation[] {
  const state = new StateChanges(valuesIn);
  const targetName = resetBackups(state, restore);
  if (!restore.keepsNodes) {
    removeNodes(state, restore);
    unbindClaims(state, restore, targetName);
    noteOmittedPaths(state, restore);
  }
  resetImages(state, restore, targetName);
  if (restore.isTrial) markTrial(state, restore);
  return state.operations;
}

function markTrial(state: StateChanges, { world }: ClusterRestore): void {
  const time = formatTime(world.clock.wallMs());
  const { apiVersion, kind } = resources.healthReports;
  const metadata = { ...trialReport, uid: world.random.uuid(), resourceVersion: '', creationTimestamp: time };
  const spec = {
    subject: clusterSubject,
    state: 'Warning',
    message:
      'this cluster is a trial restore, so it starts no services, and runs no deploys, schedules or notifications',
    action: 'If it replaces the original, switch that off, and run "berth backup target enable".',
    ...{ ttlSeconds: 2 ** 31 - 1, whenExpired: 'Warn', reportedAt: time, since: time },
  };
  state.put(resources.healthReports, { apiVersion, kind, metadata, spec });
}

function noteOmittedPaths(state: StateChanges, { manifest, note }: ClusterRestore): void {
  const { cronJobs, daemonSets, deployments, jobs, persistentVolumeClaims, pods, statefulSets } = resources;
  const kinds = [persistentVolumeClaims, deployments, statefulSets, daemonSets, jobs, cronJobs, pods];
  const objects = kinds.flatMap((kind) => state.list<ApiObject>(kind).map((each) => ({ ...each, kind: kind.kind })));
  const failed = manifest.omissions?.flatMap(({ source }) => (source.startsWith('/') ? source : [])) ?? [];
  for (const path of new Set([...omittedHostPaths(objects), ...failed]))
    note(`the host path ${path} is not in the backup, so the new nodes will lack its data`);
}

function resetImages(state: StateChanges, { entry, keepsNodes, manifest, note }: ClusterRestore, target: string): void {
  const saved = new Map(manifest.images?.map((image) => [imageRecordKey(image.spec), image]));
  for (const { placement: _placement, ...record } of state.list(resources.loadedImages)) {
    const before = keepsNodes ? record : { ...record, copies: {} };
    const image = saved.get(imageRecordKey(record.spec));
    const restored = image && restoredImage(before, image, { target, uid: entry.uid });
    state.put(resources.loadedImages, { ...before, ...restored, metadata: record.metadata });
  }
  for (const image of manifest.missingImages ?? []) note(missingImageText(image));
}

/** Returns the name of the target that the backup was made to. */
function resetBackups(state: StateChanges, { entry, keepsNodes, note, target }: ClusterRestore): string {
  const own = state.list(resources.backups).find(({ metadata }) => metadata.uid === entry.uid);
  const name = own?.spec.target ?? 'default';
  // Every backup is running in the state that it saves, which needs no warning.
  if (own !== undefined && !isBackupFinished(own)) state.delete(resources.backups, own);
  // The original cluster may still run, and a rehearsal must not remove its backups.
  for (const each of state.list(resources.backupTargets)) {
    const url = each.metadata.name === name ? target.access.url : each.spec.url;
    if (url !== each.spec.url)
      note(
        `the backup target ${name} changes from ${each.spec.url} to ${url}, but keeps the credentials in the backup. If it needs others, such as another host key, run "berth backup target set" after you start the server`,
      );
    const spec: BackupTarget['spec'] = { ...each.spec, url, ...(keepsNodes ? {} : { readOnly: true }) };
    state.put(resources.backupTargets, { ...each, spec });
  }
  return name;
}

function removeNodes(state: StateChanges, { world }: ClusterRestore): void {
  for (const { metadata } of state.list(resources.nodes))
    state.operations.push(revoke({ kind: 'node', name: metadata.name }, { struckMs: world.clock.wallMs() }));
  for (const kind of [resources.nodes, resources.csiNodes, resources.volumeAttachments])
    state.deleteRange(storageRange(kind));
  state.deleteRange(storageRange(resources.leases, 'kube-node-lease'));
  state.deleteRange(prefixRange('/berth/allocations/pod-cidrs/'));
  for (const pod of state.list(resources.pods)) {
    const { deletionTimestamp, ownerReferences = [] } = pod.metadata;
    const { nodeName, ...spec } = pod.spec;
    if (nodeName === undefined || isFinalPhase(pod.status?.phase)) continue;
    const { qosClass } = pod.status ?? {};
    if (deletionTimestamp !== undefined || ownerReferences.some(({ controller }) => controller))
      state.delete(resources.pods, pod);
    else state.put(resources.pods, { ...pod, spec, status: { phase: 'Pending', ...(qosClass && { qosClass }) } });
  }
}

/** Each claim gets a new volume on the node of its first pod, which is filled before that pod starts. */
function unbindClaims(state: StateChanges, restore: ClusterRestore, targetName: string): void {
  const { at, entries = [], entry, manifest, note, world } = restore;
  const target = restore.target.named(targetName);
  const groupOf = savedGroups((kind) => state.list(kind), manifest.volumes);
  const groupId = world.random.uuid();
  for (const { path } of distinctCopies(manifest.volumes))
    note(
      `${path} is restored before its first pod starts. If the node has files there, they move to ${path}.before-restore-ID`,
    );
  const claims = new Map(state.list(resources.persistentVolumeClaims).map((claim) => [claim.metadata.uid, claim]));
  for (const volume of state
    .list(resources.persistentVolumes)
    .filter((each) => localVolumeLocation(each) !== undefined)) {
    const claim = claims.get(volume.spec?.claimRef?.uid ?? '');
    const { name = '', namespace = '', uid } = claim?.metadata ?? {};
    if (isDisposable(volume)) {
      state.delete(resources.persistentVolumes, volume);
      if (claim !== undefined) state.delete(resources.persistentVolumeClaims, claim);
      continue;
    }
    const saved = manifest.volumes.find(({ claimUid }) => claimUid === uid);
    if (claim !== undefined && saved === undefined && !isDispensable(claim, volume)) {
      note(
        `the data of claim ${namespace}/${name} is not in this backup, so its pods will wait: delete the claim, and restore it from another backup`,
      );
      continue;
    }
    state.delete(resources.persistentVolumes, volume);
    if (claim === undefined) {
      note(`volume ${volume.metadata.name} had no claim, so it is not in the backup`);
      continue;
    }
    const isDeleted = claim.metadata.deletionTimestamp !== undefined;
    if (isDeleted && !isEphemeral(claim))
      note(
        `claim ${namespace}/${name} was being deleted, ${saved ? 'but is restored with its data' : 'and its data is not in this backup'}`,
      );
    if ((isDeleted && saved === undefined) || isEphemeral(claim)) {
      state.delete(resources.persistentVolumeClaims, claim);
      continue;
    }
    const destination = {
      claim: name,
      id: world.random.uuid(),
      groupId,
      into: namespace,
      namespaceUid: manifest.namespaces[namespace] ?? '',
      replaces: '',
    };
    const log = saved && logRecovery({ at, entries, entry, manifest }, saved, { isLost: true });
    const source =
      saved === undefined
        ? claim.metadata.annotations?.[restoreFromAnnotation]
        : signedSource(target, entry, saved, destination, { ...groupOf(saved), log });
    const annotations = {
      ...withoutVolumeState(claim.metadata.annotations),
      ...(source && { [restoreFromAnnotation]: source }),
    };
    const { volumeName: _volumeName, ...spec } = claim.spec ?? {};
    state.put(resources.persistentVolumeClaims, {
      ...claim,
      metadata: { ...withoutDeletion(claim).metadata, annotations },
      spec,
      status: { phase: 'Pending' },
    });
    const storageClass = state
      .list(resources.storageClasses)
      .find(({ metadata }) => metadata.name === claim.spec?.storageClassName);
    if (volume.spec?.persistentVolumeReclaimPolicy === 'Retain' && storageClass?.reclaimPolicy !== 'Retain')
      note(`the new volume of claim ${namespace}/${name} gets the reclaim policy of its class: set it to Retain again`);
  }
}

function isEphemeral({ metadata }: PersistentVolumeClaim): boolean {
  return metadata.ownerReferences?.some(({ controller, kind }) => kind === 'Pod' && controller === true) === true;
}

/** Whether the volume was left out on purpose, or had no data of its own. */
function isDispensable(claim: PersistentVolumeClaim, volume: PersistentVolume): boolean {
  const { deletionTimestamp } = claim.metadata;
  const isEmpty =
    volume.metadata.annotations?.[directoryCreatedAnnotation] === undefined ||
    volumeAccess(volume).restore !== undefined ||
    awaitsClone(volume);
  return isEmpty || isEphemeral(claim) || deletionTimestamp !== undefined || isExcludedClaim(claim);
}
