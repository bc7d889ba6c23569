import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { filled, required } from '../../schema/field.ts';
import { list, nested, text } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, dnsSubdomain } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { poolName } from './resource-slice.ts';
import { type DeviceTaint, deviceTaint } from './slice-device.ts';

export interface DeviceTaintSelector {
  readonly driver?: string;
  readonly pool?: string;
  readonly device?: string;
}

const deviceTaintSelector: Message<DeviceTaintSelector> = message({
  name: 'resource.v1.DeviceTaintSelector',
  description: 'Selects the devices that match all specified fields.',
  fields: {
    driver: text(2, 'The driver of the devices.', { keepZero: true, format: dnsSubdomain }),
    pool: text(3, 'The pool of the devices.', { keepZero: true, format: poolName }),
    device: text(4, 'The name of the device in its pool.', { keepZero: true, format: dnsLabel }),
  },
});

export interface DeviceTaintRuleSpec {
  readonly deviceSelector?: DeviceTaintSelector;
  readonly taint: DeviceTaint;
}

const deviceTaintRuleSpec: Message<DeviceTaintRuleSpec> = message({
  name: 'resource.v1.DeviceTaintRuleSpec',
  description: 'A taint and the devices that it applies to.',
  fields: {
    deviceSelector: nested(1, 'Selects the devices. Absent matches none; empty matches all.', deviceTaintSelector),
    taint: required(nested(2, 'The taint to apply.', deviceTaint)),
  },
});

export interface DeviceTaintRuleStatus {
  readonly conditions?: readonly Condition[];
}

const deviceTaintRuleStatus: Message<DeviceTaintRuleStatus> = message({
  name: 'resource.v1.DeviceTaintRuleStatus',
  description: 'The observed state of a DeviceTaintRule.',
  fields: {
    conditions: list(1, 'The current conditions, e.g. EvictionInProgress.', condition, {
      ...mergedBy('type'),
      itemsMax: 8,
    }),
  },
});

export interface DeviceTaintRule extends ApiObject {
  readonly spec: DeviceTaintRuleSpec;
  readonly status: DeviceTaintRuleStatus;
}

const deviceTaintRuleMessage: Message<DeviceTaintRule> = message({
  name: 'resource.v1.DeviceTaintRule',
  description: 'Applies a taint to devices, independently of their driver.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The taint and the devices.', deviceTaintRuleSpec)),
    status: filled(nested(3, 'The observed state of the rule.', deviceTaintRuleStatus)),
  },
});

export const deviceTaintRule: Kind<DeviceTaintRule> = kind({
  group: 'resource.k8s.io',
  version: 'v1',
  kind: 'DeviceTaintRule',
  plural: 'devicetaintrules',
  singular: 'devicetaintrule',
  namespaced: false,
  message: deviceTaintRuleMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  noEffect: 'device taints are not enforced yet',
  prepareForCreate: (object) => {
    object.status = {};
  },
  specChanged: specDiffers,
  columns: [nameColumn, ageColumn],
});
