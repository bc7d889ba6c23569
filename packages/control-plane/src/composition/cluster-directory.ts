import { formatIpv4, parseCidr, resources } from '@berth/api';
import { storageKey } from '@berth/registry';
import type { MemberAddress, Store } from '@berth/store';
import { serverList } from '../cluster/server-list.ts';
import type { ClusterSettings } from '../join/join-messages.ts';
import type { ClusterDirectory } from '../join/join-service.ts';
import type { ServerStore } from './server-store.ts';

/** The first address of the service range belongs to the service `kubernetes`. */
export function kubernetesServiceIp({ serviceCidr }: ClusterSettings): string {
  return formatIpv4(parseCidr(serviceCidr).base + 1);
}

/** The names in every server certificate, for clients inside and outside the cluster. */
export function commonServerNames(settings: ClusterSettings): readonly string[] {
  return [
    'localhost',
    '127.0.0.1',
    '::1',
    'kubernetes',
    'kubernetes.default',
    'kubernetes.default.svc',
    `kubernetes.default.svc.${settings.clusterDomain}`,
    kubernetesServiceIp(settings),
  ];
}

/** The view of the cluster that the join service needs. */
export function clusterDirectory(
  { addMember, store }: Pick<ServerStore, 'addMember' | 'store'>,
  settings: ClusterSettings,
  self: MemberAddress,
): ClusterDirectory {
  return {
    clusterId: store.clusterId,
    settings,
    commonServerNames: commonServerNames(settings),
    servers: () => serverList(store, self),
    addServer: addMember,
    isPresent: async (kind, name) =>
      kind === 'node' ? await nodeExists(store, name) : store.status().members.some((member) => member.name === name),
  };
}

async function nodeExists(store: Pick<Store, 'range'>, name: string): Promise<boolean> {
  const from = storageKey(resources.nodes, { name });
  const { count } = await store.range({ from, countOnly: true, consistency: { kind: 'linearizable' } });
  return count > 0;
}
