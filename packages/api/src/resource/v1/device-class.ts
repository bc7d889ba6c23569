import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn } from '../../kind/table-column.ts';
import { filled } from '../../schema/field.ts';
import { embedded, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { qualifiedName } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkConfiguration, type DeviceConfiguration, deviceConfiguration } from './device-configuration.ts';
import { type DeviceSelector, deviceSelector } from './device-selector.ts';

export interface DeviceClassConfiguration extends DeviceConfiguration {}

const deviceClassConfiguration: Message<DeviceClassConfiguration> = message({
  name: 'resource.v1.DeviceClassConfiguration',
  description: 'Configuration for all devices of a class.',
  fields: { ...embedded(1, deviceConfiguration) },
  check: checkConfiguration,
});

export interface DeviceClassSpec {
  readonly selectors?: readonly DeviceSelector[];
  readonly config?: readonly DeviceClassConfiguration[];
  readonly extendedResourceName?: string;
}

const deviceClassSpec: Message<DeviceClassSpec> = message({
  name: 'resource.v1.DeviceClassSpec',
  description: 'The selectors and configuration of a DeviceClass.',
  fields: {
    selectors: list(1, 'Selectors that each device must match.', deviceSelector, { ...atomicList, itemsMax: 32 }),
    config: list(2, 'Configuration for the device drivers.', deviceClassConfiguration, { ...atomicList, itemsMax: 32 }),
    extendedResourceName: text(4, 'Pods that request this extended resource get a device of this class.', {
      format: qualifiedName,
    }),
  },
});

export interface DeviceClass extends ApiObject {
  readonly spec: DeviceClassSpec;
}

const deviceClassMessage: Message<DeviceClass> = message({
  name: 'resource.v1.DeviceClass',
  description: 'A category of devices that claims can request by name.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The selectors and configuration of the class.', deviceClassSpec)),
  },
});

export const deviceClass: Kind<DeviceClass> = kind({
  group: 'resource.k8s.io',
  version: 'v1',
  kind: 'DeviceClass',
  plural: 'deviceclasses',
  singular: 'deviceclass',
  namespaced: false,
  message: deviceClassMessage,
  verbs: allVerbs,
  subresources: [],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  noEffect: 'dynamic resource allocation is not supported yet',
  specChanged: specDiffers,
  columns: [nameColumn, ageColumn],
});
