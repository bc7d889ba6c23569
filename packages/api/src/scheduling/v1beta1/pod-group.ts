import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { required } from '../../schema/field.ts';
import { int32, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, dnsSubdomain, qualifiedName } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

interface PodGroupSpec {
  readonly workloadRef?: { readonly workloadName: string; readonly templateName: string };
  readonly schedulingPolicy: { readonly basic?: object; readonly gang?: { readonly minCount: number } };
  readonly schedulingConstraints?: { readonly topology?: readonly { readonly key: string }[] };
  readonly disruptionMode?: { readonly single?: object; readonly all?: object };
  readonly priorityClassName?: string;
  readonly priority?: number;
}

export interface PodGroup extends ApiObject {
  readonly spec: PodGroupSpec;
  readonly status?: { readonly conditions?: readonly Condition[] };
}

type Part<Name extends keyof PodGroupSpec> = Message<NonNullable<PodGroupSpec[Name]>>;

const option = (number: number, name: string, description: string) =>
  nested(number, description, message<object>({ name: `scheduling.v1beta1.${name}`, description, fields: {} }), {
    immutable: true,
  });

const workloadRef: Part<'workloadRef'> = message({
  name: 'scheduling.v1beta1.WorkloadReference',
  description: 'The template from which a controller created a group.',
  fields: {
    workloadName: required(text(1, 'The name of the workload.', { format: dnsSubdomain })),
    templateName: required(text(2, 'The name of the template.', { format: dnsLabel })),
  },
});

const gang: Message<{ readonly minCount: number }> = message({
  name: 'scheduling.v1beta1.GangSchedulingPolicy',
  description: 'The size of a gang.',
  fields: { minCount: required(int32(1, 'The number of pods that must fit before any is scheduled.', { min: 1 })) },
});

const policy: Part<'schedulingPolicy'> = message({
  name: 'scheduling.v1beta1.PodGroupSchedulingPolicy',
  description: 'How the pods are scheduled. Exactly one field must be set.',
  fields: {
    basic: option(1, 'BasicSchedulingPolicy', 'Each pod is scheduled by itself.'),
    gang: nested(2, 'The pods are scheduled together.', gang),
  },
  check(value, errors) {
    if (Object.keys(value).length !== 1) errors.invalid('', value, 'must specify exactly one of: `basic`, `gang`');
  },
});

const topology: Message<{ readonly key: string }> = message({
  name: 'scheduling.v1beta1.TopologyConstraint',
  description: 'All pods go to nodes with the same value of a label.',
  fields: { key: required(text(1, 'The key of the node label.', { format: qualifiedName })) },
});

const constraints: Part<'schedulingConstraints'> = message({
  name: 'scheduling.v1beta1.PodGroupSchedulingConstraints',
  description: 'Constraints on the nodes of a group.',
  fields: { topology: list(1, 'The topology that the pods share.', topology, { ...atomicList, itemsMax: 1 }) },
});

const disruptionMode: Part<'disruptionMode'> = message({
  name: 'scheduling.v1beta1.DisruptionMode',
  description: 'How the pods of a group are preempted.',
  fields: {
    single: option(1, 'SingleDisruptionMode', 'Each pod is preempted by itself.'),
    all: option(2, 'AllDisruptionMode', 'Has no effect in Berth.'),
  },
  warn({ all }, warnings) {
    if (all !== undefined) warnings.add('all', 'has no effect: each pod is preempted by itself');
  },
});

const ownPriority = { noEffect: 'has no effect: set priorityClassName on the pods' };

const spec: Message<PodGroupSpec> = message({
  name: 'scheduling.v1beta1.PodGroupSpec',
  description: 'The scheduling rules of a group.',
  fields: {
    workloadRef: nested(2, 'The origin of the group, for information.', workloadRef, { immutable: true }),
    schedulingPolicy: required(nested(3, 'How the pods are scheduled.', policy)),
    schedulingConstraints: nested(4, 'Where the pods are scheduled.', constraints, { immutable: true }),
    disruptionMode: nested(6, 'How the pods are preempted.', disruptionMode, { default: { single: {} } }),
    priorityClassName: text(7, 'The PriorityClass of the group.', ownPriority),
    priority: int32(8, 'The priority of the group.', ownPriority),
  },
});

const status: Message<NonNullable<PodGroup['status']>> = message({
  name: 'scheduling.v1beta1.PodGroupStatus',
  description: 'The status of a group.',
  fields: {
    conditions: list(
      1,
      "Conditions from other schedulers. Berth's scheduler reports on the pods.",
      condition,
      mergedBy('type'),
    ),
  },
});

export const podGroup: Kind<PodGroup> = kind({
  group: 'scheduling.k8s.io',
  version: 'v1beta1',
  kind: 'PodGroup',
  plural: 'podgroups',
  singular: 'podgroup',
  namespaced: true,
  message: message<PodGroup>({
    name: 'scheduling.v1beta1.PodGroup',
    description: 'The scheduling rules of the pods that name this group in spec.schedulingGroup.',
    fields: {
      ...apiObjectFields,
      spec: required(nested(2, 'The scheduling rules.', spec)),
      status: nested(3, 'The status of the group.', status),
    },
  }),
  verbs: allVerbs,
  subresources: [{ name: 'status', verbs: ['get', 'patch', 'update'] }],
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Policy', 'How the pods are scheduled.', (group) =>
      group.spec?.schedulingPolicy?.gang ? 'Gang' : 'Basic',
    ),
    ageColumn,
  ],
});
