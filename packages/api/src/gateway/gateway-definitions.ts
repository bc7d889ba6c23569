import type { CustomResourceDefinition } from '../apiextensions/v1/custom-resource-definition.ts';
import type { CustomResourceColumnDefinition } from '../apiextensions/v1/custom-resource-version.ts';
import type { CustomSchema } from '../custom/custom-schema.ts';
import { gatewayGroup } from './gateway-objects.ts';
import * as schemas from './gateway-schemas.ts';
import { grpcRouteSpec, httpRouteSpec, portRouteSpec, tlsRouteSpec } from './route-schemas.ts';
import { anyText, described, object, statusByParent } from './shared-schemas.ts';

interface GatewayKind {
  readonly kind: string;
  readonly plural: string;
  readonly description: string;
  readonly shortName?: string;
  /** The storage version comes first. Default: `v1`. */
  readonly versions?: readonly string[];
  readonly spec: CustomSchema;
  readonly status?: CustomSchema;
  readonly columns?: readonly CustomResourceColumnDefinition[];
}

const column = (name: string, jsonPath: string): CustomResourceColumnDefinition => ({ name, type: 'string', jsonPath });
const conditionColumn = (type: string): CustomResourceColumnDefinition =>
  column(type, `.status.conditions[?(@.type=="${type}")].status`);

const withBeta = ['v1', 'v1beta1'];
const hostColumns = [column('Hostnames', '.spec.hostnames')];

function route(protocol: string, traffic: string, spec: CustomSchema): GatewayKind {
  return {
    kind: `${protocol}Route`,
    plural: `${protocol.toLowerCase()}routes`,
    description: `Routes ${traffic} from a Gateway to Services.`,
    spec,
    status: statusByParent('parents', 'parentRef', 32),
  };
}

const gatewayKinds: readonly GatewayKind[] = [
  {
    kind: 'BackendTLSPolicy',
    plural: 'backendtlspolicies',
    shortName: 'btlspolicy',
    description: 'Makes Gateways connect to a Service with TLS.',
    spec: schemas.backendTlsPolicySpec,
    status: statusByParent('ancestors', 'ancestorRef', 16),
  },
  {
    kind: 'GatewayClass',
    plural: 'gatewayclasses',
    shortName: 'gc',
    description: 'A class of Gateways that one controller implements.',
    versions: withBeta,
    spec: schemas.gatewayClassSpec,
    status: schemas.gatewayClassStatus,
    columns: [column('Controller', '.spec.controllerName'), conditionColumn('Accepted')],
  },
  {
    kind: 'Gateway',
    plural: 'gateways',
    shortName: 'gtw',
    description: 'An address with listeners to which routes attach.',
    versions: withBeta,
    spec: schemas.gatewaySpec,
    status: schemas.gatewayStatus,
    columns: [
      column('Class', '.spec.gatewayClassName'),
      column('Address', '.status.addresses[*].value'),
      conditionColumn('Programmed'),
    ],
  },
  { ...route('GRPC', 'gRPC calls', grpcRouteSpec), columns: hostColumns },
  { ...route('HTTP', 'HTTP requests', httpRouteSpec), columns: hostColumns, versions: withBeta },
  {
    kind: 'ListenerSet',
    plural: 'listenersets',
    shortName: 'lset',
    description: 'Adds listeners to a Gateway.',
    spec: schemas.listenerSetSpec,
    status: schemas.listenerSetStatus,
    columns: [conditionColumn('Accepted'), conditionColumn('Programmed')],
  },
  {
    kind: 'ReferenceGrant',
    plural: 'referencegrants',
    shortName: 'refgrant',
    description: 'Allows references from other namespaces to objects in this namespace.',
    versions: withBeta.toReversed(),
    spec: schemas.referenceGrantSpec,
  },
  route('TCP', 'TCP connections', portRouteSpec),
  route('TLS', 'TLS connections', tlsRouteSpec),
  route('UDP', 'UDP datagrams', portRouteSpec),
];

/**
 * Definitions of the kinds in the standard channel of Gateway API 1.6. They are not stored: a server serves a kind from
 * here while the cluster has no CustomResourceDefinition with its name.
 */
export const gatewayDefinitions: readonly CustomResourceDefinition[] = gatewayKinds.map(definitionOf);

function definitionOf(gatewayKind: GatewayKind): CustomResourceDefinition {
  const { columns = [], description, kind, plural, shortName, spec, status, versions = ['v1'] } = gatewayKind;
  const fields = { apiVersion: anyText, kind: anyText, metadata: { type: 'object' }, spec, ...(status && { status }) };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${gatewayGroup}` },
    spec: {
      group: gatewayGroup,
      scope: kind === 'GatewayClass' ? 'Cluster' : 'Namespaced',
      names: { kind, plural, categories: ['gateway-api'], ...(shortName !== undefined && { shortNames: [shortName] }) },
      versions: versions.map((name, index) => ({
        name,
        served: true,
        storage: index === 0,
        schema: { openAPIV3Schema: described(description, object(fields, 'spec')) },
        ...(status && { subresources: { status: {} } }),
        additionalPrinterColumns: [...columns, { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' }],
      })),
    },
  };
}
