import type { Append, Forward, ForwardRejected, Message, MessageKind } from '../contract/message.ts';
import { WireWriter } from '../wire/wire-writer.ts';
import { writeBase } from './base-codec.ts';
import { messageCodes, messageLayoutVersion, rejectionCodes, statusCodes } from './message-codes.ts';

/**
 * The wire form of a message. Deterministic. Every message begins with: layout version (1 byte), kind (1), then from, to, incarnation and
 * term in 8 bytes each; what follows depends on the kind. Numbers are big-endian.
 */
export function encodeMessage(message: Message): Uint8Array {
  const writer = writeHeader(message, capacity(message));
  const write = writers[message.kind] as (writer: WireWriter, message: Message) => void;
  write(writer, message);
  return writer.finish();
}

/**
 * The same bytes in pieces, for callers that concatenate them anyway. Entries, which are most of the traffic, are
 * returned as the log's own frames without copying.
 */
export function encodeInPieces(message: Message): readonly Uint8Array[] {
  if (message.kind !== 'append') return [encodeMessage(message)];
  const writer = writeHeader(message, headBytes);
  writeAppendHead(writer, message);
  return [writer.finish(), ...message.entries.map(({ frame }) => frame)];
}

/** Upper bound of a message's size without its entries, proposals, data and configurations. */
const headBytes = 128;

function writeHeader(message: Message, capacityBytes: number): WireWriter {
  const writer = new WireWriter(capacityBytes);
  writer.byte(messageLayoutVersion);
  writer.byte(messageCodes[message.kind]);
  writer.uint64(message.from);
  writer.uint64(message.to);
  writer.uint64(message.incarnation);
  writer.uint64(message.term);
  return writer;
}

type Writers = { readonly [K in MessageKind]: (writer: WireWriter, message: Extract<Message, { kind: K }>) => void };

const writers: Writers = {
  'pre-vote-request': (writer, message) => {
    writer.uint64(message.lastIndex);
    writer.uint64(message.lastTerm);
  },
  'pre-vote-response': (writer, message) => {
    writer.uint64(message.candidateTerm);
    writer.flag(message.granted);
  },
  'vote-request': (writer, message) => {
    writer.uint64(message.lastIndex);
    writer.uint64(message.lastTerm);
    writer.flag(message.transfer);
  },
  'vote-response': (writer, message) => writer.flag(message.granted),
  append: writeAppend,
  'append-accepted': (writer, message) => {
    writer.flag(message.quarantined);
    writer.uint64(message.matchIndex);
    writer.uint64(message.lastIndex);
  },
  'append-rejected': (writer, message) => {
    writer.flag(message.quarantined);
    writer.uint64(message.rejectedIndex);
    writer.uint64(message.hintIndex);
    writer.uint64(message.hintTerm);
    writer.uint64(message.lastIndex);
  },
  'commit-notice': (writer, message) => writer.uint64(message.commit),
  heartbeat: (writer, message) => {
    writer.uint64(message.commit);
    writer.uint64(message.round);
    writer.flag(message.lostPromise);
  },
  'heartbeat-response': (writer, message) => {
    writer.flag(message.quarantined);
    writer.uint64(message.round);
    writer.uint32(message.supportedFeatureLevel);
    writer.flag(message.diskLow);
  },
  'snapshot-offer': (writer, message) => {
    writer.uint64(message.snapshot.snapshotId);
    writeBase(writer, message.snapshot.base);
  },
  'snapshot-chunk': (writer, message) => {
    writer.uint64(message.snapshotId);
    writer.uint64(message.offset);
    writer.uint32(message.checksum);
    writer.flag(message.last);
    writer.blob(message.data);
  },
  'snapshot-progress': (writer, message) => {
    writer.flag(message.quarantined);
    writer.uint64(message.snapshotId);
    writer.byte(statusCodes[message.status]);
    writer.uint64(message.nextOffset);
    writer.uint64(message.matchIndex);
  },
  'read-request': (writer, message) => writer.uint64(message.token),
  'read-response': (writer, message) => {
    writer.uint64(message.token);
    writer.uint64(message.requester);
    writer.flag(message.index !== undefined);
    writer.uint64(message.index ?? 0);
  },
  forward: writeForward,
  'forward-rejected': writeForwardRejected,
  'timeout-now': () => undefined,
  'newer-term': () => undefined,
  removed: (writer, message) => writer.uint64(message.configurationIndex),
};

function writeAppend(writer: WireWriter, message: Append): void {
  writeAppendHead(writer, message);
  for (const entry of message.entries) writer.raw(entry.frame);
}

function writeAppendHead(writer: WireWriter, message: Append): void {
  writer.uint64(message.previousIndex);
  writer.uint64(message.previousTerm);
  writer.uint64(message.commit);
  writer.uint32(message.entries.length);
}

function writeForward(writer: WireWriter, message: Forward): void {
  writer.uint32(message.proposals.length);
  for (const proposal of message.proposals) {
    writer.uint64(proposal.session);
    writer.uint64(proposal.sequence);
    writer.uint64(proposal.ackedBelow);
    writer.blob(proposal.payload);
  }
}

function writeForwardRejected(writer: WireWriter, message: ForwardRejected): void {
  writer.byte(rejectionCodes[message.reason]);
  writer.uint32(message.ids.length);
  for (const id of message.ids) {
    writer.uint64(id.session);
    writer.uint64(id.sequence);
  }
}

function capacity(message: Message): number {
  let bytes = headBytes;
  if (message.kind === 'append') for (const entry of message.entries) bytes += entry.frame.length;
  else if (message.kind === 'forward') for (const proposal of message.proposals) bytes += proposal.payload.length + 28;
  else if (message.kind === 'snapshot-chunk') bytes += message.data.length;
  return bytes;
}
