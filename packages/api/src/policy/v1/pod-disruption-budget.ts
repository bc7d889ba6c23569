import { checkCountOrPercentUpTo100 } from '../../apps/v1/workload-validation.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, checkConditions, condition } from '../../meta/v1/condition.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { filled } from '../../schema/field.ts';
import { int32, int64, intOrString, list, nested, text, timeMap } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkPathSegment } from '../../text/name-format.ts';

const noBudget = {
  disruptionsAllowed: 0,
  currentHealthy: 0,
  desiredHealthy: 0,
  expectedPods: 0,
};

export interface PodDisruptionBudgetSpec {
  readonly minAvailable?: number | string;
  readonly selector?: LabelSelector;
  readonly maxUnavailable?: number | string;
  readonly unhealthyPodEvictionPolicy?: string;
}

const podDisruptionBudgetSpec: Message<PodDisruptionBudgetSpec> = message({
  name: 'policy.v1.PodDisruptionBudgetSpec',
  description: 'The pods that a budget protects and how many can be unavailable.',
  fields: {
    minAvailable: intOrString(1, 'The number or percentage of pods that must stay available.', { keepZero: true }),
    selector: nested(2, 'Selects the pods. Empty selects all pods in the namespace.', labelSelector, {
      patchStrategy: 'replace',
    }),
    maxUnavailable: intOrString(3, 'The maximum number or percentage of unavailable pods.', {
      keepZero: true,
    }),
    unhealthyPodEvictionPolicy: text(
      4,
      'Whether pods that are not ready can always be evicted, or only while the budget is met.',
      { keepZero: true, values: ['AlwaysAllow', 'IfHealthyBudget'] },
    ),
  },
  check: checkBudget,
});

export interface PodDisruptionBudgetStatus {
  readonly observedGeneration?: Int64;
  readonly disruptedPods?: Readonly<Record<string, string>>;
  readonly disruptionsAllowed: number;
  readonly currentHealthy: number;
  readonly desiredHealthy: number;
  readonly expectedPods: number;
  readonly conditions?: readonly Condition[];
}

const podDisruptionBudgetStatus: Message<PodDisruptionBudgetStatus> = message({
  name: 'policy.v1.PodDisruptionBudgetStatus',
  description: 'The observed state of a PodDisruptionBudget.',
  fields: {
    observedGeneration: int64(1, 'The generation that this status describes.'),
    disruptedPods: timeMap(2, 'Evicted pods that still exist, with the time of their eviction.'),
    disruptionsAllowed: filled(int32(3, 'The number of evictions currently allowed.', { min: 0 })),
    currentHealthy: filled(int32(4, 'The number of healthy pods.', { min: 0 })),
    desiredHealthy: filled(int32(5, 'The minimum number of healthy pods.', { min: 0 })),
    expectedPods: filled(int32(6, 'The number of pods that the budget covers.', { min: 0 })),
    conditions: list(7, 'The current conditions.', condition, mergedBy('type')),
  },
});

export interface PodDisruptionBudget extends ApiObject {
  readonly spec?: PodDisruptionBudgetSpec;
  readonly status?: PodDisruptionBudgetStatus;
}

const podDisruptionBudgetMessage: Message<PodDisruptionBudget> = message({
  name: 'policy.v1.PodDisruptionBudget',
  description: 'Limits how many pods of an application can be unavailable because of evictions.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The selected pods and the budget.', podDisruptionBudgetSpec, { default: {} }),
    status: nested(3, 'The observed state of the budget.', podDisruptionBudgetStatus, { default: noBudget }),
  },
});

function checkBudget({ maxUnavailable, minAvailable }: PodDisruptionBudgetSpec, errors: FieldErrorList): void {
  if (maxUnavailable !== undefined && minAvailable !== undefined)
    errors.invalid('', { minAvailable, maxUnavailable }, 'minAvailable and maxUnavailable cannot be both set');
  checkCountOrPercentUpTo100('minAvailable', minAvailable, errors);
  checkCountOrPercentUpTo100('maxUnavailable', maxUnavailable, errors);
}

export const podDisruptionBudget: Kind<PodDisruptionBudget> = kind({
  group: 'policy',
  version: 'v1',
  kind: 'PodDisruptionBudget',
  plural: 'poddisruptionbudgets',
  singular: 'poddisruptionbudget',
  shortNames: ['pdb'],
  namespaced: true,
  message: podDisruptionBudgetMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkPathSegment,

  checkClientStatus: ({ status }, _old, errors) => checkConditions(status?.conditions, errors),
  prepareForCreate: (object) => {
    object.status = { ...noBudget };
  },
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Min Available', 'The minimum of available pods.', ({ spec }) => String(spec?.minAvailable ?? 'N/A')),
    textColumn('Max Unavailable', 'The maximum of unavailable pods.', ({ spec }) =>
      String(spec?.maxUnavailable ?? 'N/A'),
    ),
    numberColumn(
      'Allowed Disruptions',
      'The evictions currently allowed.',
      ({ status }) => status?.disruptionsAllowed ?? 0,
    ),
    ageColumn,
  ],
});
