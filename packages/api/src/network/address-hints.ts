import { isIpv4 } from '../text/ip-address.ts';
import { parseIpv4 } from '../text/ipv4.ts';
import { addressPoolsKey, type LoadBalancerPool, poolContains } from './address-pools.ts';

/** The annotations of MetalLB, Cilium and kube-vip that request an address. */
export const foreignAddressAnnotations: readonly string[] = [
  'metallb.io/loadBalancerIPs',
  'metallb.universe.tf/loadBalancerIPs',
  'lbipam.cilium.io/ips',
  'io.cilium/lb-ipam-ips',
  'kube-vip.io/loadbalancerIPs',
];
export const foreignPoolAnnotations: readonly string[] = [
  'metallb.io/address-pool',
  'metallb.universe.tf/address-pool',
];

const otherBalancers =
  /^(?:metallb\.(?:io|universe\.tf)\/|lbipam\.cilium\.io\/|io\.cilium\/lb-ipam|kube-vip\.io\/|purelb\.io\/)/;
/** What those load balancers write themselves. */
const theirState = /\/(?:ip-allocated-from-pool|vipHost|allocated-(?:by|from))$/;
const cloudBalancers = /load-?balancer|elb|[./-]lb[./-]|ip-type/i;
const restrictingKey =
  /internal|private$|disable-public|source-ranges|allowed-(?:ip|service)|allow-rules|firewall-acl/i;

/** Further annotations are named once these are corrected. */
const warningsMax = 3;

/** What the annotations of other load balancers ask for, as far as the pools can provide it. */
export interface AddressHints {
  readonly address: string | undefined;
  readonly pool: string | undefined;
  /** An annotation asks for a certain place or for fewer clients. */
  readonly isNarrowing: boolean;
  /** One for each annotation that has no effect. */
  readonly warnings: readonly string[];
}

/** `isRestricted`: the object has source ranges or names a pool, so "internal" needs no warning. */
export function addressHints(
  all: Readonly<Record<string, string>>,
  pools: readonly LoadBalancerPool[],
  { isRestricted }: { readonly isRestricted: boolean },
): AddressHints {
  let [address, pool]: (string | undefined)[] = [];
  const warnings: string[] = [];
  for (const [key, value] of Object.entries(all)) {
    const warn = (text: string) =>
      warnings.push(`annotation ${key} is ${JSON.stringify(value.slice(0, 100))}, ${text}`);
    if (foreignAddressAnnotations.includes(key)) {
      const listed = value.split(',', 8).map((each) => each.trim());
      address ??= listed.find((ip) => isIpv4(ip) && pools.some((each) => poolContains(each, parseIpv4(ip))));
      if (address === undefined)
        warn(`but no pool has that address; add it to a pool in the ConfigMap ${addressPoolsKey}`);
      else if (listed.some((ip) => ip !== address)) warn(`but only ${address} is used; remove the other addresses`);
    } else if (foreignPoolAnnotations.includes(key)) {
      if (pools.some(({ name }) => name === value)) pool ??= value;
      else warn(`but no pool has that name; add the pool to the ConfigMap ${addressPoolsKey}`);
    } else if (otherBalancers.test(key)) {
      if (!theirState.test(key)) warn('but Berth does not support it, and shares no pool address; remove it');
    } else if (!isRestricted && asksForRestriction(key, value))
      warn(
        'but restricts no client; name an internal pool with berth.dev/address-pool, or set loadBalancerSourceRanges on the Service',
      );
  }
  const isNarrowing = Object.entries(all).some(
    ([key, value]) =>
      foreignAddressAnnotations.includes(key) ||
      foreignPoolAnnotations.includes(key) ||
      (!isRestricted && asksForRestriction(key, value)),
  );
  return { address, pool, isNarrowing, warnings: warnings.slice(0, warningsMax) };
}

function asksForRestriction(key: string, value: string): boolean {
  if (!cloudBalancers.test(key)) return false;
  return /^(?:internal|intranet|private)$/i.test(value) || (restrictingKey.test(key) && value !== 'false');
}
