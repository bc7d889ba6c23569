import { ageColumn, type Column, nameColumn, none, orNone, textColumn, wide } from '../../kind/table-column.ts';
import type { Service } from './service.ts';

export const serviceColumns: readonly Column<Service>[] = [
  nameColumn,
  textColumn('Type', 'The type of the Service.', ({ spec }) => spec.type ?? ''),
  textColumn('Cluster-IP', 'The IP address within the cluster.', ({ spec }) => orNone(spec.clusterIP)),
  textColumn('External-IP', 'The external addresses.', externalText),
  textColumn('Port(s)', 'Ports, each with its node port if it has one.', portsText),
  ageColumn,
  wide(textColumn('Selector', 'The label selector for the pods.', selectorText)),
];

function externalText({ spec, status }: Service): string {
  const own = spec.externalIPs ?? [];
  switch (spec.type) {
    case 'ExternalName':
      return orNone(spec.externalName);
    case 'LoadBalancer': {
      const places = (status?.loadBalancer?.ingress ?? []).map(({ ip, hostname }) => ip ?? hostname ?? '');
      const addresses = [...places.filter((place) => place !== ''), ...own];
      return addresses.length === 0 ? '<pending>' : addresses.join(',');
    }
    default:
      return own.length === 0 ? none : own.join(',');
  }
}

function portsText({ spec }: Service): string {
  const ports = (spec.ports ?? []).map(({ port, nodePort, protocol }) =>
    nodePort === undefined ? `${port}/${protocol}` : `${port}:${nodePort}/${protocol}`,
  );
  return orNone(ports.join(','));
}

function selectorText({ spec }: Service): string {
  const labels = Object.entries(spec.selector ?? {}).map(([key, value]) => `${key}=${value}`);
  return orNone(labels.sort().join(','));
}
