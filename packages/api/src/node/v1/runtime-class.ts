import type { PodSpec } from '../../core/v1/pod-spec.ts';
import { checkOverhead } from '../../core/v1/resource-validation.ts';
import { type Toleration, toleration } from '../../core/v1/taint.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { checkLabels } from '../../meta/v1/object-meta-validation.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { required } from '../../schema/field.ts';
import { list, nested, quantityMap, text, textMap } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { repeatedIndexes } from '../../schema/field-validation.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface Overhead {
  readonly podFixed?: Readonly<Record<string, string>>;
}

const overhead: Message<Overhead> = message({
  name: 'node.v1.Overhead',
  description: 'The resources that a runtime uses in addition to the containers.',
  fields: {
    podFixed: quantityMap(1, 'The amounts added to the resources of each pod.'),
  },
  check: ({ podFixed }, errors) => checkOverhead('podFixed', podFixed, errors),
});

export interface Scheduling {
  readonly nodeSelector?: Readonly<Record<string, string>>;
  readonly tolerations?: readonly Toleration[];
}

const scheduling: Message<Scheduling> = message({
  name: 'node.v1.Scheduling',
  description: 'Schedules pods on the nodes that support the runtime.',
  fields: {
    nodeSelector: textMap(1, 'The labels of the nodes that support the runtime.', { atomic: true }),
    tolerations: list(2, 'Tolerations that are added to the pods.', toleration, atomicList),
  },
  check({ nodeSelector, tolerations = [] }, errors) {
    checkLabels('nodeSelector', nodeSelector, errors);
    const keys = tolerations.map(({ key, operator, value, effect }) => JSON.stringify([key, operator, value, effect]));
    for (const index of repeatedIndexes(keys)) errors.duplicate(`tolerations[${index}]`, tolerations[index]);
  },
});

export interface RuntimeClass extends ApiObject {
  readonly handler: string;
  readonly overhead?: Overhead;
  readonly scheduling?: Scheduling;
}

const runtimeClassMessage: Message<RuntimeClass> = message({
  name: 'node.v1.RuntimeClass',
  description: 'A container runtime configuration that pods can select.',
  fields: {
    ...apiObjectFields,
    handler: required(text(2, 'The name of the runtime on the nodes.', { immutable: true, format: dnsLabel })),
    overhead: nested(3, 'The resource overhead of each pod.', overhead),
    scheduling: nested(4, 'Selects the nodes that support the runtime.', scheduling),
  },
});

export const runtimeClass: Kind<RuntimeClass> = kind({
  group: 'node.k8s.io',
  version: 'v1',
  kind: 'RuntimeClass',
  plural: 'runtimeclasses',
  singular: 'runtimeclass',
  namespaced: false,
  message: runtimeClassMessage,
  verbs: allVerbs,
  createdByUpdate: true,
  subresources: [],
  nameError: checkDnsSubdomain,
  columns: [
    nameColumn,
    textColumn('Handler', 'The name of the runtime on the nodes.', ({ handler }) => handler),
    ageColumn,
  ],
});

/** The fields of a pod that change when it gets the scheduling rules of its RuntimeClass. */
export function runtimeScheduling(
  { nodeSelector, tolerations = [] }: PodSpec,
  scheduling: Scheduling,
): Pick<PodSpec, 'nodeSelector' | 'tolerations'> {
  const added = (scheduling.tolerations ?? []).filter((one) => !tolerations.some((known) => deepEqual(known, one)));
  return {
    ...(scheduling.nodeSelector === undefined ? {} : { nodeSelector: { ...nodeSelector, ...scheduling.nodeSelector } }),
    ...(added.length === 0 ? {} : { tolerations: [...tolerations, ...added] }),
  };
}
