import type { Configuration, Member } from '@berth/raft';
import type { MemberAddress, StoreStatus } from './store.ts';

/** A member's name and addresses in the replicated configuration. The Raft core carries it as an opaque string. */
export interface MemberRecord {
  /** The server's name, unique in the cluster. */
  readonly name: string;
  /** `host:port` of HTTPS API, agent gateway and consensus peer port. */
  readonly apiAddress: string;
  readonly gatewayAddress: string;
  readonly peerAddress: string;
  /** `host:port` at which nodes outside its network reach it, if it has a public address. */
  readonly publicApiAddress?: string | undefined;
  readonly publicGatewayAddress?: string | undefined;
  /** False for a permanent learner: a replica for local reads, or a demoted member. */
  readonly promote: boolean;
}

export function encodeAddress(record: MemberRecord): string {
  const { name, apiAddress, gatewayAddress, peerAddress, promote } = record;
  return JSON.stringify({ name, apiAddress, gatewayAddress, peerAddress, promote, ...publicAddresses(record) });
}

/** Does not validate: the string was written by a member of this cluster. */
export function decodeAddress(address: string): MemberRecord {
  return JSON.parse(address) as MemberRecord;
}

export function memberAddress({ id, address }: Member): MemberAddress {
  const record = decodeAddress(address);
  const { name, apiAddress, gatewayAddress, peerAddress } = record;
  return { memberId: String(id), name, apiAddress, gatewayAddress, peerAddress, ...publicAddresses(record) };
}

function publicAddresses({
  publicApiAddress,
  publicGatewayAddress,
}: MemberRecord): Pick<MemberRecord, 'publicApiAddress' | 'publicGatewayAddress'> {
  return publicApiAddress === undefined ? {} : { publicApiAddress, publicGatewayAddress };
}

/** Every request reads the store's status. */
const knownMembers = new WeakMap<Configuration, StoreStatus['members']>();

export function statusMembers(configuration: Configuration): StoreStatus['members'] {
  const members =
    knownMembers.get(configuration) ??
    configuration.members.map((member) => ({
      ...memberAddress(member),
      role: configuration.learners.includes(member.id) ? ('learner' as const) : ('voter' as const),
    }));
  knownMembers.set(configuration, members);
  return members;
}
