import {
  type FieldErrorList,
  getsNodePorts,
  needsHealthCheckPort,
  type ServicePort,
  type ServiceSpec,
} from '@berth/api';
import type { AdditionalOperations } from '../transaction/additional-operations.ts';
import type { ClusterIpAllocation } from './cluster-ip-allocation.ts';
import type { NodePortAllocation } from './node-port-allocation.ts';

type Spec = ServiceSpec;

export interface ServicePools {
  readonly clusterIps: ClusterIpAllocation;
  readonly nodePorts: NodePortAllocation;
}

/**
 * Allocates the cluster IP and node ports of a Service, releases those it no longer needs, and returns the completed
 * spec. `before` is the stored spec in an update.
 */
export async function allocateForService(
  pools: ServicePools,
  additionalOps: AdditionalOperations,
  before: Spec | undefined,
  wanted: Spec,
  errors: FieldErrorList,
): Promise<Spec> {
  const addressed = await allocateAddress(pools.clusterIps, additionalOps, before, wanted, errors);
  return allocatePorts(pools.nodePorts, additionalOps, before, addressed, errors);
}

/** Releases the cluster IP and node ports of a deleted Service. */
export function releaseForService(pools: ServicePools, additionalOps: AdditionalOperations, spec: Spec): void {
  const address = addressOf(spec);
  if (address !== undefined) pools.clusterIps.free(additionalOps, address);
  for (const port of nodePortsOf(spec)) pools.nodePorts.free(additionalOps, port);
}

async function allocateAddress(
  pool: ClusterIpAllocation,
  additionalOps: AdditionalOperations,
  before: Spec | undefined,
  wanted: Spec,
  errors: FieldErrorList,
): Promise<Spec> {
  const held = before === undefined ? undefined : addressOf(before);
  const spec = normalized(wanted);
  const requested = addressOf(spec);
  if (held !== undefined && held !== requested) pool.free(additionalOps, held);
  if (!needsAddress(spec) || spec.clusterIP === 'None') return spec;
  if (requested === undefined) {
    const clusterIP = await pool.allocateAny(additionalOps);
    return { ...spec, clusterIP, clusterIPs: [clusterIP] };
  }
  if (requested !== held) await pool.allocateRequested(additionalOps, requested, errors);
  return spec;
}

async function allocatePorts(
  pool: NodePortAllocation,
  additionalOps: AdditionalOperations,
  before: Spec | undefined,
  spec: Spec,
  errors: FieldErrorList,
): Promise<Spec> {
  const held = before === undefined ? new Set<number>() : nodePortsOf(before);
  const used = nodePortsOf(spec);
  for (const port of held) if (!used.has(port)) pool.free(additionalOps, port);
  const taken = new Set(held);
  let excluded: Set<string> | undefined;
  const allocateAny = (): Promise<number> => {
    excluded ??= pool.excluded(used);
    return pool.allocateAny(additionalOps, excluded);
  };
  const take = async (requested: number | undefined, field: string): Promise<number> => {
    const port = requested ?? (await allocateAny());
    if (requested !== undefined && !taken.has(requested))
      await pool.allocateRequested(additionalOps, requested, field, errors);
    taken.add(port);
    return port;
  };
  const ports = [...(spec.ports ?? [])];
  const positions = Map.groupBy(ports.keys(), (at) => ports[at]?.port);
  // The same port number in another protocol, such as 53/UDP beside 53/TCP, gets the same node port.
  const shared = new Set(ports.map(({ nodePort, protocol }) => `${protocol} ${nodePort}`));
  const sharedNodePort = ({ port, protocol }: ServicePort): number | undefined => {
    const nodePort = positions
      .get(port)
      ?.map((at) => ports[at]?.nodePort)
      .find((each) => each !== undefined);
    if (nodePort === undefined || shared.has(`${protocol} ${nodePort}`)) return undefined;
    shared.add(`${protocol} ${nodePort}`);
    return nodePort;
  };
  for (const [index, port] of ports.entries()) {
    if (spec.type === 'ExternalName' || (port.nodePort === undefined && !getsNodePorts(spec))) continue;
    ports[index] = {
      ...port,
      nodePort: await take(port.nodePort ?? sharedNodePort(port), `spec.ports[${index}].nodePort`),
    };
  }
  const allocated = spec.ports === undefined ? spec : { ...spec, ports };
  if (!needsHealthCheckPort(spec)) return allocated;
  const [requested, field] = [spec.healthCheckNodePort, 'spec.healthCheckNodePort'];
  if (requested !== undefined && ports.some(({ nodePort }) => nodePort === requested))
    errors.invalid(field, requested, 'provided port is already allocated');
  return { ...allocated, healthCheckNodePort: await take(requested, field) };
}

/** `clusterIP` and `clusterIPs[0]` are the same address; clients may send either. */
function normalized(spec: Spec): Spec {
  if (!needsAddress(spec)) return spec;
  const [first] = spec.clusterIPs ?? [];
  if (isBlank(spec.clusterIP)) return first === undefined ? spec : { ...spec, clusterIP: first };
  return first === undefined && spec.clusterIP !== undefined ? { ...spec, clusterIPs: [spec.clusterIP] } : spec;
}

function needsAddress(spec: Spec): boolean {
  return spec.type !== 'ExternalName';
}

/** The allocated address; undefined for headless services and those that have none yet. */
function addressOf(spec: Spec): string | undefined {
  if (!needsAddress(spec) || spec.clusterIP === 'None' || isBlank(spec.clusterIP)) return undefined;
  return spec.clusterIP;
}

function nodePortsOf(spec: Spec): Set<number> {
  if (spec.type === 'ExternalName') return new Set();
  const ports = [...(spec.ports ?? []).map(({ nodePort }) => nodePort), spec.healthCheckNodePort];
  return new Set(ports.filter((port) => port !== undefined));
}

function isBlank(text: string | undefined): boolean {
  return text === undefined || text === '';
}
