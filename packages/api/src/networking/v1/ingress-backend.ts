import { type TypedLocalObjectReference, typedLocalObjectReference } from '../../core/v1/volume-claim.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { int32, nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, portName } from '../../schema/text-formats.ts';
import { checkDnsSubdomain, checkPathSegment } from '../../text/name-format.ts';

export interface ServiceBackendPort {
  readonly name?: string;
  readonly number?: number;
}

const serviceBackendPort: Message<ServiceBackendPort> = message({
  name: 'networking.v1.ServiceBackendPort',
  description: 'A port of a service, by name or by number.',
  atomic: true,
  fields: {
    name: text(1, 'The name of the port.', { format: portName }),
    number: int32(2, 'The port number.', { min: 0, max: 65_535 }),
  },
  check: checkPort,
});

export interface IngressServiceBackend {
  readonly name: string;
  readonly port?: ServiceBackendPort;
}

const ingressServiceBackend: Message<IngressServiceBackend> = message({
  name: 'networking.v1.IngressServiceBackend',
  description: 'A Service that receives the requests.',
  fields: {
    name: required(text(1, 'The name of the Service.', { format: dnsLabel })),
    port: nested(2, 'The port of the Service.', serviceBackendPort, { default: {} }),
  },
});

export interface IngressBackend {
  readonly service?: IngressServiceBackend;
  readonly resource?: TypedLocalObjectReference;
}

export const ingressBackend: Message<IngressBackend> = message({
  name: 'networking.v1.IngressBackend',
  description: 'The destination of requests: a Service or another resource.',
  fields: {
    service: nested(4, 'A Service in the same namespace.', ingressServiceBackend),
    resource: nested(3, 'Another object in the same namespace.', typedLocalObjectReference),
  },
  check: checkBackend,
});

function checkPort({ name = '', number = 0 }: ServiceBackendPort, errors: FieldErrorList): void {
  if (name !== '' && number !== 0) {
    errors.discard('');
    errors.invalid('', { name, number }, 'cannot set both port name & port number');
  } else if (name === '' && number === 0) errors.required('', 'port name or number is required');
}

function checkBackend({ resource, service }: IngressBackend, errors: FieldErrorList): void {
  if (resource !== undefined && service !== undefined) {
    errors.discard('');
    errors.invalid('', '', 'cannot set both resource and service backends');
  } else if (resource !== undefined) errors.within('resource', () => checkTypedReference(resource, errors));
  else if (service === undefined) errors.invalid('', '', 'resource or service backend is required');
}

/** A controller builds a URL from the three parts, so each must be a valid path segment. */
export function checkTypedReference({ apiGroup, kind, name }: TypedLocalObjectReference, errors: FieldErrorList): void {
  if (apiGroup !== undefined) errors.invalidIf('apiGroup', apiGroup, checkDnsSubdomain(apiGroup));
  errors.invalidIf('kind', kind, checkPathSegment(kind));
  errors.invalidIf('name', name, checkPathSegment(name));
}
