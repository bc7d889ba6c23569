import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { filled, required } from '../../schema/field.ts';
import { choice, flag, int32, int64, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { operationRules } from './operation-rules.ts';

export interface DrainOptions {
  readonly unmanagedPods?: string;
  readonly keepFinishedPods?: boolean;
  readonly moveVolumes?: boolean;
  readonly podUIDs?: readonly string[];
  readonly attempt?: number;
  readonly forRemoval?: boolean;
}

export interface NodeMaintenanceSpec {
  readonly nodeName: string;
  readonly requester: string;
  readonly reason?: string;
  readonly action: string;
  readonly drain?: DrainOptions;
  readonly slots?: number;
  readonly expiresAt?: string;
}

/** A pod or a claim in the status of a drain. */
export interface DrainItem {
  readonly namespace: string;
  readonly name: string;
  readonly state: string;
  readonly message?: string;
  readonly rejectedAt?: string;
}

/** A snapshot whose data is on one node. Its VolumeSnapshot may be gone, if the content was retained. */
export interface NodeSnapshot {
  readonly namespace: string;
  readonly name: string;
  readonly contentName: string;
}

export interface NodeMaintenanceStatus {
  readonly observedGeneration?: Int64;
  readonly phase?: 'Waiting' | 'Reserved' | 'Cordoned' | 'Draining' | 'Drained' | 'Failed';
  readonly message?: string;
  readonly conditions?: readonly Condition[];
  readonly pods?: readonly DrainItem[];
  readonly claims?: readonly DrainItem[];
  readonly snapshots?: readonly NodeSnapshot[];
}

export interface NodeMaintenance extends ApiObject {
  readonly spec: NodeMaintenanceSpec;
  readonly status?: NodeMaintenanceStatus;
}

const drain: Message<DrainOptions> = message({
  name: 'berth.v1.DrainOptions',
  description: 'What a drain removes from the node. Pods of DaemonSets always stay.',
  fields: {
    unmanagedPods: text(1, 'Pods without a controller block the drain (the default), are evicted, or stay.', {
      values: ['Block', 'Evict', 'Keep'],
    }),
    keepFinishedPods: flag(2, 'Pods that have succeeded or failed stay, with their logs.'),
    moveVolumes: flag(3, 'The local volumes first move to other nodes, one after another.'),
    podUIDs: texts(4, 'If not empty, only these pods are evicted.', atomicList),
    attempt: int32(5, 'Increase it to repeat a drain that has finished or failed.', { min: 0 }),
    forRemoval: flag(6, 'The node will be removed, so every standby copy must first get the last writes.'),
  },
});

const spec: Message<NodeMaintenanceSpec> = message({
  name: 'berth.v1.NodeMaintenanceSpec',
  description: 'The node, and what is done with it.',
  fields: {
    nodeName: required(text(1, 'The name of the node. It cannot be changed.')),
    requester: filled(
      text(2, 'Uncordoning the node ends the maintenance of a User. Servers set the other values.', {
        values: ['User', 'Reboot', 'Drill'],
        default: 'User',
      }),
    ),
    reason: text(3, 'Why the node is in maintenance.', { bytesMax: 1024 }),
    action: filled(
      text(4, 'Reserve occupies a disruption slot, Cordon also cordons the node, and Drain also evicts its pods.', {
        values: ['Reserve', 'Cordon', 'Drain'],
        default: 'Drain',
      }),
    ),
    drain: nested(5, 'The options of the action Drain.', drain),
    slots: int32(
      6,
      'It waits until fewer other nodes than this are in maintenance, and none in another zone. If absent, it starts at once.',
      { min: 1 },
    ),
    expiresAt: time(7, 'The maintenance is deleted at this time.'),
  },
});

const item: Message<DrainItem> = message({
  name: 'berth.v1.DrainItem',
  description: 'A pod that a drain evicts, or a claim whose volume it moves.',
  fields: {
    namespace: required(text(1, 'The namespace of the object.')),
    name: required(text(2, 'The name of the object.')),
    state: required(
      text(3, 'A Blocked eviction may succeed later. A Denied one needs a change of the configuration.', {
        values: ['Pending', 'Blocked', 'Denied', 'Terminating', 'Moving', 'Moved'],
      }),
    ),
    message: text(4, 'Why the pod is not evicted, or where the volume has moved.'),
    rejectedAt: time(5, 'When the Eviction API last rejected the eviction.'),
  },
});

const snapshot: Message<NodeSnapshot> = message({
  name: 'berth.v1.NodeSnapshot',
  description: 'A VolumeSnapshot whose data is on the node.',
  fields: {
    namespace: required(text(1, 'The namespace of the VolumeSnapshot.')),
    name: required(text(2, 'The name of the VolumeSnapshot.')),
    contentName: required(text(3, 'The name of its VolumeSnapshotContent, which may outlive it.')),
  },
});

const status: Message<NodeMaintenanceStatus> = message({
  name: 'berth.v1.NodeMaintenanceStatus',
  description: 'The progress of a maintenance.',
  fields: {
    observedGeneration: int64(1, 'The generation that this status describes.', { min: 0 }),
    phase: choice(2, 'Drained and Failed are final until the spec changes.', {
      values: ['Waiting', 'Reserved', 'Cordoned', 'Draining', 'Drained', 'Failed'],
    }),
    message: text(3, 'What the maintenance waits for, why it has failed, or how many snapshots stay.'),
    conditions: list(4, 'Admitted: it has a disruption slot. Drained: the drain has finished.', condition, atomicList),
    pods: list(5, 'The pods that must still leave the node.', item, atomicList),
    claims: list(6, 'The claims whose volumes the drain moves.', item, atomicList),
    snapshots: list(7, 'The first 100 snapshots that stay on the drained node.', snapshot, atomicList),
  },
});

const maintenanceMessage: Message<NodeMaintenance> = message({
  name: 'berth.v1.NodeMaintenance',
  description: 'Cordons and drains a node. The node is uncordoned when its last maintenance is deleted.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The node, and what is done with it.', spec)),
    status: nested(3, 'The progress.', status),
  },
});

/** Empty until the controller has seen the current spec. */
export function currentMaintenanceStatus({ metadata, status }: NodeMaintenance): NodeMaintenanceStatus {
  return status !== undefined && status.observedGeneration === metadata.generation ? status : {};
}

/** A valid name for a prefix of at most 52 characters. A long node name loses its end. */
export function maintenanceName(prefix: string, nodeName: string): string {
  return `${prefix}-${nodeName.slice(0, 200).replace(/[.-]+$/, '')}`;
}

export const nodeMaintenance: Kind<NodeMaintenance> = kind({
  ...operationRules,
  kind: 'NodeMaintenance',
  plural: 'nodemaintenances',
  singular: 'nodemaintenance',
  namespaced: false,
  message: maintenanceMessage,
  specChanged: specDiffers,
  checkUpdate(object, old, errors) {
    for (const field of ['nodeName', 'requester'] as const)
      if (object.spec[field] !== old.spec[field])
        errors.forbidden(`spec.${field}`, `cannot be changed from ${old.spec[field]}: create another NodeMaintenance`);
  },
  columns: [
    nameColumn,
    textColumn('Node', 'The node in maintenance.', ({ spec }) => spec.nodeName),
    textColumn('Requester', 'Who has requested it.', ({ spec }) => spec.requester),
    textColumn('Phase', 'Its state.', ({ status }) => status?.phase ?? 'Waiting'),
    textColumn('Message', 'What it waits for, or why it has failed.', ({ status }) => status?.message ?? ''),
    ageColumn,
  ],
});
