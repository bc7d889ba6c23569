import type { MemberId } from './member-id.ts';

/**
 * A member's record. It is part of the replicated configuration, so that a new leader can reach all members (rule 45).
 */
export interface Member {
  readonly id: MemberId;
  /** The UUID of its data directory. A process that presents a different one is rejected (rule 44). */
  readonly directory: string;
  /** Opaque to the core: name and addresses, as the driver encodes them. At most 4 KiB of UTF-8. */
  readonly address: string;
  /** Preferred as leader: it waits [T, 2T) before it campaigns where others wait [2T, 3T). */
  readonly preferred: boolean;
}

/**
 * The cluster membership. While `outgoing` is not empty, the configuration is joint: elections, commits, reads and
 * CheckQuorum need a majority of `voters` **and** of `outgoing` (rule 39). All ID lists are ascending and without
 * duplicates.
 */
export interface Configuration {
  readonly voters: readonly MemberId[];
  /** Voters of the configuration being left; empty outside a joint change. */
  readonly outgoing: readonly MemberId[];
  /** Members that receive the log but do not count towards a quorum. */
  readonly learners: readonly MemberId[];
  /** Voters of `outgoing` that become learners when the joint change is left. */
  readonly learnersNext: readonly MemberId[];
  /** A record for everyone named above, ascending by id. */
  readonly members: readonly Member[];
  /** The smallest ID that may still be assigned. It only grows, so that no ID is used twice. */
  readonly nextMemberId: number;
}

/** The configuration of a joining member. It waits for the leader to contact it, and never campaigns. */
export const emptyConfiguration: Configuration = {
  voters: [],
  outgoing: [],
  learners: [],
  learnersNext: [],
  members: [],
  nextMemberId: 1,
};

/** The initial configuration of a cluster. All initial members must be given the same one. */
export function foundingConfiguration(voters: readonly Member[], learners: readonly Member[] = []): Configuration {
  const members = [...voters, ...learners].sort((a, b) => a.id - b.id);
  for (let i = 1; i < members.length; i++) {
    if (members[i - 1]?.id === members[i]?.id) throw new RangeError(`initial member ${members[i]?.id} is listed twice`);
  }
  return {
    voters: sortedIds(voters.map((member) => member.id)),
    outgoing: [],
    learners: sortedIds(learners.map((member) => member.id)),
    learnersNext: [],
    members,
    nextMemberId: (members.at(-1)?.id ?? 0) + 1,
  };
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}

/** Whether the member is a voter in either half of a joint configuration. */
export function isVoter(configuration: Configuration, id: MemberId): boolean {
  return configuration.voters.includes(id) || configuration.outgoing.includes(id);
}

export function findMember(configuration: Configuration, id: MemberId): Member | undefined {
  return configuration.members.find((member) => member.id === id);
}

export function sortedIds(ids: Iterable<MemberId>): MemberId[] {
  return [...ids].sort((a, b) => a - b);
}
