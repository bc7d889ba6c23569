import { isIP } from 'node:net';
import type { ApiServerAddress } from '@berth/controllers';
import type { MemberAddress, MemberStatus, Members, Store } from '@berth/store';

/** The servers that this server knows, sorted by name. The list always includes this server. */
export function serverList(store: Pick<Store, 'status'>, self: MemberAddress): readonly MemberAddress[] {
  const { leadership, members } = store.status();
  const known = new Map<string, MemberAddress>([[self.name, self]]);
  // A store without its own membership (etcd) still knows the leader.
  if (leadership.kind === 'follower') known.set(leadership.leader.name, leadership.leader);
  for (const member of members) known.set(member.name, member);
  return [...known.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * The endpoints at which pods reach the API. Servers that advertise a host name are omitted, because endpoints must be
 * IP addresses.
 */
export function apiServerAddresses(
  store: Pick<Store, 'status'>,
  self: MemberAddress,
  members?: Pick<Members, 'list'>,
): () => readonly ApiServerAddress[] {
  return () =>
    serverList(store, self).flatMap(({ apiAddress, name }) => {
      const peer = name === self.name ? undefined : members?.list().find((member) => member.name === name);
      const reach = peer && { isReachable: peer.unreachable === undefined };
      const at = apiAddress.lastIndexOf(':');
      const ip = apiAddress.slice(0, at).replace(/^\[(.*)\]$/, '$1');
      return isIP(ip) === 0 ? [] : [{ ip, port: Number(apiAddress.slice(at + 1)), ...reach }];
    });
}

/** `host:port`, with brackets around an IPv6 address. */
export function hostAndPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The other members to which this server could transfer the leadership. */
export function successorsAmong(members: readonly MemberStatus[], ownMemberId: string): readonly MemberStatus[] {
  return members.filter(
    ({ memberId, role, unreachable }) => role === 'voter' && memberId !== ownMemberId && unreachable === undefined,
  );
}
