import {
  addressPoolsKey,
  allNodeAddresses,
  isIpv4,
  type LoadBalancerPool,
  loadBalancerPools,
  resources,
} from '@berth/api';
import type { ClaimRecord } from '../claim-record.ts';
import type { View } from '../controller.ts';
import { type OwnGateway, ownGateways } from './balancers.ts';
import { nodesForClients } from './node-addresses.ts';

/**
 * The ConfigMap in `kube-system` that records the holder of each port of the nodes, such as `80.TCP`, and of each pool
 * address. A Service's status cannot do that, because it is empty while no node serves the Service.
 */
export const balancerClaimsName = 'berth-load-balancer-claims';

/** What decisions about ports and addresses are made from. */
export interface ClaimState {
  readonly view: Pick<View, 'of'>;
  readonly recorded: ClaimRecord;
  /** The recorded pool address of each holder. */
  readonly addresses: ReadonlyMap<string, string>;
  /** The holders of recorded ports. */
  readonly onNodes: ReadonlySet<string>;
  readonly gateways: ReadonlyMap<string, OwnGateway>;
  readonly pools: readonly LoadBalancerPool[];
  readonly nodeIps: ReadonlySet<string>;
}

export function claimState(view: Pick<View, 'of'>): ClaimState {
  const configMaps = view.of(resources.configMaps);
  const recorded = configMaps.get(`kube-system/${balancerClaimsName}`)?.data ?? {};
  const entries = Object.keys(recorded).map((key) => [key, recorded[key] as string] as const);
  const byType = Map.groupBy(entries, ([key]) => (/^\d+\.[A-Z]+$/.test(key) ? 'port' : isIpv4(key) && 'address'));
  const nodes = nodesForClients(view);
  return {
    view,
    recorded,
    addresses: new Map(byType.get('address')?.map(([address, holder]) => [holder, address])),
    onNodes: new Set(byType.get('port')?.map(([, holder]) => holder)),
    gateways: ownGateways(view),
    pools: loadBalancerPools(configMaps.get(addressPoolsKey)),
    nodeIps: allNodeAddresses(nodes),
  };
}
