import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { embedded, list, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkConfiguration, type DeviceConfiguration, deviceConfiguration } from './device-configuration.ts';
import { type DeviceRequest, deviceRequest } from './device-request.ts';

const requestNames = { ...atomicList, itemsMax: 32 };

export interface DeviceConstraint {
  readonly requests?: readonly string[];
  readonly matchAttribute?: string;
  readonly distinctAttribute?: string;
}

const deviceConstraint: Message<DeviceConstraint> = message({
  name: 'resource.v1.DeviceConstraint',
  description: 'Requires an attribute to be equal, or distinct, across the allocated devices.',
  fields: {
    requests: texts(1, 'The requests that this applies to. Empty means all.', requestNames),
    matchAttribute: text(2, 'An attribute that must be the same, e.g. gpu.example.com/numa.'),
    distinctAttribute: text(3, 'An attribute that must differ.'),
  },
  check({ distinctAttribute, matchAttribute }, errors) {
    if (matchAttribute === undefined && distinctAttribute === undefined)
      errors.required('', 'one of `matchAttribute` or `distinctAttribute` is required');
    if (matchAttribute !== undefined) checkAttribute('matchAttribute', matchAttribute, errors);
    if (distinctAttribute !== undefined) checkAttribute('distinctAttribute', distinctAttribute, errors);
  },
});

/** An attribute name must be prefixed with the driver's domain. */
function checkAttribute(field: string, name: string, errors: FieldErrorList): void {
  if (!/^[a-z0-9.-]+\/[A-Za-z_][A-Za-z0-9_]{0,31}$/.test(name))
    errors.invalid(field, name, 'must be a domain and an identifier, separated by a slash, e.g. gpu.example.com/numa');
}

export interface DeviceClaimConfiguration extends DeviceConfiguration {
  readonly requests?: readonly string[];
}

const deviceClaimConfiguration: Message<DeviceClaimConfiguration> = message({
  name: 'resource.v1.DeviceClaimConfiguration',
  description: 'Configuration for the devices of some requests.',
  fields: {
    requests: texts(1, 'The requests that this applies to. Empty means all.', requestNames),
    ...embedded(2, deviceConfiguration),
  },
  check: checkConfiguration,
});

export interface DeviceClaim {
  readonly requests?: readonly DeviceRequest[];
  readonly constraints?: readonly DeviceConstraint[];
  readonly config?: readonly DeviceClaimConfiguration[];
}

export const deviceClaim: Message<DeviceClaim> = message({
  name: 'resource.v1.DeviceClaim',
  description: 'The devices that a claim requests.',
  fields: {
    requests: list(1, 'The requests. All must be satisfied.', deviceRequest, {
      ...atomicList,
      itemsMax: 32,
      unique: 'name',
    }),
    constraints: list(2, 'Constraints across the allocated devices.', deviceConstraint, {
      ...atomicList,
      itemsMax: 32,
    }),
    config: list(3, 'Configuration for the device drivers.', deviceClaimConfiguration, { ...atomicList, itemsMax: 32 }),
  },
  check({ requests = [], constraints = [], config = [] }, errors) {
    const names = new Set(requests.flatMap(requestNamesOf));
    checkNames('constraints', constraints, names, errors);
    checkNames('config', config, names, errors);
  },
});

/** The name of a request, and each of its subrequests as `REQUEST/SUBREQUEST`. */
function requestNamesOf({ firstAvailable = [], name }: DeviceRequest): readonly string[] {
  return [name, ...firstAvailable.map((choice) => `${name}/${choice.name}`)];
}

function checkNames(
  field: string,
  entries: readonly { readonly requests?: readonly string[] }[],
  known: ReadonlySet<string>,
  errors: FieldErrorList,
): void {
  for (const [index, { requests = [] }] of entries.entries())
    for (const [place, name] of requests.entries())
      if (!known.has(name))
        errors.invalid(
          `${field}[${index}].requests[${place}]`,
          name,
          "must be the name of a request in the claim or the name of a request and a subrequest separated by '/'",
        );
}
