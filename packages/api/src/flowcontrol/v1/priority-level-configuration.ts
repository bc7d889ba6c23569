import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { int32, list, nested, text } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkMandatorySpec, defaultPriorityLevels } from '../default-flows.ts';
import { type FlowCondition, flowCondition } from './flow-condition.ts';

interface Queuing {
  readonly queues?: number;
  readonly handSize?: number;
  readonly queueLengthLimit?: number;
}

const queuing: Message<Queuing> = message({
  name: 'flowcontrol.v1.QueuingConfiguration',
  description: 'The queuing parameters of a priority level.',
  fields: {
    queues: int32(1, 'Number of queues.', { default: 64, min: 1, max: 10_000_000 }),
    handSize: int32(2, 'The number of queues that one flow can use.', { default: 8, min: 1 }),
    queueLengthLimit: int32(3, 'The maximum number of requests in one queue.', { default: 50, min: 1 }),
  },
  check({ handSize = 8, queues = 64 }, errors) {
    if (handSize > queues) errors.invalid('handSize', handSize, `should not be greater than queues (${queues})`);
  },
});

interface LimitResponse {
  readonly type: string;
  readonly queuing?: Queuing;
}

const limitResponse: Message<LimitResponse> = message({
  name: 'flowcontrol.v1.LimitResponse',
  description: 'How requests above the concurrency limit are handled.',
  fields: {
    type: required(text(1, 'Whether the requests are queued or rejected.', { values: ['Queue', 'Reject'] })),
    queuing: nested(2, 'The queuing parameters, if type is Queue.', queuing),
  },
  check({ queuing: waiting, type }, errors) {
    if (type === 'Queue' && waiting === undefined) errors.required('queuing', 'must not be empty if queuing');
    if (type === 'Reject' && waiting !== undefined)
      errors.forbidden('queuing', 'must be nil if limited.type is not Queue');
  },
});

const share = { min: 0, max: 100 };

interface LimitedLevel {
  readonly nominalConcurrencyShares?: number;
  readonly limitResponse?: LimitResponse;
  readonly lendablePercent?: number;
  readonly borrowingLimitPercent?: number;
}

const limitedLevel: Message<LimitedLevel> = message({
  name: 'flowcontrol.v1.LimitedPriorityLevelConfiguration',
  description: 'The settings of a priority level with a concurrency limit.',
  fields: {
    nominalConcurrencyShares: int32(1, "The share of the server's concurrency limit for this level.", {
      keepZero: true,
      default: 30,
      min: 0,
    }),
    limitResponse: nested(2, 'How requests above the concurrency limit are handled.', limitResponse, {
      default: { type: 'Reject' },
    }),
    lendablePercent: int32(3, 'The percentage of its limit that other levels can borrow.', {
      keepZero: true,
      default: 0,
      ...share,
    }),
    borrowingLimitPercent: int32(4, 'The most that it can borrow, as a percentage of its limit.', {
      keepZero: true,
      min: 0,
    }),
  },
});

interface ExemptLevel {
  readonly nominalConcurrencyShares?: number;
  readonly lendablePercent?: number;
}

const exemptLevel: Message<ExemptLevel> = message({
  name: 'flowcontrol.v1.ExemptPriorityLevelConfiguration',
  description: 'The settings of a priority level that is exempt from limits.',
  fields: {
    nominalConcurrencyShares: int32(1, "The share of the server's concurrency limit that is reserved for this level.", {
      keepZero: true,
      default: 0,
      min: 0,
    }),
    lendablePercent: int32(2, 'The percentage of its share that other levels can borrow.', {
      keepZero: true,
      default: 0,
      ...share,
    }),
  },
});

interface PriorityLevelConfigurationSpec {
  readonly type: string;
  readonly limited?: LimitedLevel;
  readonly exempt?: ExemptLevel;
}

const priorityLevelConfigurationSpec: Message<PriorityLevelConfigurationSpec> = message({
  name: 'flowcontrol.v1.PriorityLevelConfigurationSpec',
  description: 'The type and settings of a priority level.',
  fields: {
    type: required(text(1, 'Whether the level is limited or exempt from limits.', { values: ['Exempt', 'Limited'] })),
    limited: nested(2, 'The settings, if type is Limited.', limitedLevel),
    exempt: nested(3, 'The settings, if type is Exempt.', exemptLevel),
  },
  check: checkLevel,
});

function checkLevel({ exempt, limited, type }: PriorityLevelConfigurationSpec, errors: FieldErrorList): void {
  if (type === 'Limited' && limited === undefined) errors.required('limited', 'must not be empty when type is Limited');
  if (type === 'Limited' && exempt !== undefined) errors.forbidden('exempt', 'must be nil if the type is Limited');
  if (type === 'Exempt' && limited !== undefined) errors.forbidden('limited', 'must be nil if the type is not Limited');
}

interface PriorityLevelConfigurationStatus {
  readonly conditions?: readonly FlowCondition[];
}

const levelCondition: Message<FlowCondition> = flowCondition('flowcontrol.v1.PriorityLevelConfigurationCondition');

const priorityLevelConfigurationStatus: Message<PriorityLevelConfigurationStatus> = message({
  name: 'flowcontrol.v1.PriorityLevelConfigurationStatus',
  description: 'The state of the level.',
  fields: { conditions: list(1, 'The current conditions.', levelCondition, mergedBy('type')) },
});

export interface PriorityLevelConfiguration extends ApiObject {
  readonly spec?: PriorityLevelConfigurationSpec;
  readonly status?: PriorityLevelConfigurationStatus;
}

const priorityLevelConfigurationMessage: Message<PriorityLevelConfiguration> = message({
  name: 'flowcontrol.v1.PriorityLevelConfiguration',
  description: 'A priority level, which limits how many of its requests run concurrently.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The type and settings of the level.', priorityLevelConfigurationSpec),
    status: nested(3, 'The state of the level.', priorityLevelConfigurationStatus, { default: {} }),
  },
});

function queuingColumn(name: string, description: string, field: keyof Queuing) {
  return textColumn(name, description, ({ spec }: PriorityLevelConfiguration) =>
    String(spec?.limited?.limitResponse?.queuing?.[field] ?? '<none>'),
  );
}

export const priorityLevelConfiguration: Kind<PriorityLevelConfiguration> = kind({
  group: 'flowcontrol.apiserver.k8s.io',
  version: 'v1',
  kind: 'PriorityLevelConfiguration',
  plural: 'prioritylevelconfigurations',
  singular: 'prioritylevelconfiguration',
  namespaced: false,
  message: priorityLevelConfigurationMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  checkCreate: (object, errors) => {
    if (object.spec === undefined) errors.required('spec');
    else checkMandatorySpec(object, defaultPriorityLevels, errors);
  },
  checkUpdate: (object, old, errors) => {
    if (specDiffers(object, old)) checkMandatorySpec(object, defaultPriorityLevels, errors);
  },
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Type', 'Whether the level is limited or exempt from limits.', ({ spec }) => spec?.type ?? ''),
    textColumn('NominalConcurrencyShares', 'The share of the concurrency limit.', ({ spec }) =>
      String((spec?.limited ?? spec?.exempt)?.nominalConcurrencyShares ?? '<none>'),
    ),
    queuingColumn('Queues', 'Number of queues.', 'queues'),
    queuingColumn('HandSize', 'The number of queues that one flow can use.', 'handSize'),
    queuingColumn('QueueLengthLimit', 'The maximum number of requests in one queue.', 'queueLengthLimit'),
    ageColumn,
  ],
});
