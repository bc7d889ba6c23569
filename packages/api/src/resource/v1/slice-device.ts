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
import { atomicList } from '../../schema/field-options.ts';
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
  description: 'An attribute of a device. Exactly one field must be set.',
  fields: {
    int: int64(2, 'An integer value.', { keepZero: true }),
    bool: flag(3, 'A boolean value.', { keepZero: true }),
    string: text(4, 'A string value.', { keepZero: true, bytesMax: 64 }),
    version: text(5, 'A semantic version.', { keepZero: true, bytesMax: 64 }),
  },
  check(attribute, errors) {
    const given = Object.values(attribute).filter((value) => value !== undefined);
    if (given.length === 0) errors.required('', 'exactly one value must be specified');
    if (given.length > 1) errors.invalid('', attribute, 'exactly one value must be specified');
  },
});

export interface CapacityRequestPolicyRange {
  readonly min?: string;
  readonly max?: string;
  readonly step?: string;
}

const capacityRequestPolicyRange: Message<CapacityRequestPolicyRange> = message({
  name: 'resource.v1.CapacityRequestPolicyRange',
  description: 'A range of valid amounts.',
  fields: {
    min: quantity(1, 'The minimum amount.'),
    max: quantity(2, 'The maximum amount.'),
    step: quantity(3, 'The step between valid amounts, starting from min.'),
  },
});

export interface CapacityRequestPolicy {
  readonly default?: string;
  readonly validValues?: readonly string[];
  readonly validRange?: CapacityRequestPolicyRange;
}

const capacityRequestPolicy: Message<CapacityRequestPolicy> = message({
  name: 'resource.v1.CapacityRequestPolicy',
  description: 'The amounts of a capacity that can be requested.',
  fields: {
    default: quantity(1, 'The amount for requests that specify none.'),
    validValues: quantities(3, 'The list of valid amounts.', { ...atomicList, itemsMax: 10 }),
    validRange: nested(4, 'The range of valid amounts.', capacityRequestPolicyRange),
  },
});

export interface DeviceCapacity {
  readonly value: string;
  readonly requestPolicy?: CapacityRequestPolicy;
}

const deviceCapacity: Message<DeviceCapacity> = message({
  name: 'resource.v1.DeviceCapacity',
  description: 'One capacity of a device.',
  fields: {
    value: required(quantity(1, 'The total capacity.')),
    requestPolicy: nested(2, 'The amounts that can be requested.', capacityRequestPolicy),
  },
});

export interface Counter {
  readonly value: string;
}

const counter: Message<Counter> = message({
  name: 'resource.v1.Counter',
  description: 'A quantity that devices share.',
  fields: { value: required(quantity(1, 'The value of the counter.')) },
});

export interface CounterSet {
  readonly name: string;
  readonly counters: Readonly<Record<string, Counter>>;
}

export const counterSet: Message<CounterSet> = message({
  name: 'resource.v1.CounterSet',
  description: 'A named set of counters that several devices consume.',
  fields: {
    name: required(text(1, 'The name by which devices refer to the set.', { format: dnsLabel })),
    counters: required(nestedMap(2, 'The counters, by name.', counter)),
  },
});

export interface DeviceCounterConsumption {
  readonly counterSet: string;
  readonly counters: Readonly<Record<string, Counter>>;
}

const deviceCounterConsumption: Message<DeviceCounterConsumption> = message({
  name: 'resource.v1.DeviceCounterConsumption',
  description: 'The shared counters that a device consumes.',
  fields: {
    counterSet: required(text(1, 'The name of the counter set.', { format: dnsLabel })),
    counters: required(nestedMap(2, 'The amount consumed from each counter.', counter)),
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
  description: 'Prevents a device from being used by claims that do not tolerate the taint.',
  fields: {
    key: required(text(1, 'The key of the taint.', { format: qualifiedName })),
    value: text(2, 'The value of the taint.', { format: labelValue }),
    effect: required(
      text(3, 'NoSchedule blocks new pods, NoExecute also evicts running pods, and None is informational.', {
        values: ['NoExecute', 'NoSchedule', 'None'],
      }),
    ),
    timeAdded: time(4, 'The time at which the taint was added.'),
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
  description: 'A device that can be allocated to claims.',
  fields: {
    name: required(text(1, 'The name of the device in its pool.', { format: dnsLabel })),
    attributes: nestedMap(2, 'The attributes of the device.', deviceAttribute),
    capacity: nestedMap(3, 'The capacities of the device.', deviceCapacity),
    consumesCounters: list(4, 'The shared counters that the device consumes.', deviceCounterConsumption, atomicList),
    nodeName: text(5, 'The node that has the device.', { keepZero: true }),
    nodeSelector: nested(6, 'Selects the nodes that can access the device.', nodeSelector),
    allNodes: flag(7, 'Whether all nodes can access the device.', { keepZero: true }),
    taints: list(8, 'The taints that claims must tolerate.', deviceTaint, { ...atomicList, itemsMax: 16 }),
    bindsToNode: flag(9, 'Whether an allocation is restricted to the node chosen for it.', { keepZero: true }),
    bindingConditions: texts(10, 'Device conditions that must be true before a pod is bound.', {
      ...atomicList,
      itemsMax: 4,
    }),
    bindingFailureConditions: texts(11, 'Device conditions that indicate a binding failure.', {
      ...atomicList,
      itemsMax: 4,
    }),
    allowMultipleAllocations: flag(12, 'Whether several claims can share the device.', { keepZero: true }),
  },
});
