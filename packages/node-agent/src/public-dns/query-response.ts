import { AUTHORITATIVE_ANSWER, encode, TRUNCATED_RESPONSE } from 'dns-packet';
import { optRecords, readEdns, responseBytesMax, responseCodes } from '../dns/edns.ts';
import { encodeResponse } from '../dns/response-encoding.ts';
import type { Question, ZoneAnswer } from './zone-answer.ts';

const headerBytes = 12;
const nameBytesMax = 255;
const flag = { response: 0x8000, opcode: 0x7800, recursionDesired: 0x0100, checkingDisabled: 0x0010 };
/** ANY gets one set of records (RFC 8482). */
const types: Readonly<Record<number, Question['type']>> = {
  1: 'A',
  2: 'NS',
  6: 'SOA',
  16: 'TXT',
  28: 'AAAA',
  255: 'A',
};
const transferTypes: readonly number[] = [251, 252];
const [internetClass, optType, optBytes] = [1, 41, 11];

/** `limited` is UDP from a source that is over its rate. It is asked to use TCP. */
export type Transport = 'udp' | 'tcp' | 'limited';

export interface Response {
  readonly bytes: Uint8Array;
  readonly code: keyof typeof responseCodes;
}

interface Query extends Question {
  /** The offset after the question. */
  readonly end: number;
  readonly isRefused: boolean;
}

/** Undefined for a message that must get no response. */
export function respond(
  message: Buffer,
  transport: Transport,
  answer: (question: Question) => ZoneAnswer,
): Response | undefined {
  if (message.length < headerBytes || (message.readUInt16BE(2) & flag.response) !== 0) return undefined;
  const flags = message.readUInt16BE(2) & (flag.opcode | flag.recursionDesired | flag.checkingDisabled);
  const [query, edns] = [parseQuery(message), readEdns(message)];
  const header = (code: Response['code'], more: number) => ({
    type: 'response' as const,
    id: message.readUInt16BE(0),
    flags: flags | more | (responseCodes[code] & 0xf),
    additionals: optRecords(edns, responseCodes[code]),
  });
  const error = edns?.error ?? ((flags & flag.opcode) === 0 ? undefined : 'NOTIMP');
  if (query === undefined) return { bytes: encode(header(error ?? 'FORMERR', 0)), code: error ?? 'FORMERR' };
  const isLimited = transport === 'limited';
  const unanswered = error ?? (isLimited ? 'NOERROR' : query.isRefused ? 'REFUSED' : undefined);
  const { code, ...records } = unanswered === undefined ? answer(query) : ({ code: unanswered } as const);
  const authority = code === 'NOERROR' || code === 'NXDOMAIN' ? AUTHORITATIVE_ANSWER : 0;
  const bytes = encodeResponse(
    {
      ...header(code, isLimited ? TRUNCATED_RESPONSE : authority),
      questions: [{ name: query.name, type: 'A' }],
      ...records,
    },
    responseBytesMax(edns, isLimited ? 'udp' : transport),
  );
  // The records point to the question, so they get its case too.
  bytes.set(message.subarray(headerBytes, query.end), headerBytes);
  return { bytes, code };
}

/**
 * Reads a query with one question. dns-packet would decode thousands of records for one datagram, and cannot
 * represent a label with a dot or with bytes that are not UTF-8. Here, such a byte becomes `?`, which no entry has.
 */
function parseQuery(message: Buffer): Query | undefined {
  const additionals = message.readUInt16BE(10);
  if (message.readUInt16BE(4) !== 1 || message.readUInt32BE(6) !== 0 || additionals > 1) return undefined;
  const labels: string[] = [];
  let at = headerBytes;
  for (let length = message[at]; length !== 0; length = message[at]) {
    if (length === undefined || length > 63 || at + length + 2 > headerBytes + nameBytesMax) return undefined;
    labels.push(message.toString('latin1', at + 1, at + 1 + length).replace(/[^\w*-]/g, '?'));
    at += length + 1;
  }
  const end = at + 5;
  if (message.length < end + additionals * optBytes) return undefined;
  if (additionals === 1 && message.readUIntBE(end, 3) !== optType) return undefined;
  const type = message.readUInt16BE(at + 1);
  return {
    name: labels.join('.').toLowerCase(),
    type: types[type] ?? 'other',
    end,
    isRefused: message.readUInt16BE(at + 3) !== internetClass || transferTypes.includes(type),
  };
}
