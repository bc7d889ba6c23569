import { type Answer, AUTHORITATIVE_ANSWER, TRUNCATED_RESPONSE } from 'dns-packet';
import { encodeResponse } from '../dns/response-encoding.ts';
import type { Question, ZoneAnswer } from './zone-answer.ts';

const headerBytes = 12;
const nameBytesMax = 255;
/** The largest responses. With the size for EDNS, a datagram is not fragmented. */
const bytesMax = { plain: 512, edns: 1_232, tcp: 65_535 };
const flag = { response: 0x8000, opcode: 0x7800, recursionDesired: 0x0100, checkingDisabled: 0x0010, dnssecOk: 0x8000 };
const codes = { NOERROR: 0, FORMERR: 1, SERVFAIL: 2, NXDOMAIN: 3, NOTIMP: 4, REFUSED: 5, BADVERS: 16 } as const;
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
  readonly code: keyof typeof codes;
}

interface Query extends Question {
  /** The offset after the question. */
  readonly end: number;
  readonly isRefused: boolean;
  readonly edns: { readonly bytes: number; readonly version: number; readonly flags: number } | undefined;
}

/** Undefined for a message that must get no response. */
export function respond(
  message: Buffer,
  transport: Transport,
  answer: (question: Question) => ZoneAnswer,
): Response | undefined {
  if (message.length < headerBytes || (message.readUInt16BE(2) & flag.response) !== 0) return undefined;
  const flags = message.readUInt16BE(2) & (flag.opcode | flag.recursionDesired | flag.checkingDisabled);
  if ((flags & flag.opcode) !== 0) return echo(message, headerBytes, flags, 'NOTIMP');
  const query = parseQuery(message);
  if (query === undefined) return echo(message, headerBytes, flags, 'FORMERR');
  const { edns, end, isRefused, name } = query;
  if (transport === 'limited') return echo(message, end, flags | TRUNCATED_RESPONSE, 'NOERROR');
  const refusal = (edns?.version ?? 0) > 0 ? 'BADVERS' : isRefused ? 'REFUSED' : undefined;
  const { code, ...records } = refusal === undefined ? answer(query) : ({ code: refusal } as const);
  const opt = { name: '.', type: 'OPT', udpPayloadSize: bytesMax.edns, extendedRcode: codes[code] >> 4 };
  const bytes = encodeResponse(
    {
      type: 'response',
      id: message.readUInt16BE(0),
      flags: flags | (codes[code] & 0xf) | (code === 'NOERROR' || code === 'NXDOMAIN' ? AUTHORITATIVE_ANSWER : 0),
      questions: [{ name, type: 'A' }],
      additionals: edns === undefined ? [] : [{ ...opt, flags: edns.flags & flag.dnssecOk } as Answer],
      ...records,
    },
    transport === 'tcp' ? bytesMax.tcp : Math.min(Math.max(edns?.bytes ?? 0, bytesMax.plain), bytesMax.edns),
  );
  // The records point to the question, so they get its case too.
  bytes.set(message.subarray(headerBytes, end), headerBytes);
  return { bytes, code };
}

/** The start of the query as a response without records. */
function echo(message: Buffer, end: number, flags: number, code: Response['code']): Response {
  const bytes = Buffer.from(message.subarray(0, end)).fill(0, 4, headerBytes);
  bytes.writeUInt16BE(flag.response | flags | codes[code], 2);
  bytes.writeUInt16BE(end > headerBytes ? 1 : 0, 4);
  return { bytes, code };
}

/**
 * Reads one question and an OPT record. dns-packet would decode thousands of records for one datagram, and cannot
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
    edns:
      additionals === 0
        ? undefined
        : {
            bytes: message.readUInt16BE(end + 3),
            version: message.readUInt8(end + 6),
            flags: message.readUInt16BE(end + 7),
          },
  };
}
