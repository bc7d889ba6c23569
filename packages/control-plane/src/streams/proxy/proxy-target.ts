import { isIPv4 } from 'node:net';
import {
  ApiError,
  badRequest,
  cidrContains,
  notFound,
  type Pod,
  parseCidr,
  parseIpv4,
  resources,
  type Service,
  serviceUnavailable,
} from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { World } from '@berth/world';
import type { OutboundTarget } from '../../http/outbound-port.ts';
import type { ResourcePath } from '../../http/resource-path.ts';

/** A Service has no endpoint to which a request could go. */
export class NoEndpoints extends ApiError {}

/** Where a proxied request goes. */
export interface ProxyTarget {
  readonly scheme: 'http' | 'https';
  readonly route: ProxyRoute;
  /** 0 selects the agent's own endpoints. */
  readonly port: number;
  /** The Host header, as `host:port`. */
  readonly host: string;
}

/** A proxy path and the cache in which to resolve it. */
export interface ProxyLookup {
  readonly path: ResourcePath;
  readonly server: { readonly cache: ObjectCache; readonly world: World };
}

/**
 * A node's agent connects to pods, and to the node itself if `podUid` is empty. This server connects to all other
 * addresses.
 */
export type ProxyRoute = OutboundTarget['route'];

interface ProxyAddress {
  readonly scheme: 'http' | 'https';
  readonly name: string;
  /** A number or a name; empty when none was given. */
  readonly port: string;
}

/** Resolves the pod, Service or node in a proxy path. Throws an `ApiError` if it does not exist or has no endpoint. */
export function proxyTarget(call: ProxyLookup): ProxyTarget {
  const address = addressOf(call.path.name ?? '');
  switch (call.path.plural) {
    case 'pods':
      return podTarget(call, address);
    case 'services':
      return serviceTarget(call, address);
    default:
      return nodeTarget(call, address);
  }
}

/** The defaults for a pod that declares no port. */
const defaultPort = { http: 80, https: 443 } as const;

/** `name`, `name:port` or `scheme:name:port`. */
function addressOf(text: string): ProxyAddress {
  const parts = text.split(':');
  const [scheme, name = '', port = ''] = parts.length === 3 ? parts : ['http', ...parts];
  if (parts.length <= 3 && name !== '' && (scheme === 'http' || scheme === 'https' || scheme === ''))
    return { scheme: scheme === 'https' ? 'https' : 'http', name, port };
  throw badRequest(`${JSON.stringify(text)} must look like NAME, NAME:PORT, or https:NAME:PORT`);
}

function podTarget({ path, server }: ProxyLookup, address: ProxyAddress): ProxyTarget {
  const pod = server.cache.of(resources.pods).get(`${path.namespace}/${address.name}`);
  if (pod === undefined) throw notFound({ group: '', resource: 'pods' }, address.name);
  const { port, scheme } = address;
  const first = pod.spec.containers.flatMap(({ ports = [] }) => ports).at(0)?.containerPort;
  return targetInPod(pod, scheme, port === '' ? (first ?? defaultPort[scheme]) : portNumber(port));
}

function targetInPod(pod: Pod, scheme: ProxyTarget['scheme'], port: number): ProxyTarget {
  const host = `${pod.status?.podIP ?? 'localhost'}:${port}`;
  return { scheme, route: { kind: 'node', nodeName: nodeOf(pod), podUid: pod.metadata.uid ?? '' }, port, host };
}

/** Loopback, link-local and similar ranges, which would reach the server's own machine or network. */
const forbiddenRanges = ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3'].map(parseCidr);

/** A manually managed endpoint, such as an external database. */
function targetAt(address: string, scheme: ProxyTarget['scheme'], port: number): ProxyTarget {
  if (!isIPv4(address) || forbiddenRanges.some((range) => cidrContains(range, parseIpv4(address))))
    throw badRequest(`address not allowed: ${address}`);
  return { scheme, route: { kind: 'address', address }, port, host: `${address}:${port}` };
}

/** Picks a random ready endpoint of the Service. */
function serviceTarget({ path, server }: ProxyLookup, address: ProxyAddress): ProxyTarget {
  const { name, scheme } = address;
  const service = server.cache.of(resources.services).get(`${path.namespace}/${name}`);
  if (service === undefined) throw notFound({ group: '', resource: 'services' }, name);
  const portName = servicePortName(service, address);
  const slices = server.cache
    .of(resources.endpointSlices)
    .labelled(path.namespace ?? '', { 'kubernetes.io/service-name': name });
  const targets = slices.flatMap(({ endpoints = [], ports = [] }) => {
    const port = ports.find((candidate) => (candidate.name ?? '') === portName)?.port;
    if (port === undefined) return [];
    return endpoints.flatMap(({ addresses: [ip = ''], conditions, targetRef }) => {
      if (conditions?.ready === false) return [];
      // A connection inside a pod reaches its loopback ports, which the slice's author must not reach in another
      // namespace.
      const isOwnPod = targetRef?.kind === 'Pod' && (targetRef.namespace ?? path.namespace) === path.namespace;
      if (!isOwnPod) return [() => targetAt(ip, scheme, port)];
      const pod = server.cache.of(resources.pods).get(`${path.namespace}/${targetRef.name}`);
      return pod?.status?.podIP === ip ? [() => targetInPod(pod, scheme, port)] : [];
    });
  });
  const chosen = targets[server.world.random.integer(Math.max(1, targets.length))];
  if (chosen === undefined)
    throw new NoEndpoints('ServiceUnavailable', `no endpoints available for service "${path.name}"`);
  return chosen();
}

/** Endpoints know ports by name only. */
function servicePortName({ spec }: Service, { name, port }: ProxyAddress): string {
  if (!/^\d+$/.test(port)) return port;
  const found = spec.ports?.find((candidate) => candidate.port === Number(port));
  if (found === undefined) throw serviceUnavailable(`no service port ${port} found for service "${name}"`);
  return found.name ?? '';
}

function nodeTarget({ server }: Pick<ProxyLookup, 'server'>, { name, port, scheme }: ProxyAddress): ProxyTarget {
  const node = server.cache.of(resources.nodes).get(name);
  if (node === undefined) throw notFound({ group: '', resource: 'nodes' }, name);
  const route = { kind: 'node', nodeName: name, podUid: '' } as const;
  const number = port === '' ? 0 : portNumber(port);
  // The kubelet port would ask for credentials, which the proxy does not pass on. The agent serves the same pages through its session.
  const isAgent = number === 0 || number === node.status?.daemonEndpoints?.kubeletEndpoint?.Port;
  return isAgent
    ? { scheme: 'http', route, port: 0, host: 'localhost:0' }
    : { scheme, route, port: number, host: `localhost:${number}` };
}

function portNumber(text: string): number {
  const port = Number(text);
  if (Number.isInteger(port) && port > 0 && port < 2 ** 16) return port;
  throw badRequest(`port: must be an integer from 1 to 65535, got ${JSON.stringify(text)}`);
}

export function nodeOf({ metadata, spec }: Pod): string {
  const { nodeName = '' } = spec;
  if (nodeName === '') throw badRequest(`pod ${metadata.name} does not have a host assigned`);
  return nodeName;
}
