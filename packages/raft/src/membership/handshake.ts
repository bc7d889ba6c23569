import { type Configuration, findMember } from '../types/configuration.ts';
import type { MemberId } from '../types/member-id.ts';

/** Exchanged by two members before the first message on a connection (rule 44). */
export interface Handshake {
  readonly clusterId: string;
  readonly member: MemberId;
  /** The member that the connection is meant for. */
  readonly peer: MemberId;
  readonly directory: string;
  readonly incarnation: number;
  /** Versions of the message codec the sender understands, inclusive. */
  readonly protocolMin: number;
  readonly protocolMax: number;
}

export interface HandshakeRejection {
  readonly reason: 'other-cluster' | 'other-member' | 'other-directory' | 'no-common-protocol';
  /** For the operator of the rejected process: what was found and what to do. */
  readonly message: string;
}

/**
 * Checks whether `mine` may talk to the process that sent `theirs`. `configuration` is the active local one. A member
 * that is not in it is accepted, because it may have been added later.
 */
export function checkHandshake(
  mine: Handshake,
  theirs: Handshake,
  configuration: Configuration,
): HandshakeRejection | undefined {
  if (theirs.clusterId !== mine.clusterId) {
    return {
      reason: 'other-cluster',
      message: `member ${theirs.member} belongs to cluster ${theirs.clusterId}, this is ${mine.clusterId}: check the address it was given`,
    };
  }
  if (theirs.peer !== mine.member) {
    return {
      reason: 'other-member',
      message: `member ${theirs.member} expects member ${theirs.peer} here, but this is ${mine.member}: its addresses are out of date`,
    };
  }
  const known = findMember(configuration, theirs.member);
  if (known !== undefined && known.directory !== theirs.directory) {
    return {
      reason: 'other-directory',
      message:
        `member ${theirs.member} has data directory ${theirs.directory}, but joined with ${known.directory}: ` +
        'a server that lost its data may not come back under its old id; remove the member and join again as a new one',
    };
  }
  if (theirs.protocolMax < mine.protocolMin || theirs.protocolMin > mine.protocolMax) {
    return {
      reason: 'no-common-protocol',
      message: `member ${theirs.member} speaks protocol ${theirs.protocolMin} to ${theirs.protocolMax}, this one ${mine.protocolMin} to ${mine.protocolMax}: upgrade one version at a time`,
    };
  }
  return undefined;
}
