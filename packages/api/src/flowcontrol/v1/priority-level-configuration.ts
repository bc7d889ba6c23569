import type { FaultList } from '../../errors/fault-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { int32, list, nested, text } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-facts.ts';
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
  description: 'How requests wait.',
  fields: {
    queues: int32(1, 'Number of queues.', { default: 64, min: 1, max: 10_000_000 }),
    handSize: int32(2, 'How many queues one flow may be put into.', { default: 8, min: 1 }),
    queueLengthLimit: int32(3, 'How many requests wait in one queue at most.', { default: 50, min: 1 }),
  },
  check({ handSize = 8, queues = 64 }, faults) {
    if (handSize > queues) faults.invalid('handSize', handSize, `should not be greater than queues (${queues})`);
  },
});

interface LimitResponse {
  readonly type: string;
  readonly queuing?: Queuing;
}

const limitResponse: Message<LimitResponse> = message({
  name: 'flowcontrol.v1.LimitResponse',
  description: 'What happens with requests above the limit.',
  fields: {
    type: required(text(1, 'Whether they wait or are refused.', { values: ['Queue', 'Reject'] })),
    queuing: nested(2, 'How they wait.', queuing),
  },
  check({ queuing: waiting, type }, faults) {
    if (type === 'Queue' && waiting === undefined) faults.required('queuing', 'must not be empty if queuing');
    if (type === 'Reject' && waiting !== undefined)
      faults.forbidden('queuing', 'must be nil if limited.type is not Queue');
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
  description: 'A level with a limit.',
  fields: {
    nominalConcurrencyShares: int32(1, 'Its share of the requests that are answered at a time.', {
      keepZero: true,
      default: 30,
      min: 0,
    }),
    limitResponse: nested(2, 'What happens with requests above the limit.', limitResponse, {
      default: { type: 'Reject' },
    }),
    lendablePercent: int32(3, 'How much of it others may borrow.', { keepZero: true, default: 0, ...share }),
    borrowingLimitPercent: int32(4, 'How much it may borrow from others.', { keepZero: true, min: 0 }),
  },
});

interface ExemptLevel {
  readonly nominalConcurrencyShares?: number;
  readonly lendablePercent?: number;
}

const exemptLevel: Message<ExemptLevel> = message({
  name: 'flowcontrol.v1.ExemptPriorityLevelConfiguration',
  description: 'A level without a limit.',
  fields: {
    nominalConcurrencyShares: int32(1, 'What it keeps from the other levels.', { keepZero: true, default: 0, min: 0 }),
    lendablePercent: int32(2, 'How much of that others may borrow.', { keepZero: true, default: 0, ...share }),
  },
});

interface PriorityLevelConfigurationSpec {
  readonly type: string;
  readonly limited?: LimitedLevel;
  readonly exempt?: ExemptLevel;
}

const priorityLevelConfigurationSpec: Message<PriorityLevelConfigurationSpec> = message({
  name: 'flowcontrol.v1.PriorityLevelConfigurationSpec',
  description: 'The limit of the level.',
  fields: {
    type: required(text(1, 'Whether it has a limit.', { values: ['Exempt', 'Limited'] })),
    limited: nested(2, 'The limit.', limitedLevel),
    exempt: nested(3, 'What a level without a limit keeps.', exemptLevel),
  },
  check: checkLevel,
});

function checkLevel({ exempt, limited, type }: PriorityLevelConfigurationSpec, faults: FaultList): void {
  if (type === 'Limited' && limited === undefined) faults.required('limited', 'must not be empty when type is Limited');
  if (type === 'Limited' && exempt !== undefined) faults.forbidden('exempt', 'must be nil if the type is Limited');
  if (type === 'Exempt' && limited !== undefined) faults.forbidden('limited', 'must be nil if the type is not Limited');
}

interface PriorityLevelConfigurationStatus {
  readonly conditions?: readonly FlowCondition[];
}

const levelCondition: Message<FlowCondition> = flowCondition('flowcontrol.v1.PriorityLevelConfigurationCondition');

const priorityLevelConfigurationStatus: Message<PriorityLevelConfigurationStatus> = message({
  name: 'flowcontrol.v1.PriorityLevelConfigurationStatus',
  description: 'The state of the level.',
  fields: { conditions: list(1, 'Observations.', levelCondition, mergedBy('type')) },
});

export interface PriorityLevelConfiguration extends ApiObject {
  readonly spec?: PriorityLevelConfigurationSpec;
  readonly status?: PriorityLevelConfigurationStatus;
}

const priorityLevelConfigurationMessage: Message<PriorityLevelConfiguration> = message({
  name: 'flowcontrol.v1.PriorityLevelConfiguration',
  description: 'How many requests of a level are answered at a time.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The limit.', priorityLevelConfigurationSpec),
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
  shortNames: [],
  categories: [],
  namespaced: false,
  message: priorityLevelConfigurationMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameFault: checkDnsSubdomain,
  checkCreate: (object, faults) => {
    if (object.spec === undefined) faults.required('spec');
    else checkMandatorySpec(object, defaultPriorityLevels, faults);
  },
  checkUpdate: (object, old, faults) => {
    if (specDiffers(object, old)) checkMandatorySpec(object, defaultPriorityLevels, faults);
  },
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Type', 'Whether it has a limit.', ({ spec }) => spec?.type ?? ''),
    textColumn('NominalConcurrencyShares', 'Its share of the requests.', ({ spec }) =>
      String((spec?.limited ?? spec?.exempt)?.nominalConcurrencyShares ?? '<none>'),
    ),
    queuingColumn('Queues', 'Number of queues.', 'queues'),
    queuingColumn('HandSize', 'How many queues one flow may fill.', 'handSize'),
    queuingColumn('QueueLengthLimit', 'How many requests wait in one queue at most.', 'queueLengthLimit'),
    ageColumn,
  ],
  selectableFields: {},
});
