import { type ObjectReference, objectReference } from '../../core/v1/object-reference.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { filled, required } from '../../schema/field.ts';
import { flag, int32, list, nested, text, textMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { addressText, dnsLabel, dnsSubdomain, labelValue, qualifiedName } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { endpointSliceColumns } from './endpoint-slice-columns.ts';
import { checkEndpointSlice } from './endpoint-slice-validation.ts';

export interface EndpointConditions {
  readonly ready?: boolean;
  readonly serving?: boolean;
  readonly terminating?: boolean;
}

const endpointConditions: Message<EndpointConditions> = message({
  name: 'discovery.v1.EndpointConditions',
  description: 'The state of an endpoint. An absent field means unknown.',
  fields: {
    ready: flag(1, 'Whether the endpoint accepts new connections: serving and not terminating.', { keepZero: true }),
    serving: flag(2, 'Whether the endpoint can serve traffic, even if it is terminating.', { keepZero: true }),
    terminating: flag(3, 'Whether the endpoint is terminating.', { keepZero: true }),
  },
});

export interface ForZone {
  readonly name: string;
}

const forZone: Message<ForZone> = message({
  name: 'discovery.v1.ForZone',
  description: 'A zone whose clients should use an endpoint.',
  fields: {
    name: filled(text(1, 'The name of the zone.', { format: labelValue })),
  },
});

export interface ForNode {
  readonly name: string;
}

const forNode: Message<ForNode> = message({
  name: 'discovery.v1.ForNode',
  description: 'A node whose clients should use an endpoint.',
  fields: {
    name: required(text(1, 'The name of the node.', { format: dnsSubdomain })),
  },
});

export interface EndpointHints {
  readonly forZones?: readonly ForZone[];
  readonly forNodes?: readonly ForNode[];
}

const endpointHints: Message<EndpointHints> = message({
  name: 'discovery.v1.EndpointHints',
  description: 'Hints for topology-aware routing.',
  fields: {
    forZones: list(1, 'The zones whose clients should use the endpoint.', forZone, {
      ...atomicList,
      unique: 'name',
      itemsMax: 8,
    }),
    forNodes: list(2, 'The nodes whose clients should use the endpoint.', forNode, {
      ...atomicList,
      unique: 'name',
      itemsMax: 8,
    }),
  },
});

export interface Endpoint {
  readonly addresses: readonly string[];
  readonly conditions?: EndpointConditions;
  readonly hostname?: string;
  readonly targetRef?: ObjectReference;
  readonly deprecatedTopology?: Readonly<Record<string, string>>;
  readonly nodeName?: string;
  readonly zone?: string;
  readonly hints?: EndpointHints;
}

const endpoint: Message<Endpoint> = message({
  name: 'discovery.v1.Endpoint',
  description: 'One backend of a Service, usually a pod.',
  fields: {
    addresses: required(
      texts(1, 'The addresses of the endpoint. Clients use the first.', {
        listType: 'set',
        mayRepeat: true,
        itemsMax: 100,
        each: { format: addressText },
      }),
    ),
    conditions: nested(2, 'The state of the endpoint.', endpointConditions, { default: {} }),
    hostname: text(3, 'Host name of the pod.', { keepZero: true, format: dnsLabel }),
    targetRef: nested(4, 'The object behind the endpoint, usually a pod.', objectReference),
    deprecatedTopology: textMap(5, 'Topology labels from older API versions. Ignored.'),
    nodeName: text(6, 'The node that hosts the endpoint.', { keepZero: true, format: dnsSubdomain }),
    zone: text(7, 'The zone of the endpoint.', { keepZero: true }),
    hints: nested(8, 'Hints for topology-aware routing.', endpointHints),
  },
  fill(value) {
    delete value.deprecatedTopology;
  },
});

export interface EndpointSlicePort {
  readonly name?: string;
  readonly protocol?: string;
  readonly port?: number;
  readonly appProtocol?: string;
}

const endpointSlicePort: Message<EndpointSlicePort> = message({
  name: 'discovery.v1.EndpointPort',
  description: 'A port of the endpoints.',
  atomic: true,
  fields: {
    name: text(1, "Name of the service's port.", { keepZero: true, default: '', mayBeEmpty: true, format: dnsLabel }),
    protocol: text(2, 'Transport protocol.', { keepZero: true, default: 'TCP', values: ['SCTP', 'TCP', 'UDP'] }),
    port: int32(3, 'The port; absent means all ports.', { keepZero: true, min: 0, max: 65535 }),
    appProtocol: text(4, 'Application protocol.', { keepZero: true, format: qualifiedName }),
  },
});

export interface EndpointSlice extends ApiObject {
  readonly endpoints?: readonly Endpoint[];
  readonly ports?: readonly EndpointSlicePort[];
  readonly addressType: string;
}

const endpointSliceMessage: Message<EndpointSlice> = message({
  name: 'discovery.v1.EndpointSlice',
  description: 'A subset of the endpoints of a Service.',
  fields: {
    ...apiObjectFields,
    endpoints: list(2, 'The endpoints in this slice.', endpoint, {
      keepZero: true,
      ...atomicList,
      default: [],
      itemsMax: 1000,
    }),
    ports: list(3, 'The ports that every endpoint has.', endpointSlicePort, {
      keepZero: true,
      ...atomicList,
      default: [],
      itemsMax: 20000,
    }),
    addressType: required(text(4, 'The type of the addresses.', { values: ['FQDN', 'IPv4', 'IPv6'], immutable: true })),
  },
  check: checkEndpointSlice,
  warn({ addressType }, warnings) {
    if (addressType === 'FQDN') warnings.add('addressType', 'FQDN endpoints are deprecated');
  },
});

export const endpointSlice: Kind<EndpointSlice> = kind({
  group: 'discovery.k8s.io',
  version: 'v1',
  kind: 'EndpointSlice',
  plural: 'endpointslices',
  singular: 'endpointslice',
  namespaced: true,
  message: endpointSliceMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  columns: endpointSliceColumns,
});
