import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { filled, required } from '../../schema/field.ts';
import { json, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type AllocationResult, allocationResult } from './allocation-result.ts';
import { type DeviceClaim, deviceClaim } from './device-claim.ts';

export interface ResourceClaimSpec {
  readonly devices?: DeviceClaim;
}

export const resourceClaimSpec: Message<ResourceClaimSpec> = message({
  name: 'resource.v1.ResourceClaimSpec',
  description: 'The devices that a ResourceClaim requests.',
  fields: { devices: nested(1, 'The requested devices.', deviceClaim, { default: {} }) },
});

export interface ResourceClaimConsumerReference {
  readonly apiGroup?: string;
  readonly resource: string;
  readonly name: string;
  readonly uid: string;
}

const resourceClaimConsumerReference: Message<ResourceClaimConsumerReference> = message({
  name: 'resource.v1.ResourceClaimConsumerReference',
  description: 'A reference to an object that may use the allocated devices.',
  fields: {
    apiGroup: text(1, 'The API group of the object. Empty for pods.'),
    resource: required(text(3, 'The resource of the object, e.g. pods.')),
    name: required(text(4, 'The name of the object.')),
    uid: required(text(5, 'The UID of the object.')),
  },
});

export interface NetworkDeviceData {
  readonly interfaceName?: string;
  readonly ips?: readonly string[];
  readonly hardwareAddress?: string;
}

const networkDeviceData: Message<NetworkDeviceData> = message({
  name: 'resource.v1.NetworkDeviceData',
  description: 'The network configuration of a device within a pod.',
  fields: {
    interfaceName: text(1, 'The name of the network interface.', { bytesMax: 256 }),
    ips: texts(2, 'The IP addresses, in CIDR notation.', { ...atomicList, itemsMax: 16 }),
    hardwareAddress: text(3, 'The hardware (MAC) address.', { bytesMax: 128 }),
  },
});

export interface AllocatedDeviceStatus {
  readonly driver: string;
  readonly pool: string;
  readonly device: string;
  readonly conditions?: readonly Condition[];
  readonly data?: Readonly<Record<string, unknown>>;
  readonly networkData?: NetworkDeviceData;
  readonly shareID?: string;
}

const allocatedDeviceStatus: Message<AllocatedDeviceStatus> = message({
  name: 'resource.v1.AllocatedDeviceStatus',
  description: 'The status of an allocated device, as reported by its driver.',
  fields: {
    driver: required(text(1, 'The name of the driver.')),
    pool: required(text(2, 'The pool of the device.')),
    device: required(text(3, 'The name of the device in its pool.')),
    conditions: list(4, 'The current conditions.', condition, { listType: 'map', mapKeys: ['type'], itemsMax: 8 }),
    data: json(5, 'Driver-specific data.'),
    networkData: nested(6, 'The network configuration within the pod.', networkDeviceData),
    shareID: text(7, 'The ID of this share of the device.'),
  },
});

export interface ResourceClaimStatus {
  readonly allocation?: AllocationResult;
  readonly reservedFor?: readonly ResourceClaimConsumerReference[];
  readonly devices?: readonly AllocatedDeviceStatus[];
}

const resourceClaimStatus: Message<ResourceClaimStatus> = message({
  name: 'resource.v1.ResourceClaimStatus',
  description: 'The observed state of a ResourceClaim.',
  fields: {
    allocation: nested(1, 'The allocation. Absent while the claim is pending.', allocationResult),
    reservedFor: list(2, 'The objects that may use the claim.', resourceClaimConsumerReference, {
      listType: 'map',
      mapKeys: ['uid'],
      patchStrategy: 'merge',
      mergeKey: 'uid',
      itemsMax: 256,
      unique: 'uid',
    }),
    devices: list(4, 'The status of each device, as reported by its driver.', allocatedDeviceStatus, {
      listType: 'map',
      mapKeys: ['driver', 'device', 'pool', 'shareID'],
    }),
  },
});

export interface ResourceClaim extends ApiObject {
  readonly spec: ResourceClaimSpec;
  readonly status: ResourceClaimStatus;
}

const resourceClaimMessage: Message<ResourceClaim> = message({
  name: 'resource.v1.ResourceClaim',
  description: 'A request for devices that pods can use.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The requested devices.', resourceClaimSpec, { immutable: true })),
    status: filled(nested(3, 'The observed state of the claim.', resourceClaimStatus)),
  },
});

export const resourceClaim: Kind<ResourceClaim> = kind({
  group: 'resource.k8s.io',
  version: 'v1',
  kind: 'ResourceClaim',
  plural: 'resourceclaims',
  singular: 'resourceclaim',
  namespaced: true,
  message: resourceClaimMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  noEffect: 'the claim stays pending, because dynamic resource allocation is not supported yet',
  prepareForCreate: (object) => {
    object.status = {};
  },
  columns: [
    nameColumn,
    textColumn('State', 'The allocation state of the claim.', ({ status }) => stateOf(status)),
    ageColumn,
  ],
});

function stateOf({ allocation, reservedFor = [] }: ResourceClaimStatus): string {
  if (allocation === undefined) return 'pending';
  return reservedFor.length === 0 ? 'allocated' : 'allocated,reserved';
}
