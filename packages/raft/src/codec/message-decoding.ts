import type { Envelope, Message, MessageKind } from '../contract/message.ts';
import type { Entry, Proposal, ProposalId } from '../types/entry.ts';
import { type Checksum, entryFrameOverheadBytes, parseEntryFrame } from '../types/entry-frame.ts';
import { type LogIndex, logIndex } from '../types/log-index.ts';
import { type MemberId, memberId } from '../types/member-id.ts';
import { type Term, term } from '../types/term.ts';
import { WireError, WireReader } from '../wire/wire-reader.ts';
import { readBase } from './base-codec.ts';
import { keyOf, messageCodes, messageLayoutVersion, rejectionCodes, statusCodes } from './message-codes.ts';

/** Never throws, whatever the bytes. */
export type DecodedMessage =
  { readonly ok: true; readonly message: Message } | { readonly ok: false; readonly fault: string };

/**
 * Decodes the output of `encodeMessage` and verifies lengths, ranges, entry order and checksums. Entries and chunks in
 * the result are views of `bytes`, so the buffer must not be modified afterwards and should not be a slice of a large
 * pool.
 */
export function decodeMessage(bytes: Uint8Array, checksum: Checksum): DecodedMessage {
  try {
    const reader = new WireReader(bytes);
    const version = reader.byte();
    if (version !== messageLayoutVersion) throw new WireError(`unknown message layout ${version}`);
    const code = reader.byte();
    const kind = keyOf(messageCodes, code);
    if (kind === undefined) throw new WireError(`unknown message kind ${code}`);
    const envelope = {
      from: readMember(reader),
      to: readMember(reader),
      incarnation: reader.uint64(),
      term: term(reader.uint64()),
    };
    const message = readers[kind](reader, envelope, { bytes, checksum });
    reader.end();
    return { ok: true, message };
  } catch (error) {
    if (error instanceof WireError) return { ok: false, fault: error.message };
    throw error;
  }
}

interface Source {
  readonly bytes: Uint8Array;
  readonly checksum: Checksum;
}

type Readers = {
  readonly [K in MessageKind]: (
    reader: WireReader,
    envelope: Envelope,
    source: Source,
  ) => Extract<Message, { kind: K }>;
};

const readers: Readers = {
  'pre-vote-request': (reader, envelope) => ({
    kind: 'pre-vote-request',
    ...envelope,
    lastIndex: readIndex(reader),
    lastTerm: readTerm(reader),
  }),
  'pre-vote-response': (reader, envelope) => ({
    kind: 'pre-vote-response',
    ...envelope,
    candidateTerm: readTerm(reader),
    granted: reader.flag(),
  }),
  'vote-request': (reader, envelope) => ({
    kind: 'vote-request',
    ...envelope,
    lastIndex: readIndex(reader),
    lastTerm: readTerm(reader),
    transfer: reader.flag(),
  }),
  'vote-response': (reader, envelope) => ({ kind: 'vote-response', ...envelope, granted: reader.flag() }),
  append: (reader, envelope, source) => {
    const previousIndex = readIndex(reader);
    const previousTerm = readTerm(reader);
    const commit = readIndex(reader);
    const entries = readEntries(reader, source, previousIndex, previousTerm, envelope.term);
    return { kind: 'append', ...envelope, previousIndex, previousTerm, commit, entries };
  },
  'append-accepted': (reader, envelope) => ({
    kind: 'append-accepted',
    ...envelope,
    quarantined: reader.flag(),
    matchIndex: readIndex(reader),
    lastIndex: readIndex(reader),
  }),
  'append-rejected': (reader, envelope) => ({
    kind: 'append-rejected',
    ...envelope,
    quarantined: reader.flag(),
    rejectedIndex: readIndex(reader),
    hintIndex: readIndex(reader),
    hintTerm: readTerm(reader),
    lastIndex: readIndex(reader),
  }),
  'commit-notice': (reader, envelope) => ({ kind: 'commit-notice', ...envelope, commit: readIndex(reader) }),
  heartbeat: (reader, envelope) => ({
    kind: 'heartbeat',
    ...envelope,
    commit: readIndex(reader),
    round: reader.uint64(),
    lostPromise: reader.flag(),
  }),
  'heartbeat-response': (reader, envelope) => ({
    kind: 'heartbeat-response',
    ...envelope,
    quarantined: reader.flag(),
    round: reader.uint64(),
    supportedFeatureLevel: reader.uint32(),
    diskLow: reader.flag(),
  }),
  'snapshot-offer': (reader, envelope) => ({
    kind: 'snapshot-offer',
    ...envelope,
    snapshot: { snapshotId: reader.uint64(), base: readBase(reader) },
  }),
  'snapshot-chunk': (reader, envelope) => ({
    kind: 'snapshot-chunk',
    ...envelope,
    snapshotId: reader.uint64(),
    offset: reader.uint64(),
    checksum: reader.uint32(),
    last: reader.flag(),
    data: reader.blob(),
  }),
  'snapshot-progress': (reader, envelope) => ({
    kind: 'snapshot-progress',
    ...envelope,
    quarantined: reader.flag(),
    snapshotId: reader.uint64(),
    status: readCode(reader, statusCodes, 'snapshot status'),
    nextOffset: reader.uint64(),
    matchIndex: readIndex(reader),
  }),
  'read-request': (reader, envelope) => ({ kind: 'read-request', ...envelope, token: reader.uint64() }),
  'read-response': (reader, envelope) => {
    const token = reader.uint64();
    const requester = reader.uint64();
    const confirmed = reader.flag();
    const index = readIndex(reader);
    return { kind: 'read-response', ...envelope, token, requester, index: confirmed ? index : undefined };
  },
  forward: (reader, envelope) => ({ kind: 'forward', ...envelope, proposals: readProposals(reader) }),
  'forward-rejected': (reader, envelope) => ({
    kind: 'forward-rejected',
    ...envelope,
    reason: readCode(reader, rejectionCodes, 'rejection'),
    ids: readProposalIds(reader),
  }),
  'timeout-now': (_reader, envelope) => ({ kind: 'timeout-now', ...envelope }),
  'newer-term': (_reader, envelope) => ({ kind: 'newer-term', ...envelope }),
  removed: (reader, envelope) => ({ kind: 'removed', ...envelope, configurationIndex: readIndex(reader) }),
};

