import type { PublicDnsEntry, PublicHost, PublicProxy, PublicRoute, PublicZone } from '@berth/api/ingress';
import { realWorld } from '@berth/world';
import { pino } from 'pino';
import { unknownReach } from '../../../packages/node-agent/src/network/endpoint-choice.ts';
import {
  type NameServerOptions,
  nameServerInstruments,
  PublicNameServer,
} from '../../../packages/node-agent/src/public-dns/name-server.ts';

/** The site is the first letter of the node's name. */
export function proxy(node: string, ipv4: string, change: Partial<PublicProxy> = {}): PublicProxy {
  return { node, site: node.slice(0, 1), isReady: true, internal: ipv4, ipv4, addresses: [ipv4], ...change };
}

function host(label: string, change: Partial<PublicRoute> = {}): PublicHost {
  const route = { target: 'ingress', isInternal: false, services: ['default/web'], ...change };
  return { kind: 'host', name: `${label}.apps.test`, routes: [route] };
}

export function exampleZone(change: Partial<PublicZone> & Pick<PublicZone, 'proxies'>): Map<string, PublicDnsEntry> {
  const zone: PublicZone = {
    ...{ kind: 'zone', name: 'apps.test', isPrivate: false, sites: ['a', 'b', 'c'], ports: [80] },
    nameServers: [{ node: 'a1', name: 'a1.ns.apps.test', addresses: ['192.0.2.1'] }],
    targets: { ingress: 'proxies', 'shop/edge': { address: '192.0.2.80' } },
    ...change,
  };
  const others: readonly PublicDnsEntry[] = [
    ...['shop', 'www.deep', 'other.x.wild'].map((label) => host(label)),
    host('*.wild', { target: 'shop/edge' }),
    host('admin.wild', { isInternal: true }),
    host('lan.wild', { target: 'entrance:lan' }),
    ...['one', 'two'].map((value) => ({ kind: 'challenge' as const, name: '_acme-challenge.wild.apps.test', value })),
  ];
  return new Map([['zone', zone], ...others.map((entry, at) => [`${at}`, entry] as const)]);
}

export function loopbackNameServer(
  options: Partial<NameServerOptions> & Pick<NameServerOptions, 'port' | 'onReport'>,
): PublicNameServer {
  return new PublicNameServer({
    ...{ nodeName: 'a1', addresses: ['127.0.0.1'], world: realWorld, log: pino({ level: 'silent' }) },
    metrics: nameServerInstruments(),
    hasContact: () => true,
    reach: () => ({ ...unknownReach, zone: 'a' }),
    services: () => [],
    ...options,
  });
}
