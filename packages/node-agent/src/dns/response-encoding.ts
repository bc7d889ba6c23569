import { type Answer, encode, type Packet, TRUNCATED_RESPONSE } from 'dns-packet';

const headerBytes = 12;
/** Offsets in the header: the flags, then the record count of each section. */
const header = { flags: 2, answers: 6, authorities: 8, additionals: 10 } as const;
/** The two highest bits mark a compression pointer. The other bits are its offset. */
const pointerMark = 0xc000;
const pointerMax = 0x3fff;

/**
 * Encodes a response of at most `bytesMax`, with name compression (RFC 1035, 4.1.4), which dns-packet lacks. Records
 * that do not fit are omitted and the TC flag is set. Clients that never retry over TCP, such as musl before 1.2.4,
 * still get the records that fit.
 */
export function encodeResponse(response: Packet, bytesMax: number): Uint8Array {
  const { questions = [], answers = [], authorities = [], additionals = [] } = response;
  const head = encode({ ...response, answers: [], authorities: [], additionals: [] });
  // Always reserve space for the additional records, which carry the EDNS size limit.
  const tail = Buffer.concat(additionals.map(encodeRecord));
  const offsets = new Map(questions.slice(0, 1).map(({ name }) => [name, headerBytes]));
  const parts: Uint8Array[] = [head];
  let end = head.length;
  const add = (records: readonly Answer[]): number => {
    for (const [index, record] of records.entries()) {
      const offset = offsets.get(record.name);
      const bytes = offset === undefined ? encodeRecord(record) : withPointer(encodeRecord(record), offset);
      if (end + bytes.length + tail.length > bytesMax) return index;
      if (offset === undefined && end <= pointerMax) offsets.set(record.name, end);
      parts.push(bytes);
      end += bytes.length;
    }
    return records.length;
  };
  const answered = add(answers);
  const isWhole = answered === answers.length;
  const authorized = isWhole ? add(authorities) : 0;
  const message = Buffer.concat([...parts, tail]);
  message.writeUInt16BE(answered, header.answers);
  message.writeUInt16BE(authorized, header.authorities);
  message.writeUInt16BE(additionals.length, header.additionals);
  if (!isWhole) message.writeUInt16BE(message.readUInt16BE(header.flags) | TRUNCATED_RESPONSE, header.flags);
  return message;
}

function encodeRecord(record: Answer): Buffer {
  return encode({ type: 'response', answers: [record] }).subarray(headerBytes);
}

function withPointer(record: Buffer, offset: number): Buffer {
  let nameEnd = 0;
  while (record[nameEnd] !== 0) nameEnd += (record[nameEnd] ?? 0) + 1;
  const pointer = Buffer.alloc(2);
  pointer.writeUInt16BE(pointerMark | offset);
  return Buffer.concat([pointer, record.subarray(nameEnd + 1)]);
}
