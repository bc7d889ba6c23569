import { deepEqual, type Node, networkSettingsKey, PersistentMap, resources, type Stored } from '@berth/api';
import {
  acmeObjectNames,
  isNameServer,
  type PublicDnsEntry,
  type PublicHost,
  publicDnsSection,
  servingProxyOf,
} from '@berth/api/ingress';
import { dnsZone, publicHosts, publicZone, routeInputs } from '@berth/controllers';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import { latestRoutes } from '../ingress/latest-routes.ts';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

const { configMaps, nodes } = resources;
const inputs: ReadonlySet<string> = new Set(routeInputs);
const noEntries: ReadonlyMap<string, PublicDnsEntry> = new Map();

/** Sends the public zone to the name servers. The key of a host is its name, and only those keys contain a dot. */
export const publicDnsProvider: OpenSectionProvider = (context) => {
  const { cache } = context;
  const latest = latestRoutes(context, () => publicHosts(cache));
  let entries = new PersistentMap<PublicDnsEntry>();
  let hosts = new PersistentMap<PublicHost>();
  let common = noEntries;
  let isCommonStale = true;
  const update = (zone: string): PersistentMap<PublicDnsEntry> => {
    const before = { hosts, common };
    hosts = latest() ?? publicHosts(cache);
    if (isCommonStale) common = commonEntries(cache, zone);
    isCommonStale = false;
    const keys = [
      ...hosts.changedKeys(before.hosts),
      ...(common === before.common ? [] : [...before.common.keys(), ...common.keys()]),
    ];
    const changes = keys.map((key) => [key, hosts.get(key) ?? common.get(key)] as const);
    entries = entries.with(changes.filter(([key, entry]) => !deepEqual(entries.get(key), entry)));
    return entries;
  };
  return {
    section: publicDnsSection,
    concerns({ resource, key, before, after }) {
      const isNode = resource === nodes.resource;
      if (!isNode && !inputs.has(resource)) return false;
      if (key !== networkSettingsKey && dnsZone(cache) === undefined) return false;
      if (isNode && deepEqual(nodeFacts(before), nodeFacts(after))) return false;
      isCommonStale ||= isNode || key.startsWith('kube-system/');
      return true;
    },
    isReady: () => dnsZone(cache) === undefined || latest() !== undefined,
    build() {
      const zone = dnsZone(cache);
      let built: PersistentMap<PublicDnsEntry> | undefined;
      return (nodeName) => {
        const node = cache.of(nodes).get(nodeName);
        if (zone === undefined || node === undefined || !isNameServer(node)) return noEntries;
        built ??= update(zone);
        return built;
      };
    },
  };
};

function commonEntries(cache: ObjectCache, zone: string): ReadonlyMap<string, PublicDnsEntry> {
  const entries = new Map<string, PublicDnsEntry>([['zone', publicZone(cache, zone)]]);
  const { data = {} } = cache.of(configMaps).get(`kube-system/${acmeObjectNames.dnsChallenges}`) ?? {};
  for (const [value, name] of Object.entries(data))
    entries.set(`challenge ${value}`, { kind: 'challenge', name, value });
  return entries;
}

function nodeFacts(object: ObjectChange['after']): unknown {
  const node = object as Stored<Node> | undefined;
  const { annotations, deletionTimestamp, labels } = node?.metadata ?? {};
  return node && [annotations, deletionTimestamp, labels, node.status?.addresses, servingProxyOf(node) !== undefined];
}
