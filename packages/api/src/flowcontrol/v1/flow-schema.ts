import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { int32, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkMandatorySpec, defaultFlowSchemas } from '../default-flows.ts';
import { type FlowCondition, flowCondition } from './flow-condition.ts';
import { type FlowRule, flowRule } from './flow-rule.ts';

interface PriorityLevelReference {
  readonly name: string;
}

const priorityLevelReference: Message<PriorityLevelReference> = message({
  name: 'flowcontrol.v1.PriorityLevelConfigurationReference',
  description: 'A reference to a priority level.',
  fields: { name: required(text(1, 'The name of the PriorityLevelConfiguration.')) },
});

interface FlowDistinguisher {
  readonly type: string;
}

const flowDistinguisher: Message<FlowDistinguisher> = message({
  name: 'flowcontrol.v1.FlowDistinguisherMethod',
  description: 'How requests are grouped into flows.',
  fields: { type: required(text(1, 'By user or by namespace.', { values: ['ByNamespace', 'ByUser'] })) },
});

export interface FlowSchemaSpec {
  readonly priorityLevelConfiguration: PriorityLevelReference;
  readonly matchingPrecedence?: number;
  readonly distinguisherMethod?: FlowDistinguisher;
  readonly rules?: readonly FlowRule[];
}

const flowSchemaSpec: Message<FlowSchemaSpec> = message({
  name: 'flowcontrol.v1.FlowSchemaSpec',
  description: 'The requests to match and their priority level.',
  fields: {
    priorityLevelConfiguration: required(
      nested(1, 'The priority level of the matching requests.', priorityLevelReference),
    ),
    matchingPrecedence: int32(2, 'If several schemas match a request, the lowest number wins.', {
      default: 1000,
      min: 1,
      max: 10_000,
    }),
    distinguisherMethod: nested(3, 'How requests are grouped into flows.', flowDistinguisher),
    rules: list(4, 'The rules that match requests.', flowRule, atomicList),
  },
});

interface FlowSchemaStatus {
  readonly conditions?: readonly FlowCondition[];
}

const flowSchemaStatus: Message<FlowSchemaStatus> = message({
  name: 'flowcontrol.v1.FlowSchemaStatus',
  description: 'The state of the schema.',
  fields: {
    conditions: list(
      1,
      'The current conditions.',
      flowCondition('flowcontrol.v1.FlowSchemaCondition'),
      mergedBy('type'),
    ),
  },
});

export interface FlowSchema extends ApiObject {
  readonly spec?: FlowSchemaSpec;
  readonly status?: FlowSchemaStatus;
}

const flowSchemaMessage: Message<FlowSchema> = message({
  name: 'flowcontrol.v1.FlowSchema',
  description: 'Classifies requests into flows and assigns them a priority level.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The requests to match and their priority level.', flowSchemaSpec),
    status: nested(3, 'The state of the schema.', flowSchemaStatus, { default: {} }),
  },
});

export const flowSchema: Kind<FlowSchema> = kind({
  group: 'flowcontrol.apiserver.k8s.io',
  version: 'v1',
  kind: 'FlowSchema',
  plural: 'flowschemas',
  singular: 'flowschema',
  namespaced: false,
  message: flowSchemaMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  checkCreate: (object, errors) => {
    if (object.spec === undefined) errors.required('spec');
    else checkMandatorySpec(object, defaultFlowSchemas, errors);
  },
  checkUpdate: (object, old, errors) => {
    if (specDiffers(object, old)) checkMandatorySpec(object, defaultFlowSchemas, errors);
  },
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn(
      'PriorityLevel',
      'The priority level of the matching requests.',
      ({ spec }) => spec?.priorityLevelConfiguration.name ?? '',
    ),
    numberColumn('MatchingPrecedence', 'The lowest number wins.', ({ spec }) => spec?.matchingPrecedence ?? 0),
    textColumn(
      'DistinguisherMethod',
      'How requests are grouped into flows.',
      ({ spec }) => spec?.distinguisherMethod?.type ?? '<none>',
    ),
    ageColumn,
    textColumn(
      'MissingPL',
      'Whether the priority level does not exist.',
      ({ status }) => status?.conditions?.find(({ type }) => type === 'Dangling')?.status ?? '?',
    ),
  ],
});
