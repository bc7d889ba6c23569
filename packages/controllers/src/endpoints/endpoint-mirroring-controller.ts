import {
  type Endpoint,
  type EndpointAddress,
  type EndpointSlicePort,
  type Endpoints,
  resources,
  type Service,
  type Stored,
} from '@berth/api';
import type { Controller, Plan } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { addressFamily } from './endpoint-slice-controller.ts';
import {
  managedByLabel,
  managedServiceKeys,
  managedSlices,
  mirroringController,
  serviceNameLabel,
} from './slice-labels.ts';
import { groupByPorts, type SliceGroup, sliceResource, sliceWrites } from './slice-writes.ts';

const skipMirrorLabel = 'endpointslice.kubernetes.io/skip-mirror';
const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';

/**
 * Mirrors the Endpoints of Services without a selector (including those that once had one) to EndpointSlices, which
 * nodes and newer clients read.
 */
export const endpointMirroringController: Controller = {
  name: 'endpoint-mirroring',
  watches: [
    { resource: 'endpoints', keys: (endpoints) => [objectKey(endpoints)] },
    { resource: 'services', keys: (service) => [objectKey(service)] },
    { resource: sliceResource, keys: (slice) => managedServiceKeys(slice, mirroringController) },
  ],
  reconcile(view, key): Plan {
    const endpoints = view.of(resources.endpoints).get(key);
    const existing = managedSlices(view, key, mirroringController);
    if (endpoints === undefined || !isMirrored(endpoints, view.of(resources.services).get(key))) {
      return {
        writes: existing.map((slice) => ({
          kind: 'delete',
          resource: sliceResource,
          key: objectKey(slice),
          uid: slice.metadata.uid,
        })),
      };
    }
    return { writes: sliceWrites(groupsOf(endpoints), existing, sliceTemplateOf(endpoints)) };
  },
};

function isMirrored(endpoints: Stored<Endpoints>, service: Stored<Service> | undefined): boolean {
  return (
    service !== undefined &&
    Object.keys(service.spec.selector ?? {}).length === 0 &&
    !isDeleting(endpoints) &&
    endpoints.metadata.labels?.[skipMirrorLabel] !== 'true'
  );
}

function sliceTemplateOf(endpoints: Stored<Endpoints>): Parameters<typeof sliceWrites>[2] {
  const { name, labels, annotations = {} } = endpoints.metadata;
  const { [lastAppliedAnnotation]: _dropped, ...copied } = annotations;
  return {
    owner: endpoints,
    labels: { ...labels, [serviceNameLabel]: name, [managedByLabel]: mirroringController },
    annotations: copied,
  };
}

function groupsOf({ subsets = [] }: Stored<Endpoints>): readonly SliceGroup[] {
  const found = subsets.flatMap(({ addresses = [], notReadyAddresses = [], ports = [] }) => {
    const slicePorts = ports.map(
      ({ name = '', port, protocol = 'TCP', appProtocol }): EndpointSlicePort => ({
        name,
        port,
        protocol,
        ...(appProtocol === undefined ? {} : { appProtocol }),
      }),
    );
    return [
      ...addresses.map((address) => ({ endpoint: mirrored(address, true), ports: slicePorts })),
      ...notReadyAddresses.map((address) => ({ endpoint: mirrored(address, false), ports: slicePorts })),
    ];
  });
  const groups = ['IPv4', 'IPv6'].flatMap((family) =>
    groupByPorts(
      family,
      found.filter(({ endpoint }) => addressFamily(endpoint.addresses[0] ?? '') === family),
    ),
  );
  return groups.length > 0 ? groups : [];
}

function mirrored({ ip, hostname, nodeName, targetRef }: EndpointAddress, ready: boolean): Endpoint {
  return {
    addresses: [ip],
    conditions: { ready },
    ...(hostname === undefined ? {} : { hostname }),
    ...(nodeName === undefined ? {} : { nodeName }),
    ...(targetRef === undefined ? {} : { targetRef }),
  };
}
