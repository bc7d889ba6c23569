import { type Node, resources, type ServiceCIDR } from '@berth/api';
import { storageKey, storageRange } from '@berth/registry';
import type { KeyRange, KeyValue } from '@berth/store';
import type { ClusterSettings } from '../join/join-messages.ts';

/** The networks and the domain of the cluster as JSON. They are in the store so that every snapshot carries them. */
export const settingsKey = '/berth/settings';

export const settingFlags: Readonly<Record<keyof ClusterSettings, string>> = {
  podCidr: '--pod-cidr',
  serviceCidr: '--service-cidr',
  clusterDomain: '--cluster-domain',
};

export const settingNames = Object.keys(settingFlags) as readonly (keyof ClusterSettings)[];

/** The cluster settings that are found in a store. */
export interface StoredSettings {
  /** A store of an earlier version has no settings record, so only its service network is known. */
  readonly settings: Partial<ClusterSettings>;
  /** The pod networks of the nodes. */
  readonly nodeCidrs: readonly string[];
}

export function storedSettings(valuesIn: (range: KeyRange) => readonly KeyValue[]): StoredSettings {
  const objectsIn = <T>(range: KeyRange): readonly T[] => valuesIn(range).map((kv) => parsed<T>(kv));
  const [recorded] = objectsIn<ClusterSettings>({ from: settingsKey });
  if (recorded !== undefined) return { settings: recorded, nodeCidrs: [] };
  const [services] = objectsIn<ServiceCIDR>({ from: storageKey(resources.serviceCidrs, { name: 'kubernetes' }) });
  const serviceCidr = services?.spec?.cidrs?.[0];
  const nodes = objectsIn<Node>(storageRange(resources.nodes));
  return {
    settings: serviceCidr === undefined ? {} : { serviceCidr },
    nodeCidrs: nodes.flatMap(({ spec }) => spec.podCIDR ?? []),
  };
}

export function parsed<T>({ value }: KeyValue): T {
  return JSON.parse(Buffer.from(value).toString()) as T;
}

/** The first setting that is set in both and has different values. */
export function differingSetting(
  a: Partial<ClusterSettings>,
  b: Partial<ClusterSettings>,
): keyof ClusterSettings | undefined {
  return settingNames.find((name) => a[name] !== undefined && b[name] !== undefined && a[name] !== b[name]);
}
