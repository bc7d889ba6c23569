import { type NodeSelector, nodeSelector } from '../../core/v1/node-affinity.ts';
import { required } from '../../schema/field.ts';
import { embedded, flag, list, nested, quantityMap, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkConfiguration, type DeviceConfiguration, deviceConfiguration } from './device-configuration.ts';
import { type DeviceToleration, deviceToleration } from './device-request.ts';

export interface DeviceRequestAllocationResult {
  readonly request: string;
  readonly driver: string;
  readonly pool: string;
  readonly device: string;
  readonly adminAccess?: boolean;
  readonly tolerations?: readonly DeviceToleration[];
  readonly bindingConditions?: readonly string[];
  readonly bindingFailureConditions?: readonly string[];
  readonly shareID?: string;
  readonly consumedCapacity?: Readonly<Record<string, string>>;
}

const deviceRequestAllocationResult: Message<DeviceRequestAllocationResult> = message({
  name: 'resource.v1.DeviceRequestAllocationResult',
  description: 'A device that was allocated for a request.',
  fields: {
    request: required(text(1, 'The name of the request, or REQUEST/SUBREQUEST.')),
    driver: required(text(2, 'The driver of the device.')),
    pool: required(text(3, 'The pool of the device.')),
    device: required(text(4, 'The name of the device in its pool.')),
    adminAccess: flag(5, 'Whether the device was allocated for administrative access.', { keepZero: true }),
    tolerations: list(6, 'The tolerations of the request.', deviceToleration, atomicList),
    bindingConditions: texts(7, 'Device conditions that must be true before a pod is bound.', {
      ...atomicList,
      itemsMax: 4,
    }),
    bindingFailureConditions: texts(8, 'Device conditions that indicate a binding failure.', {
      ...atomicList,
      itemsMax: 4,
    }),
    shareID: text(9, 'The ID of this share of the device.'),
    consumedCapacity: quantityMap(10, 'The capacity allocated from the device.'),
  },
});

export interface DeviceAllocationConfiguration extends DeviceConfiguration {
  readonly source: string;
  readonly requests?: readonly string[];
}

const deviceAllocationConfiguration: Message<DeviceAllocationConfiguration> = message({
  name: 'resource.v1.DeviceAllocationConfiguration',
  description: 'Configuration that applies to the allocated devices.',
  fields: {
    source: required(text(1, 'Whether it comes from the claim or the class.', { values: ['FromClaim', 'FromClass'] })),
    requests: texts(2, 'The requests that this applies to. Empty means all.', { ...atomicList, itemsMax: 32 }),
    ...embedded(3, deviceConfiguration),
  },
  check: checkConfiguration,
});

export interface DeviceAllocationResult {
  readonly results?: readonly DeviceRequestAllocationResult[];
  readonly config?: readonly DeviceAllocationConfiguration[];
}

const deviceAllocationResult: Message<DeviceAllocationResult> = message({
  name: 'resource.v1.DeviceAllocationResult',
  description: 'The devices allocated to a claim and their configuration.',
  fields: {
    results: list(1, 'The allocated devices.', deviceRequestAllocationResult, { ...atomicList, itemsMax: 32 }),
    config: list(2, 'The configuration of the devices.', deviceAllocationConfiguration, {
      ...atomicList,
      itemsMax: 64,
    }),
  },
});

export interface AllocationResult {
  readonly devices?: DeviceAllocationResult;
  readonly nodeSelector?: NodeSelector;
  readonly allocationTimestamp?: string;
}

export const allocationResult: Message<AllocationResult> = message({
  name: 'resource.v1.AllocationResult',
  description: 'The result of allocating a claim.',
  fields: {
    devices: nested(1, 'The allocated devices.', deviceAllocationResult, { default: {} }),
    nodeSelector: nested(3, 'The nodes that can use the devices. Absent means all.', nodeSelector),
    allocationTimestamp: time(5, 'The time of the allocation.'),
  },
});
