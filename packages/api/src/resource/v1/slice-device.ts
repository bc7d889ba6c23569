import { type NodeSelector, nodeSelector } from '../../core/v1/node-affinity.ts';
import { required } from '../../schema/field.ts';
import {
  flag,
  int64,
  list,
  nested,
  nestedMap,
  quantities,
  quantity,
  text,
  texts,
  time,
} from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, labelValue, qualifiedName } from '../../schema/text-formats.ts';

export interface DeviceAttribute {
  readonly int?: Int64;
  readonly bool?: boolean;
  readonly string?: string;
  readonly version?: string;
}

const deviceAttribute: Message<DeviceAttribute> = message({
  name: 'resource.v1.DeviceAttribute',
  description: 'One fact about a device, of one type.',
  fields: {
    int: int64(2, 'A number.', { keepZero: true }),
    bool: flag(3, 'Yes or no.', { keepZero: true }),
    string: text(4, 'A text.', { keepZero: true, bytesMax: 64 }),
    version: text(5, 'A semantic version.', { keepZero: true, bytesMax: 64 }),
  },
  check(attribute, faults) {
    const given = Object.values(attribute).filter((value) => value !== undefined);
    if (given.length === 0) faults.required('', 'exactly one value must be specified');
    if (given.length > 1) faults.invalid('', attribute, 'exactly one value must be specified');
  },
});

export interface CapacityRequestPolicyRange {
  readonly min?: string;
  readonly max?: string;
  readonly step?: string;
}

const capacityRequestPolicyRange: Message<CapacityRequestPolicyRange> = message({
  name: 'resource.v1.CapacityRequestPolicyRange',
  description: 'Amounts between two others.',
  fields: {
    min: quantity(1, 'The least.'),
    max: quantity(2, 'The most.'),
    step: quantity(3, 'They are multiples of it, counted from the least.'),
  },
});

export interface CapacityRequestPolicy {
  readonly default?: string;
  readonly validValues?: readonly string[];
  readonly validRange?: CapacityRequestPolicyRange;
}

const capacityRequestPolicy: Message<CapacityRequestPolicy> = message({
  name: 'resource.v1.CapacityRequestPolicy',
  description: 'Which amounts may be asked for.',
  fields: {
    default: quantity(1, 'For who asks for none.'),
    validValues: quantities(3, 'These alone.', { ...atomicList, itemsMax: 10 }),
    validRange: nested(4, 'All within a range.', capacityRequestPolicyRange),
  },
});

export interface DeviceCapacity {
  readonly value: string;
  readonly requestPolicy?: CapacityRequestPolicy;
}

const deviceCapacity: Message<DeviceCapacity> = message({
  name: 'resource.v1.DeviceCapacity',
  description: 'How much of something a device has.',
  fields: {
    value: required(quantity(1, 'The amount.')),
    requestPolicy: nested(2, 'Which parts of it may be asked for.', capacityRequestPolicy),
  },
});

export interface Counter {
  readonly value: string;
}

const counter: Message<Counter> = message({
  name: 'resource.v1.Counter',
  description: 'An amount that devices share.',
  fields: { value: required(quantity(1, 'The amount.')) },
});

export interface CounterSet {
  readonly name: string;
  readonly counters: Readonly<Record<string, Counter>>;
}

export const counterSet: Message<CounterSet> = message({
  name: 'resource.v1.CounterSet',
  description: 'Amounts out of which several devices are made.',
  fields: {
    name: required(text(1, 'By which devices name it.', { format: dnsLabel })),
    counters: required(nestedMap(2, 'The amounts by name.', counter)),
  },
});

export interface DeviceCounterConsumption {
  readonly counterSet: string;
  readonly counters: Readonly<Record<string, Counter>>;
}

const deviceCounterConsumption: Message<DeviceCounterConsumption> = message({
  name: 'resource.v1.DeviceCounterConsumption',
  description: 'What a device takes of shared amounts.',
  fields: {
    counterSet: required(text(1, 'The set.', { format: dnsLabel })),
    counters: required(nestedMap(2, 'How much of each.', counter)),
  },
});

export interface DeviceTaint {
  readonly key: string;
  readonly value?: string;
  readonly effect: string;
  readonly timeAdded?: string;
}

export const deviceTaint: Message<DeviceTaint> = message({
  name: 'resource.v1.DeviceTaint',
  description: 'Keeps claims away that do not tolerate it.',
  fields: {
    key: required(text(1, 'Its key.', { format: qualifiedName })),
    value: text(2, 'Its value.', { format: labelValue }),
    effect: required(
      text(3, 'NoSchedule keeps new pods away, NoExecute also ends those that run, None only tells.', {
        values: ['NoExecute', 'NoSchedule', 'None'],
      }),
    ),
    timeAdded: time(4, 'When it was added.'),
  },
});

export interface SliceDevice {
  readonly name: string;
  readonly attributes?: Readonly<Record<string, DeviceAttribute>>;
  readonly capacity?: Readonly<Record<string, DeviceCapacity>>;
  readonly consumesCounters?: readonly DeviceCounterConsumption[];
  readonly nodeName?: string;
  readonly nodeSelector?: NodeSelector;
  readonly allNodes?: boolean;
  readonly taints?: readonly DeviceTaint[];
  readonly bindsToNode?: boolean;
  readonly bindingConditions?: readonly string[];
  readonly bindingFailureConditions?: readonly string[];
  readonly allowMultipleAllocations?: boolean;
}

export const sliceDevice: Message<SliceDevice> = message({
  name: 'resource.v1.Device',
  description: 'A device that claims can get.',
  fields: {
    name: required(text(1, 'Its name in the pool.', { format: dnsLabel })),
    attributes: nestedMap(2, 'What it is like.', deviceAttribute),
    capacity: nestedMap(3, 'How much it has.', deviceCapacity),
    consumesCounters: list(4, 'What it takes of shared amounts.', deviceCounterConsumption, atomicList),
    nodeName: text(5, 'The node where it is.', { keepZero: true }),
    nodeSelector: nested(6, 'Nodes that reach it.', nodeSelector),
    allNodes: flag(7, 'All nodes reach it.', { keepZero: true }),
    taints: list(8, 'What claims have to tolerate.', deviceTaint, { ...atomicList, itemsMax: 16 }),
    bindsToNode: flag(9, 'Who gets it stays on the node that was chosen.', { keepZero: true }),
    bindingConditions: texts(10, 'What must be true of it before pods are bound.', { ...atomicList, itemsMax: 4 }),
    bindingFailureConditions: texts(11, 'What tells that it failed.', { ...atomicList, itemsMax: 4 }),
    allowMultipleAllocations: flag(12, 'Several claims may share it.', { keepZero: true }),
  },
});
