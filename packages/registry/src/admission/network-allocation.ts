import { cidrContains, type NodeSpec, parseCidr, parseIpv4, resources, type Service } from '@berth/api';
import { staticAddressesAnnotation, staticAddressesOf } from '@berth/api/stack';
import type { World } from '@berth/world';
import { ClusterIpAllocation } from '../allocation/cluster-ip-allocation.ts';
import { defaultNodePorts, NodePortAllocation, type PortRange } from '../allocation/node-port-allocation.ts';
import { PodCidrAllocation } from '../allocation/pod-cidr-allocation.ts';
import { allocateForService, releaseForService } from '../allocation/service-allocation.ts';
import type { StoredObject } from '../contract/stored-object.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import type { AdmissionStep } from './admission-step.ts';

/** The ranges from which addresses and ports are allocated. They must be the same on all servers. */
export interface NetworkRanges {
  /** Default `10.96.0.0/16`. */
  readonly serviceCidr?: string;
  /** Default `10.244.0.0/16`. */
  readonly podCidr?: string;
  /** Default 30000 to 32767. */
  readonly nodePorts?: PortRange;
  /** Ports of the nodes that Services use in another way. They are not chosen as node ports. */
  readonly portsInUse?: () => ReadonlySet<number>;
}

const defaultServiceCidr = '10.96.0.0/16';
const defaultPodCidr = '10.244.0.0/16';

/** Allocates a pod CIDR to each node when it is created, and releases it when the node is deleted. */
export function nodePodCidrs(ranges: NetworkRanges, world: Pick<World, 'clock'>): AdmissionStep {
  const podCidrs = new PodCidrAllocation(ranges.podCidr ?? defaultPodCidr, world.clock);
  const specOf = (node: ObjectDraft | StoredObject): NodeSpec => (node['spec'] as NodeSpec | undefined) ?? {};
  return {
    name: 'node-address-blocks',
    appliesTo: (kind, operation) => kind.resource === resources.nodes.resource && allocatesOrReleases(operation),
    async admit(draft, { before, additionalOps, operation }, errors) {
      if (operation === 'delete' || (before !== undefined && specOf(before).podCIDR !== undefined)) return;
      const spec = specOf(draft);
      const podCIDR = spec.podCIDR ?? (await podCidrs.allocateAny(additionalOps));
      if (spec.podCIDR !== undefined) await podCidrs.allocateRequested(additionalOps, podCIDR, errors);
      draft['spec'] = { ...spec, podCIDR, podCIDRs: spec.podCIDRs ?? [podCIDR] };
    },
    release(node, additionalOps) {
      const { podCIDR } = specOf(node);
      if (podCIDR !== undefined) podCidrs.free(additionalOps, podCIDR);
    },
  };
}

/** Allocates the cluster IP and node ports of a Service in the same transaction that stores it. */
export function serviceAddresses(ranges: NetworkRanges): AdmissionStep {
  const pools = {
    clusterIps: new ClusterIpAllocation(ranges.serviceCidr ?? defaultServiceCidr),
    nodePorts: new NodePortAllocation(ranges.nodePorts ?? defaultNodePorts, ranges.portsInUse),
  };
  const specOf = (service: ObjectDraft | StoredObject): Service['spec'] => service['spec'] as Service['spec'];
  return {
    name: 'service-addresses',
    appliesTo: (kind, operation) => kind.resource === resources.services.resource && allocatesOrReleases(operation),
    async admit(draft, { before, additionalOps, operation }, errors) {
      if (operation === 'delete') return;
      const held = before === undefined ? undefined : specOf(before);
      draft['spec'] = await allocateForService(pools, additionalOps, held, specOf(draft), errors);
    },
    release: (service, additionalOps) => releaseForService(pools, additionalOps, specOf(service)),
  };
}

/** Such an address would take the place of the pods' gateway and name server, of a pod, or of a Service. */
export function staticAddresses(ranges: NetworkRanges): AdmissionStep {
  const reserved = { pod: ranges.podCidr ?? defaultPodCidr, service: ranges.serviceCidr ?? defaultServiceCidr };
  return {
    name: 'static-addresses',
    appliesTo: (kind, operation) =>
      kind.resource === resources.services.resource && (operation === 'create' || operation === 'update'),
    async admit({ metadata }, { before }, errors) {
      const known = before === undefined ? [] : staticAddressesOf(before.metadata);
      for (const address of staticAddressesOf(metadata).filter((each) => !known.includes(each)))
        for (const [name, range] of Object.entries(reserved))
          if (cidrContains(parseCidr(range), parseIpv4(address)))
            errors.invalid(
              `metadata.annotations[${staticAddressesAnnotation}]`,
              address,
              `must be outside the cluster's ${name} range ${range}`,
            );
    },
  };
}

function allocatesOrReleases(operation: string): boolean {
  return operation === 'create' || operation === 'update' || operation === 'delete';
}
