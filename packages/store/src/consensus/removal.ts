import { type Configuration, findMember, type MemberId } from '@berth/raft';

/**
 * Whether a committed configuration shows that this member was removed. The result is final however old the
 * configuration is, because IDs are never reused (rule 44). An ID that has not been assigned yet does not count: its
 * owner may know a newer configuration.
 */
export function wasRemoved(configuration: Configuration, id: MemberId): boolean {
  return id < configuration.nextMemberId && findMember(configuration, id) === undefined;
}
