import type { Answer } from 'dns-packet';

export const responseCodes = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const;

/** The size limit for clients without EDNS (RFC 1035), and our own limit, which avoids fragmentation. */
const plainBytesMax = 512;
const udpBytesMax = 1_232;
const [headerBytes, optType, dnssecOk] = [12, 41, 0x8000];
/** An OPT record after this many questions and records is not found. */
const entriesMax = 16;

/** The OPT record of a query (RFC 6891). */
export interface Edns {
  readonly bytes: number;
  readonly flags: number;
  readonly error: 'FORMERR' | 'BADVERS' | undefined;
}

/** Also reads messages that are otherwise invalid, because their responses need the record too. The header must be whole. */
export function readEdns(message: Buffer): Edns | undefined {
  const questions = message.readUInt16BE(4);
  const firstAdditional = questions + message.readUInt16BE(6) + message.readUInt16BE(8);
  const entries = Math.min(firstAdditional + message.readUInt16BE(10), entriesMax);
  let edns: Edns | undefined;
  for (let index = 0, end = headerBytes; index < entries; index += 1) {
    const isRoot = message[end] === 0;
    const at = nameEnd(message, end);
    if (at + 10 > message.length) break;
    end = index < questions ? at + 4 : at + 10 + message.readUInt16BE(at + 8);
    if (index < firstAdditional || message.readUInt16BE(at) !== optType) continue;
    let option = at + 10;
    while (option + 4 <= Math.min(end, message.length)) option += 4 + message.readUInt16BE(option + 2);
    const isValid: boolean = edns === undefined && isRoot && option === end && end <= message.length;
    const error = isValid ? (message[at + 5] === 0 ? undefined : 'BADVERS') : 'FORMERR';
    edns = { bytes: message.readUInt16BE(at + 2), flags: message.readUInt16BE(at + 6), error };
  }
  return edns;
}

/** The additional section of every response, including errors and truncated ones (RFC 6891, section 7). */
export function optRecords(edns: Edns | undefined, code: number): Answer[] {
  const record = { name: '.', type: 'OPT', udpPayloadSize: udpBytesMax, extendedRcode: code >> 4 };
  return edns === undefined ? [] : [{ ...record, flags: edns.flags & dnssecOk } as Answer];
}

export function responseBytesMax(edns: Edns | undefined, transport: 'tcp' | 'udp'): number {
  return transport === 'tcp' ? 65_535 : Math.min(Math.max(edns?.bytes ?? 0, plainBytesMax), udpBytesMax);
}

/** A name ends with an empty label or a pointer of two bytes. */
function nameEnd(message: Buffer, start: number): number {
  for (let at = start; ;) {
    const length = message[at] ?? 0;
    if (length === 0 || length > 63) return at + (length === 0 ? 1 : 2);
    at += length + 1;
  }
}
