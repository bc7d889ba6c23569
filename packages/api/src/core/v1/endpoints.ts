import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, none, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { int32, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, dnsSubdomain, ipAddress, qualifiedName } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkEndpointSubset } from './endpoints-validation.ts';
import { type ObjectReference, objectReference } from './object-reference.ts';

export interface EndpointAddress {
  readonly ip: string;
  readonly targetRef?: ObjectReference;
  readonly hostname?: string;
  readonly nodeName?: string;
}

const endpointAddress: Message<EndpointAddress> = message({
  name: 'core.v1.EndpointAddress',
  description: 'The address of a Service backend.',
  atomic: true,
  fields: {
    ip: required(text(1, 'The IP address.', { format: ipAddress })),
    targetRef: nested(2, 'The pod that has this address.', objectReference),
    hostname: text(3, 'Host name of the pod.', { format: dnsLabel }),
    nodeName: text(4, 'Node of the pod.', { keepZero: true, format: dnsSubdomain }),
  },
});

export interface EndpointPort {
  readonly name?: string;
  readonly port: number;
  readonly protocol?: string;
  readonly appProtocol?: string;
}

const endpointPort: Message<EndpointPort> = message({
  name: 'core.v1.EndpointPort',
  description: 'A port of a Service backend.',
  atomic: true,
  fields: {
    name: text(1, "Name of the service's port.", { format: dnsLabel }),
    port: required(int32(2, 'The port number.', { min: 1, max: 65535 })),
    protocol: text(3, 'Transport protocol.', { default: 'TCP', values: ['SCTP', 'TCP', 'UDP'] }),
    appProtocol: text(4, 'Application protocol.', { keepZero: true, format: qualifiedName }),
  },
});

export interface EndpointSubset {
  readonly addresses?: readonly EndpointAddress[];
  readonly notReadyAddresses?: readonly EndpointAddress[];
  readonly ports?: readonly EndpointPort[];
}

const endpointSubset: Message<EndpointSubset> = message({
  name: 'core.v1.EndpointSubset',
  description: 'Addresses that share the same ports.',
  fields: {
    addresses: list(1, 'Addresses that are ready.', endpointAddress, atomicList),
    notReadyAddresses: list(2, 'Addresses that are not ready.', endpointAddress, atomicList),
    ports: list(3, 'The ports.', endpointPort, atomicList),
  },
  check: checkEndpointSubset,
});

export interface Endpoints extends ApiObject {
  readonly subsets?: readonly EndpointSubset[];
}

/** Every 100 addresses of a subset are mirrored to a slice, which repeats its ports and the labels and annotations. */
const mirroredItemsMax = 20_000;

function mirroredItems({ metadata: { annotations, labels }, subsets = [] }: Endpoints): number {
  const copied = Object.keys({ ...annotations, ...labels }).length;
  return subsets.reduce(
    (sum, { addresses = [], notReadyAddresses = [], ports = [] }) =>
      sum + Math.ceil((addresses.length + notReadyAddresses.length) / 100) * (copied + ports.length),
    0,
  );
}

const endpointsMessage: Message<Endpoints> = message({
  name: 'core.v1.Endpoints',
  description: 'The backend addresses of a Service. Deprecated in favor of EndpointSlice.',
  fields: {
    ...apiObjectFields,
    subsets: list(2, 'The addresses and ports.', endpointSubset, atomicList),
  },
  check: (object, errors) =>
    errors.limit('subsets', mirroredItems(object), mirroredItemsMax, 'ports, labels and annotations in their slices'),
});

const displayedMax = 3;

function endpointsText({ subsets = [] }: Endpoints): string {
  const hostPorts = subsets.flatMap(({ addresses = [], ports = [] }) =>
    ports.length === 0
      ? addresses.map(({ ip }) => ip)
      : ports
          .slice(0, displayedMax)
          .flatMap(({ port }) => addresses.map(({ ip }) => (ip.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`))),
  );
  if (hostPorts.length === 0) return none;
  const displayed = hostPorts.slice(0, displayedMax).join(',');
  const count = subsets.reduce(
    (sum, { addresses = [], ports = [] }) => sum + addresses.length * (ports.length || 1),
    0,
  );
  return count > displayedMax ? `${displayed} + ${count - displayedMax} more...` : displayed;
}

export const endpoints: Kind<Endpoints> = kind({
  group: '',
  version: 'v1',
  kind: 'Endpoints',
  plural: 'endpoints',
  singular: 'endpoints',
  shortNames: ['ep'],
  namespaced: true,
  message: endpointsMessage,
  verbs: allVerbs,
  subresources: [],
  createdByUpdate: true,
  deprecated: 'v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice',
  nameError: checkDnsSubdomain,
  columns: [nameColumn, textColumn('Endpoints', 'Addresses and ports that are ready.', endpointsText), ageColumn],
});
