import { isIpv4, type Node, type ProxyClusterAddresses, parseNetwork, resources, type Service } from '@berth/api';
import type { View } from '../controller.ts';
import { allProxyServices } from './proxy-services.ts';

/** The addresses and the pod range of a node. A node reports these itself, so invalid ones are left out. */
export function nodeRanges({ metadata, spec, status }: Node): readonly string[] {
  const reported = (status?.addresses ?? []).map(({ address }) => address);
  const addresses = [...reported, metadata.annotations?.['berth.dev/public-address'] ?? ''].filter(isIpv4);
  return [...addresses, ...[spec.podCIDR ?? ''].filter(isIpv4Range)];
}

/** The addresses at which the proxy would reach a pod or a node, and the exceptions that lead to the proxy itself. */
export function clusterAddresses(view: Pick<View, 'of'>): ProxyClusterAddresses {
  const nodes = view.of(resources.nodes).list().flatMap(nodeRanges);
  const serviceCidrs = view.of(resources.serviceCidrs).list();
  const serviceRanges = serviceCidrs.flatMap(({ spec }) => spec?.cidrs ?? []).filter(isIpv4Range);
  const services = view.of(resources.services).list();
  const clusterIps = serviceRanges.length > 0 ? [] : services.flatMap(({ spec }) => spec.clusterIP ?? []);
  const external = services.flatMap((service) => [...(service.spec.externalIPs ?? []), ...balancerIps(service)]);
  const entrances = allProxyServices(view).flatMap((service) => {
    const [own, { ports = [] } = {}] = [balancerIps(service), service.status?.loadBalancer?.ingress?.[0]];
    const addresses = own.some((ip) => nodes.includes(ip)) ? nodes.filter(isIpv4).sort() : own;
    const held = ports.filter(({ error }) => error === undefined).map(({ port }) => port);
    return addresses.length === 0 || held.length === 0 ? [] : [{ addresses, ports: held }];
  });
  const ranges = new Set([...nodes, ...serviceRanges, ...[...clusterIps, ...external].filter(isIpv4)]);
  return { kind: 'clusterAddresses', ranges: [...ranges].sort(), entrances };
}

/** Nodes translate only the addresses that Berth has assigned, which have ports. */
function balancerIps({ status }: Service): readonly string[] {
  return (status?.loadBalancer?.ingress ?? []).flatMap(({ ip = '', ports }) => (isIpv4(ip) && ports?.length ? ip : []));
}

function isIpv4Range(text: string): boolean {
  return parseNetwork(text)?.bits === 32;
}
