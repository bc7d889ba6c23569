import { failoverFromAnnotation, type Kind, moveToAnnotation, resources } from '@berth/api';
import {
  hasUnwrittenObjects,
  isRestoreSwitched,
  objectsWrittenAnnotation,
  type RestoreSource,
} from '@berth/api/backup';
import { stackLabel } from '@berth/api/stack';
import type { Registry, WriteContext } from '@berth/registry';
import type { Cluster } from '../hosts/cluster.ts';
import type { StoredState } from '../invariants/stored-state.ts';
import { type Manifest, manifest } from '../scenario/manifests.ts';
import { databaseClaims, databaseName, type VolumeOperation } from '../scenario/scenario.ts';
import { consistentCopies, databaseVolumes } from './database.ts';
import { signature } from './server-tasks.ts';

type Request = (registry: Registry, context: WriteContext) => Promise<unknown>;

const { namespace } = databaseName;
const target = 'default';

export const backupTarget: Manifest = manifest(resources.backupTargets as Kind, undefined, target, {
  spec: { url: '/backups', secretName: 'backups', namespaceBackupsMax: 3 },
});

/** The user creates its Backups, because a run is too short for a schedule. */
export const backupSchedule: Manifest = manifest(resources.backupSchedules as Kind, namespace, 'often', {
  spec: { target, schedule: '@daily', suspend: true, keep: { last: 2 } },
});

/** The write with which the CLI starts the operation. Undefined if the user cannot ask for it now. */
export function operationRequest(change: VolumeOperation, { nodes }: Cluster, state: StoredState): Request | undefined {
  const { name, operation, pick } = change;
  if (operation === 'backup') return creation(resources.backups as Kind, name, { target, verify: pick % 4 === 0 });
  if (operation === 'scheduled-backup') return creation(resources.backups as Kind, name, { target, schedule: 'often' });
  if (operation === 'restore') return restoreRequest(change, state);
  const volumes = databaseVolumes(state);
  const chosen = volumes[pick % volumes.length];
  if (chosen === undefined) return undefined;
  const { nodeName } = chosen.location;
  const others = nodes.filter(({ host }) => host.name !== nodeName);
  const to = others[(pick >> 1) % others.length]?.host.name;
  if (operation === 'move')
    return isForStack(change) && to !== undefined
      ? stackRequest(name, 'Move', to)
      : annotate(pick, moveToAnnotation, to);
  // Without a fence, the user has to make sure that the node is switched off.
  const isOff = nodes.some(({ host }) => host.name === nodeName && !host.isUp);
  if (!isOff && !chosen.standby?.fence?.isConfirmed) return undefined;
  return isForStack(change)
    ? stackRequest(name, 'Failover', nodeName)
    : annotate(pick, failoverFromAnnotation, nodeName);
}

function isForStack({ pick }: VolumeOperation): boolean {
  return pick % 5 === 4;
}

/** Makes the database a stack, and asks for the operation on all its volumes. */
function stackRequest(name: string, mode: 'Move' | 'Failover', node: string): Request {
  const stack = databaseName.name;
  const patch = { type: 'merge', value: { metadata: { labels: { [stackLabel]: stack } } } } as const;
  return async (registry, context) => {
    for (const claim of databaseClaims)
      await registry.patch(resources.persistentVolumeClaims, { namespace, name: claim }, 'object', patch, context);
    await creation(resources.stackMoves as Kind, name, { stack, mode, node, confirmed: true })(registry, context);
  };
}

export function moveCancellation(change: VolumeOperation): Request {
  if (!isForStack(change)) return annotate(change.pick, moveToAnnotation, undefined);
  const patch = { type: 'merge', value: { spec: { cancelled: true } } } as const;
  return async (registry, context) => {
    // A recovery ends the StackMove, and leaves its request on the claim.
    for (const index of databaseClaims.keys()) await annotate(index, moveToAnnotation, undefined)(registry, context);
    await registry.patch(resources.stackMoves, { namespace, name: change.name }, 'object', patch, context);
  };
}

export function annotate(pick: number, key: string, value: string | undefined): Request {
  const claim = { namespace, name: databaseClaims[pick % databaseClaims.length] ?? '' };
  const patch = { type: 'merge', value: { metadata: { annotations: { [key]: value ?? null } } } } as const;
  return (registry, context) => registry.patch(resources.persistentVolumeClaims, claim, 'object', patch, context);
}

function restoreRequest({ name, pick }: VolumeOperation, state: StoredState): Request | undefined {
  const backups = state
    .of(resources.backups)
    .list()
    .filter((each) => consistentCopies(each).length > 0);
  const backup = backups[pick % backups.length];
  if (backup === undefined) return undefined;
  const claims = consistentCopies(backup).map(({ claim, claimUid, directory = '', snapshot = '' }) => {
    const source: RestoreSource = {
      ...{ target, namespace, snapshot, directory, signature },
      id: `${name}-${claim}`,
      backup: backup.metadata.name,
      backupUid: backup.metadata.uid,
      bytes: 1,
      replaces: claimUid,
      // The user uploads the files of the backup. The modelled node finds them by the ID.
      ...(pick % 7 === 6 && { local: { kind: 'upload' }, id: `${name}-${claim} ${snapshot}` }),
    };
    return { name: claim, source: JSON.stringify(source) };
  });
  const workloads = [{ kind: 'StatefulSet', name: databaseName.name }];
  const objects = { backup: backup.metadata.name, target, namespace, workloads };
  return creation(resources.restores as Kind, name, { claims, ...(pick >= 40 && { objects }) });
}

/** The writes with which the CLI ends the wait of Restores for their objects. */
export function objectConfirmations(state: StoredState): readonly Request[] {
  const patch = {
    type: 'merge',
    value: { metadata: { annotations: { [objectsWrittenAnnotation]: 'true' } } },
  } as const;
  return state
    .of(resources.restores)
    .list()
    .filter((each) => isRestoreSwitched(each) && hasUnwrittenObjects(each))
    .map(
      ({ metadata }) =>
        (registry, context) =>
          registry.patch(resources.restores, metadata, 'object', patch, context),
    );
}

function creation(kind: Kind, name: string, spec: object): Request {
  return (registry, context) =>
    registry.create(kind, namespace, manifest(kind, namespace, name, { spec }).value, context);
}
