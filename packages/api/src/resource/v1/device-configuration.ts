import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { json, nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsSubdomain } from '../../schema/text-formats.ts';

export interface OpaqueDeviceConfiguration {
  readonly driver: string;
  readonly parameters: Readonly<Record<string, unknown>>;
}

const opaqueDeviceConfiguration: Message<OpaqueDeviceConfiguration> = message({
  name: 'resource.v1.OpaqueDeviceConfiguration',
  description: 'Driver-specific configuration.',
  fields: {
    driver: required(text(1, 'The name of the driver.', { format: dnsSubdomain })),
    parameters: required(json(2, 'The parameters, usually an object with apiVersion and kind.')),
  },
});

export interface DeviceConfiguration {
  readonly opaque?: OpaqueDeviceConfiguration;
}

export const deviceConfiguration: Message<DeviceConfiguration> = message({
  name: 'resource.v1.DeviceConfiguration',
  description: 'Configuration for devices.',
  fields: {
    opaque: nested(1, 'Configuration for one driver.', opaqueDeviceConfiguration),
  },
});

/** A configuration entry must not be empty. */
export function checkConfiguration({ opaque }: DeviceConfiguration, errors: FieldErrorList): void {
  if (opaque === undefined) errors.required('opaque');
}
