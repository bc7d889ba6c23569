import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { flag, int64, list, nested, quantityMap, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, dnsSubdomain, labelValue, qualifiedName } from '../../schema/text-formats.ts';
import { type DeviceSelector, deviceSelector } from './device-selector.ts';

export interface DeviceToleration {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
  readonly tolerationSeconds?: Int64;
}

export const deviceToleration: Message<DeviceToleration> = message({
  name: 'resource.v1.DeviceToleration',
  description: 'Allows devices with a matching taint to be allocated.',
  fields: {
    key: text(1, "The taint's key; empty with Exists means every taint.", { format: qualifiedName }),
    operator: text(2, 'Equal compares the value, Exists does not.', { values: ['Equal', 'Exists'], default: 'Equal' }),
    value: text(3, "The taint's value.", { format: labelValue }),
    effect: text(4, "The taint's effect; empty means every effect.", { values: ['NoExecute', 'NoSchedule'] }),
    tolerationSeconds: int64(5, 'For NoExecute: seconds until eviction. If unset, there is none.', { keepZero: true }),
  },
  check({ key, operator, value }, errors) {
    if (operator === 'Exists' && value !== undefined)
      errors.invalid('value', value, 'must be empty for operator `Exists`');
    if (operator !== 'Exists' && key === undefined) errors.required('key', 'must be set for operator `Equal`');
  },
});

export interface CapacityRequirements {
  readonly requests?: Readonly<Record<string, string>>;
}

const capacityRequirements: Message<CapacityRequirements> = message({
  name: 'resource.v1.CapacityRequirements',
  description: 'The capacity required from a shareable device.',
  fields: { requests: quantityMap(1, "The amounts, by the driver's capacity names.") },
});

/** The fields common to an exact request and a subrequest. */
interface DeviceChoice {
  readonly deviceClassName: string;
  readonly selectors?: readonly DeviceSelector[];
  readonly allocationMode?: string;
  readonly count?: Int64;
  readonly tolerations?: readonly DeviceToleration[];
  readonly capacity?: CapacityRequirements;
}

const allocationMode = { values: ['All', 'ExactCount'], default: 'ExactCount' };
const selectorsMax = { ...atomicList, itemsMax: 32 };

export interface ExactDeviceRequest extends DeviceChoice {
  readonly adminAccess?: boolean;
}

const exactDeviceRequest: Message<ExactDeviceRequest> = message({
  name: 'resource.v1.ExactDeviceRequest',
  description: 'A request for devices of one class.',
  fields: {
    deviceClassName: required(text(1, 'The name of the DeviceClass.', { format: dnsSubdomain })),
    selectors: list(
      2,
      'Selectors that each device must match, in addition to those of the class.',
      deviceSelector,
      selectorsMax,
    ),
    allocationMode: text(3, 'Whether to allocate all matching devices or exactly count devices.', allocationMode),
    count: int64(4, 'The number of devices. Defaults to 1.'),
    adminAccess: flag(5, 'Requests administrative access, including to devices that are in use.', { keepZero: true }),
    tolerations: list(6, 'The device taints to tolerate.', deviceToleration, atomicList),
    capacity: nested(7, 'The capacity required from each device.', capacityRequirements),
  },
  fill: fillCount,
  check: checkCount,
});

export interface DeviceSubRequest extends DeviceChoice {
  readonly name: string;
}

const deviceSubRequest: Message<DeviceSubRequest> = message({
  name: 'resource.v1.DeviceSubRequest',
  description: 'One alternative of a device request.',
  fields: {
    name: required(text(1, 'The name of the subrequest within the request.', { format: dnsLabel })),
    deviceClassName: required(text(2, 'The name of the DeviceClass.', { format: dnsSubdomain })),
    selectors: list(
      3,
      'Selectors that each device must match, in addition to those of the class.',
      deviceSelector,
      selectorsMax,
    ),
    allocationMode: text(4, 'Whether to allocate all matching devices or exactly count devices.', allocationMode),
    count: int64(5, 'The number of devices. Defaults to 1.'),
    tolerations: list(6, 'The device taints to tolerate.', deviceToleration, atomicList),
    capacity: nested(7, 'The capacity required from each device.', capacityRequirements),
  },
  fill: fillCount,
  check: checkCount,
});

export interface DeviceRequest {
  readonly name: string;
  readonly exactly?: ExactDeviceRequest;
  readonly firstAvailable?: readonly DeviceSubRequest[];
}

export const deviceRequest: Message<DeviceRequest> = message({
  name: 'resource.v1.DeviceRequest',
  description: 'Requests devices of one class, or the first available of several alternatives.',
  fields: {
    name: required(
      text(1, 'The name by which constraints, configuration and containers refer to the request.', {
        format: dnsLabel,
      }),
    ),
    exactly: nested(2, 'A request for devices of one class.', exactDeviceRequest),
    firstAvailable: list(3, 'Alternatives, in order of preference.', deviceSubRequest, {
      ...atomicList,
      itemsMax: 8,
      unique: 'name',
    }),
  },
  check(request, errors) {
    const given = [request.exactly, request.firstAvailable].filter((choice) => choice !== undefined);
    if (given.length === 0) errors.required('', 'exactly one of `exactly` or `firstAvailable` is required');
    if (given.length > 1)
      errors.invalid(
        '',
        request.name,
        'exactly one of `exactly` or `firstAvailable` is required, but multiple fields are set',
      );
  },
});

function fillCount(choice: { allocationMode?: string; count?: Int64 }): void {
  if ((choice.allocationMode ?? 'ExactCount') === 'ExactCount') choice.count ??= 1;
}

function checkCount({ allocationMode: mode, count = 0 }: DeviceChoice, errors: FieldErrorList): void {
  if (mode === 'ExactCount' && count <= 0) errors.invalid('count', count, 'must be greater than zero');
  if (mode === 'All' && count !== 0)
    errors.invalid('count', count, "must not be specified when allocationMode is 'All'");
}
