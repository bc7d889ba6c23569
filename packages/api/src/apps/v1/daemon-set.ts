import { type PodTemplateSpec, podTemplateSpec } from '../../core/v1/pod-template.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, int64, intOrString, list, nested, text, time } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-facts.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkRolloutAnnotations } from './rollout-annotations.ts';
import { templateColumns } from './template-columns.ts';
import { fillDaemonSetStrategy } from './workload-defaults.ts';
import { checkCollisionCount } from './workload-status.ts';
import { checkDaemonSetSpec, checkDaemonSetStrategy } from './workload-validation.ts';

const noDaemons = {
  currentNumberScheduled: 0,
  numberMisscheduled: 0,
  desiredNumberScheduled: 0,
  numberReady: 0,
};

export interface RollingUpdateDaemonSet {
  readonly maxUnavailable?: number | string;
  readonly maxSurge?: number | string;
}

const rollingUpdateDaemonSet: Message<RollingUpdateDaemonSet> = message({
  name: 'apps.v1.RollingUpdateDaemonSet',
  description: 'How many pods may come and go at a time.',
  fields: {
    maxUnavailable: intOrString(1, 'How many may be missing, as a number or a percentage.', {
      keepZero: true,
      default: 1,
    }),
    maxSurge: intOrString(2, 'How many nodes may have the old and the new pod, as a number or a percentage.', {
      keepZero: true,
      default: 0,
    }),
  },
});

export interface DaemonSetUpdateStrategy {
  readonly type?: string;
  readonly rollingUpdate?: RollingUpdateDaemonSet;
}

const daemonSetUpdateStrategy: Message<DaemonSetUpdateStrategy> = message({
  name: 'apps.v1.DaemonSetUpdateStrategy',
  description: 'How old pods are replaced by new ones.',
  fields: {
    type: text(1, 'RollingUpdate replaces them little by little, OnDelete when somebody deletes them.', {
      default: 'RollingUpdate',
      values: ['OnDelete', 'RollingUpdate'],
    }),
    rollingUpdate: nested(2, 'Settings of RollingUpdate.', rollingUpdateDaemonSet),
  },
  fill: fillDaemonSetStrategy,
  check: checkDaemonSetStrategy,
});

export interface DaemonSetSpec {
  readonly selector: LabelSelector;
  readonly template: PodTemplateSpec;
  readonly updateStrategy?: DaemonSetUpdateStrategy;
  readonly minReadySeconds?: number;
  readonly revisionHistoryLimit?: number;
}

const daemonSetSpec: Message<DaemonSetSpec> = message({
  name: 'apps.v1.DaemonSetSpec',
  description: 'What pod every node is to have.',
  fields: {
    selector: required(nested(1, 'The pods that belong to it.', labelSelector, { immutable: true, staysAbsent: true })),
    template: required(nested(2, 'What new pods are made from.', podTemplateSpec)),
    updateStrategy: nested(3, 'How old pods are replaced.', daemonSetUpdateStrategy, { default: {} }),
    minReadySeconds: int32(4, 'How long a pod must be ready before it counts as available.', { min: 0 }),
    revisionHistoryLimit: int32(6, 'How many old states are kept for going back.', {
      keepZero: true,
      default: 10,
      min: 0,
    }),
  },
  check: checkDaemonSetSpec,
});

