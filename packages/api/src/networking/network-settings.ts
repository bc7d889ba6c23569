import type { ConfigMap } from '../core/v1/config-map.ts';
import { formatCidr, parseCidr } from '../text/ipv4.ts';
import { checkDnsLabel } from '../text/name-format.ts';

/** Namespace and name of the ConfigMap that holds the cluster's network settings. */
export const networkSettingsKey = 'kube-system/berth-network';

export interface NetworkSettings {
  /** `off`: nodes reach each other's pods by plain routes only. */
  readonly overlay: 'on' | 'off';
  /** `audit`: nodes count the packets that a NetworkPolicy denies, and deliver them. */
  readonly policies: 'enforce' | 'audit';
  /** `explicit`: the built-in proxy serves only objects that name its class. */
  readonly ingress: 'on' | 'explicit' | 'off';
  /** `off`: only tunnels use the public addresses of nodes. Earlier releases reject this key, so it may be absent. */
  readonly publicAddresses: 'on' | 'off';
}

export const networkSettingValues: { readonly [Name in keyof NetworkSettings]: readonly NetworkSettings[Name][] } = {
  overlay: ['on', 'off'],
  policies: ['enforce', 'audit'],
  ingress: ['on', 'explicit', 'off'],
  publicAddresses: ['on', 'off'],
};

export const newClusterNetworkSettings: NetworkSettings = {
  overlay: 'on',
  policies: 'enforce',
  ingress: 'on',
  publicAddresses: 'on',
};

/** These settings leave the traffic of a cluster from an earlier release as it is. */
export const upgradedClusterNetworkSettings: NetworkSettings = {
  overlay: 'off',
  policies: 'audit',
  ingress: 'explicit',
  publicAddresses: 'off',
};

/** Reads the ConfigMap. Without it, and for an invalid value, an upgraded cluster's settings apply. */
export function networkSettings(configMap: Pick<ConfigMap, 'data'> | undefined): NetworkSettings {
  if (configMap === undefined) return upgradedClusterNetworkSettings;
  const read = <Name extends keyof NetworkSettings>(name: Name): NetworkSettings[Name] =>
    networkSettingValues[name].find((each) => each === configMap.data?.[name]) ?? upgradedClusterNetworkSettings[name];
  return {
    overlay: read('overlay'),
    policies: read('policies'),
    ingress: read('ingress'),
    publicAddresses: read('publicAddresses'),
  };
}

/** Leaves room for the name of a namespace's challenges. */
const dnsZoneLengthMax = 173;

export function checkDnsZone(text: string): string | undefined {
  if (text.length > dnsZoneLengthMax) return `must have at most ${dnsZoneLengthMax} characters`;
  const isName = /\.[a-z][^.]*$/.test(text) && text.split('.').every((label) => checkDnsLabel(label) === undefined);
  return isName ? undefined : 'must be a lower-case domain name with at least two labels, such as apps.example.com';
}

/** The zone of public DNS. Undefined while that is off. */
export function dnsZoneOf(configMap: Pick<ConfigMap, 'data'> | undefined): string | undefined {
  const { dnsZone } = configMap?.data ?? {};
  return dnsZone !== undefined && checkDnsZone(dnsZone) === undefined ? dnsZone : undefined;
}

const podClientRangesMax = 64;

/** The setting `podClients` names the machines outside the cluster that may connect to pod and cluster IPs. */
export function checkPodClients(text: string): string | undefined {
  if (text === 'none' || podClientRanges(text)?.length !== 0) return undefined;
  return `must be none, all, or up to ${podClientRangesMax} IPv4 networks, such as 192.0.2.0/24,198.51.100.7/32`;
}

/** Undefined if all machines may connect, as without the setting. An invalid value admits none. */
export function podClientRanges(text: string | undefined): readonly string[] | undefined {
  if (text === undefined || text === 'all') return undefined;
  const ranges = text === 'none' ? [] : text.split(',', podClientRangesMax + 1);
  try {
    return ranges.length > podClientRangesMax ? [] : ranges.map((range) => formatCidr(parseCidr(range.trim())));
  } catch {
    return [];
  }
}
