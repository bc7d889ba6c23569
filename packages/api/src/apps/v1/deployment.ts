import { warnOfPodNames } from '../../core/v1/pod-warnings.ts';
import { templateColumns } from '../../core/v1/template-columns.ts';
import { checkCollisionCount, checkReplicaCounts } from '../../core/v1/workload-status.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, scaleSubresource, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { filled } from '../../schema/field.ts';
import { int32, int64, list, nested, text, time } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type DeploymentSpec, deploymentSpec } from './deployment-spec.ts';
import { checkRolloutAnnotations } from './rollout-annotations.ts';

export interface DeploymentCondition extends BasicCondition {
  readonly lastUpdateTime?: string;
}

const deploymentCondition: Message<DeploymentCondition> = message({
  name: 'apps.v1.DeploymentCondition',
  description: 'A condition of a Deployment.',
  fields: {
    type: filled(text(1, 'The type of the condition: Available, Progressing or ReplicaFailure.')),
    status: filled(text(2, 'The status of the condition: True, False or Unknown.')),
    reason: text(4, 'A machine-readable reason in CamelCase.'),
    message: text(5, 'A human-readable explanation.'),
    lastUpdateTime: time(6, 'The time at which the condition was last updated.'),
    lastTransitionTime: time(7, 'The time at which the status last changed.'),
  },
});

export interface DeploymentStatus {
  readonly observedGeneration?: Int64;
  readonly replicas?: number;
  readonly updatedReplicas?: number;
  readonly availableReplicas?: number;
  readonly unavailableReplicas?: number;
  readonly conditions?: readonly DeploymentCondition[];
  readonly readyReplicas?: number;
  readonly collisionCount?: number;
  readonly terminatingReplicas?: number;
}

const deploymentStatus: Message<DeploymentStatus> = message({
  name: 'apps.v1.DeploymentStatus',
  description: 'The observed state of a Deployment.',
  fields: {
    observedGeneration: int64(1, 'The generation that this status describes.', { min: 0 }),
    replicas: int32(2, 'The total number of pods, excluding terminating ones.', { min: 0 }),
    updatedReplicas: int32(3, 'The number of pods with the current template.', { min: 0 }),
    availableReplicas: int32(4, 'The number of pods that have been ready for minReadySeconds.', { min: 0 }),
    unavailableReplicas: int32(5, 'The number of pods still needed for full availability.', { min: 0 }),
    conditions: list(6, 'The current conditions.', deploymentCondition, mergedBy('type')),
    readyReplicas: int32(7, 'The number of ready pods.', { min: 0 }),
    collisionCount: int32(8, 'The number of template hash collisions.', { keepZero: true, min: 0 }),
    terminatingReplicas: int32(9, 'The number of terminating pods.', { keepZero: true, min: 0 }),
  },
});

export interface Deployment extends ApiObject {
  readonly spec: DeploymentSpec;
  readonly status?: DeploymentStatus;
}

const deploymentMessage: Message<Deployment> = message({
  name: 'apps.v1.Deployment',
  description: 'Runs replicated pods and manages their rollouts and rollbacks.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The desired replica count and pod template.', deploymentSpec)),
    status: nested(3, 'The observed state.', deploymentStatus, { default: {} }),
  },
});

export const deployment: Kind<Deployment> = kind({
  group: 'apps',
  version: 'v1',
  kind: 'Deployment',
  plural: 'deployments',
  singular: 'deployment',
  shortNames: ['deploy'],
  categories: ['all'],
  namespaced: true,
  message: deploymentMessage,
  verbs: allVerbs,
  subresources: [statusSubresource, scaleSubresource],
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = {};
  },
  checkCreate(object, errors) {
    checkRolloutAnnotations('Deployment', object, errors);
  },
  checkUpdate(object, old, errors) {
    checkRolloutAnnotations('Deployment', object, errors, old);
  },
  checkStatusUpdate: ({ status }, _old, errors) => checkReplicaCounts(status, ['updatedReplicas'], errors),
  checkClientStatus: checkCollisionCount,
  warnOnCreate: warnOfPodNames,
  statusKeepsLabels: true,
  // Annotation changes also increment the generation, because the controller copies them to the ReplicaSets.
  specChanged: (object, old) =>
    specDiffers(object, old) || !deepEqual(object.metadata.annotations ?? {}, old.metadata.annotations ?? {}),
  columns: [
    nameColumn,
    textColumn('Ready', 'Ready replicas out of the desired replicas.', readyText),
    numberColumn(
      'Up-to-date',
      'The number of pods with the current template.',
      ({ status }) => status?.updatedReplicas ?? 0,
    ),
    numberColumn('Available', 'The number of available pods.', ({ status }) => status?.availableReplicas ?? 0),
    ageColumn,
    ...templateColumns,
  ],
});

function readyText({ spec, status }: Deployment): string {
  return `${status?.readyReplicas ?? 0}/${spec.replicas ?? 0}`;
}
