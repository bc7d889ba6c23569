import { type Event, logIndex, memberId } from '@berth/raft';
import type { ToCore } from '../link/core-messages.ts';
import { unpackProposals } from '../link/proposal-packing.ts';

/** Converts a main-thread message to a Raft event. Returns undefined for messages that the driver handles itself. */
export function eventOf(message: ToCore): Event | undefined {
  switch (message.kind) {
    case 'propose':
      return { kind: 'propose', proposals: unpackProposals(message) };
    case 'snapshot-damaged':
      return message;
    case 'read':
      return { kind: 'read', id: message.id };
    case 'applied':
    case 'checkpointed':
      return { kind: message.kind, index: logIndex(message.index) };
    case 'snapshot-opened':
      return { ...message, to: memberId(message.to), index: logIndex(message.index) };
    case 'snapshot-unavailable':
      return { kind: message.kind, to: memberId(message.to) };
    case 'chunk-loaded':
      return { ...message, to: memberId(message.to) };
    case 'snapshot-staged':
      return { kind: message.kind, snapshotId: message.snapshotId };
    default:
      return undefined;
  }
}