export interface DaemonSetCondition {
  readonly type: string;
  readonly status: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

const daemonSetCondition: Message<DaemonSetCondition> = message({
  name: 'apps.v1.DaemonSetCondition',
  description: 'One observation about a DaemonSet.',
  fields: {
    type: filled(text(1, 'What is observed.')),
    status: filled(text(2, 'Whether it is so: True, False or Unknown.')),
    lastTransitionTime: time(3, 'When status last changed.'),
    reason: text(4, 'Why, as one word.'),
    message: text(5, 'Why, in a sentence.'),
  },
});

export interface DaemonSetStatus {
  readonly currentNumberScheduled: number;
  readonly numberMisscheduled: number;
  readonly desiredNumberScheduled: number;
  readonly numberReady: number;
  readonly observedGeneration?: Int64;
  readonly updatedNumberScheduled?: number;
  readonly numberAvailable?: number;
  readonly numberUnavailable?: number;
  readonly collisionCount?: number;
  readonly conditions?: readonly DaemonSetCondition[];
}

const daemonSetStatus: Message<DaemonSetStatus> = message({
  name: 'apps.v1.DaemonSetStatus',
  description: 'On how many nodes its pods run.',
  fields: {
    currentNumberScheduled: required(int32(1, 'Nodes that have a pod and are to have one.', { min: 0 })),
    numberMisscheduled: required(int32(2, 'Nodes that have a pod and are not to have one.', { min: 0 })),
    desiredNumberScheduled: required(int32(3, 'Nodes that are to have a pod.', { min: 0 })),
    numberReady: required(int32(4, 'Nodes with a pod that is ready.', { min: 0 })),
    observedGeneration: int64(5, 'Generation that this status is about.', { min: 0 }),
    updatedNumberScheduled: int32(6, 'Nodes with a pod of the present template.', { min: 0 }),
    numberAvailable: int32(7, 'Nodes with a pod that has been ready for minReadySeconds.', { min: 0 }),
    numberUnavailable: int32(8, 'Nodes that still lack one.', { min: 0 }),
    collisionCount: int32(9, 'How often two templates met in one hash.', { keepZero: true, min: 0 }),
    conditions: list(10, 'Observations.', daemonSetCondition, mergedBy('type')),
  },
});

export interface DaemonSet extends ApiObject {
  readonly spec: DaemonSetSpec;
  readonly status?: DaemonSetStatus;
}

const daemonSetMessage: Message<DaemonSet> = message({
  name: 'apps.v1.DaemonSet',
  description: 'Keeps one pod on every node, or on every node that fits.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'What pod every node is to have.', daemonSetSpec)),
    status: nested(3, 'On how many nodes it runs.', daemonSetStatus, { default: noDaemons }),
  },
});

/** Counts the changes of the template; pods carry the number as the label `pod-template-generation`. */
export const templateGenerationAnnotation = 'deprecated.daemonset.template.generation';

function templateGeneration({ annotations }: ObjectMeta): number {
  const generation = Number(annotations?.[templateGenerationAnnotation]);
  return Number.isSafeInteger(generation) && generation > 0 ? generation : 1;
}

export const daemonSet: Kind<DaemonSet> = kind({
  group: 'apps',
  version: 'v1',
  kind: 'DaemonSet',
  plural: 'daemonsets',
  singular: 'daemonset',
  shortNames: ['ds'],
  categories: ['all'],
  namespaced: true,
  message: daemonSetMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameFault: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = { ...noDaemons };
    const { metadata } = object;
    metadata.annotations = {
      ...metadata.annotations,
      [templateGenerationAnnotation]: String(templateGeneration(metadata)),
    };
  },
  prepareForUpdate: ({ metadata, spec }, old) => {
    const generation = templateGeneration(old.metadata) + Number(!deepEqual(spec.template, old.spec.template));
    metadata.annotations = { ...metadata.annotations, [templateGenerationAnnotation]: String(generation) };
  },
  specChanged: specDiffers,
  checkClientStatus: checkCollisionCount,
  checkCreate: ({ metadata }, faults) => checkRolloutAnnotations(metadata, faults),
  checkUpdate: ({ metadata }, old, faults) => checkRolloutAnnotations(metadata, faults, old.metadata),
  columns: [
    nameColumn,
    numberColumn('Desired', 'Nodes that are to have a pod.', ({ status }) => status?.desiredNumberScheduled ?? 0),
    numberColumn('Current', 'Nodes that have one.', ({ status }) => status?.currentNumberScheduled ?? 0),
    numberColumn('Ready', 'Nodes with a pod that is ready.', ({ status }) => status?.numberReady ?? 0),
    numberColumn(
      'Up-to-date',
      'Nodes with a pod of the present template.',
      ({ status }) => status?.updatedNumberScheduled ?? 0,
    ),
    numberColumn('Available', 'Nodes with a pod that can be relied on.', ({ status }) => status?.numberAvailable ?? 0),
    textColumn('Node Selector', 'Labels of the nodes.', ({ spec }) =>
      orNone(
        Object.entries(spec.template.spec?.nodeSelector ?? {})
          .map(([name, value]) => `${name}=${value}`)
          .join(','),
      ),
    ),
    ageColumn,
    ...templateColumns,
  ],
  selectableFields: {},
});
