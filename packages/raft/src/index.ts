export { decodeBase, encodeBase } from './codec/base-codec.ts';
export { decodeMessage } from './codec/message-decoding.ts';
export { encodeInPieces, encodeMessage } from './codec/message-encoding.ts';
export type { Apply, Effect, EffectKind, Persist, ReadFailure, RoleKind, Send } from './contract/effect.ts';
export type { Event } from './contract/event.ts';
export {
  type Append,
  type Channel,
  channelOf,
  type Heartbeat,
  type HeartbeatResponse,
  type Message,
  type ProposalRejection,
} from './contract/message.ts';
export type { Notice, NoticeKind } from './contract/notice.ts';
export { type RaftOptions, raftOptions } from './contract/options.ts';
export type { PeerStatus, RaftStatus } from './contract/status.ts';
export type { StoredState } from './contract/stored-state.ts';
export { inspect } from './core/inspection.ts';
export { createRaft, type RaftState } from './core/state.ts';
export { step } from './core/step.ts';
export { baseAfter } from './log/base-after.ts';
export { LogSummarizer, type LogSummary } from './log/log-summary.ts';
export { decodeConfiguration } from './membership/configuration-codec.ts';
export { checkHandshake, type Handshake } from './membership/handshake.ts';
export type { MembershipChange } from './membership/membership-change.ts';
export {
  type Configuration,
  emptyConfiguration,
  findMember,
  foundingConfiguration,
  isVoter,
  type Member,
} from './types/configuration.ts';
export { type Entry, entryKinds, noOrigin, type Origin, type Proposal, type ProposalId } from './types/entry.ts';
export { entryFrameHeaderBytes, entryOrigin, entryPayload, frameEntry, parseEntryFrame } from './types/entry-frame.ts';
export { type HardState, initialHardState, quarantined } from './types/hard-state.ts';
export { BrokenInvariant } from './types/invariant.ts';
export { indexAfter, type LogIndex, logIndex } from './types/log-index.ts';
export { type MemberId, memberId } from './types/member-id.ts';
export { foundingBase, type LogBase, type SnapshotMeta } from './types/snapshot.ts';
export { type Term, term } from './types/term.ts';
