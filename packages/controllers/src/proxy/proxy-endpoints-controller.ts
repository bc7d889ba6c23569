import { type Endpoint, type EndpointSlice, parseCidr, resources, type Stored, sameValue } from '@berth/api';
import { proxyAddressOf, proxyNodes, servingProxyOf } from '@berth/api/ingress';
import type { AnyObject, Controller, Plan, Write } from '../controller.ts';
import { managedByLabel, managerOf, serviceNameLabel } from '../endpoints/slice-labels.ts';
import { sliceResource } from '../endpoints/slice-writes.ts';
import { objectKey } from '../object-key.ts';
import { whenChanged } from '../watch-filters.ts';
import { proxyInputs } from './proxy-addresses.ts';
import { listenPortOf, proxyNamespace, proxyServices } from './proxy-services.ts';

const allSlices = '*proxy-endpoints';
const manager = 'proxy-endpoints.berth.dev';
/** The limit of the API. In a larger cluster, choose the proxy nodes by label. */
const endpointsMax = 1000;

/** Lists the proxies as the endpoints of their Services. Each port has its own slice, because proxies open it one by one. */
export const proxyEndpointsController: Controller = {
  name: 'proxy-endpoints',
  watches: [
    { resource: 'nodes', keys: whenChanged(proxyInputs, () => [allSlices]) },
    { resource: 'services', keys: ({ metadata }) => (metadata.namespace === proxyNamespace ? [allSlices] : []) },
    { resource: sliceResource, keys: (slice) => (managerOf(slice) === manager ? [allSlices] : []) },
  ],
  reconcile(view): Plan {
    const existing = view.of(resources.endpointSlices).labelled(proxyNamespace, { [managedByLabel]: manager });
    const unclaimed = new Map(existing.map((slice) => [slice.metadata.name, slice]));
    const services = [...proxyServices(view).values()];
    const proxies = (services.length === 0 ? [] : proxyNodes(view.of(resources.nodes).list())).flatMap((node) => {
      const { name } = node.metadata;
      const ports = servingProxyOf(node)?.ports;
      if (ports === undefined || !node.spec.podCIDR) return [];
      const addresses = [proxyAddressOf(parseCidr(node.spec.podCIDR))];
      const endpoint: Endpoint = {
        addresses,
        conditions: { ready: true },
        nodeName: name,
        hints: { forNodes: [{ name }] },
      };
      return [{ ports: new Set(ports), endpoint }];
    });
    const writes = services.flatMap((service) =>
      (service.spec.ports ?? []).flatMap((servicePort) => {
        const port = listenPortOf(servicePort);
        if (port === undefined) return [];
        const name = `${service.metadata.name}-${servicePort.port}`;
        const slice = unclaimed.get(name);
        unclaimed.delete(name);
        const endpoints = proxies.flatMap(({ ports, endpoint }) => (ports.has(port) ? [endpoint] : []));
        const ports = [{ name: servicePort.name ?? '', protocol: 'TCP', port }];
        return sliceWrites(service, name, slice, { endpoints: endpoints.slice(0, endpointsMax), ports });
      }),
    );
    const deletions = [...unclaimed.values()].map(
      (slice): Write => ({ kind: 'delete', resource: sliceResource, key: objectKey(slice), uid: slice.metadata.uid }),
    );
    return { writes: [...writes, ...deletions] };
  },
};

function sliceWrites(
  service: AnyObject,
  name: string,
  slice: Stored<EndpointSlice> | undefined,
  content: Required<Pick<EndpointSlice, 'endpoints' | 'ports'>>,
): Write[] {
  if (slice !== undefined) {
    const isSame = sameValue({ endpoints: slice.endpoints, ports: slice.ports }, content);
    return isSame ? [] : [{ kind: 'update', resource: sliceResource, object: { ...slice, ...content } }];
  }
  const labels = { [serviceNameLabel]: service.metadata.name, [managedByLabel]: manager };
  const object: EndpointSlice = {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name, namespace: proxyNamespace, labels },
    addressType: 'IPv4',
    ...content,
  };
  return [{ kind: 'create', resource: sliceResource, object }];
}