/** Reads frames with consecutive indexes, and terms that never decrease and never exceed the leader's. */
function readEntries(
  reader: WireReader,
  source: Source,
  previousIndex: number,
  previousTerm: number,
  leaderTerm: number,
): Entry[] {
  const count = reader.count(entryFrameOverheadBytes);
  const entries: Entry[] = [];
  let lastTerm = previousTerm;
  for (let i = 0; i < count; i++) {
    const parsed = parseEntryFrame(source.bytes, reader.position, source.checksum);
    if (!parsed.ok) throw new WireError(parsed.fault);
    const { entry } = parsed;
    if (entry.index !== previousIndex + 1 + i) {
      throw new WireError(`expected entry ${previousIndex + 1 + i}, got entry ${entry.index}`);
    }
    if (entry.term < lastTerm || entry.term > leaderTerm) {
      throw new WireError(`entry ${entry.index} has term ${entry.term} after ${lastTerm}, sent in term ${leaderTerm}`);
    }
    lastTerm = entry.term;
    reader.skip(entry.frame.length);
    entries.push(entry);
  }
  return entries;
}

function readProposals(reader: WireReader): Proposal[] {
  const count = reader.count(28);
  const proposals: Proposal[] = [];
  for (let i = 0; i < count; i++) {
    proposals.push({
      session: reader.uint64(),
      sequence: reader.uint64(),
      ackedBelow: reader.uint64(),
      payload: reader.blob(),
    });
  }
  return proposals;
}

function readProposalIds(reader: WireReader): ProposalId[] {
  const count = reader.count(16);
  const ids: ProposalId[] = [];
  for (let i = 0; i < count; i++) ids.push({ session: reader.uint64(), sequence: reader.uint64() });
  return ids;
}

function readMember(reader: WireReader): MemberId {
  const value = reader.uint64();
  if (value < 1) throw new WireError('a member id starts at 1');
  return memberId(value);
}

function readIndex(reader: WireReader): LogIndex {
  return logIndex(reader.uint64());
}

function readTerm(reader: WireReader): Term {
  return term(reader.uint64());
}

function readCode<K extends string>(reader: WireReader, codes: Readonly<Record<K, number>>, what: string): K {
  const code = reader.byte();
  const key = keyOf(codes, code);
  if (key === undefined) throw new WireError(`unknown ${what} ${code}`);
  return key;
}
