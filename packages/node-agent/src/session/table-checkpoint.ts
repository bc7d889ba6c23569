import { crc32 } from 'node:zlib';
import { agentV1 } from '@berth/wire';
import { perEntry } from '../network/per-entry.ts';
import type { CheckpointStore, StoredEntry } from './checkpoint.ts';
import { completeTable } from './network-difference.ts';

const key = 'table';
/** A smaller table is always written whole. */
const largeTableBytes = 1024 * 1024;
/** After this many differences, or when they have an eighth of its size, the table is written whole again. */
const differencesMax = 64;

interface Journal {
  /** The checksum of the whole table, and then each difference after its length. */
  readonly parts: Uint8Array[];
  spareBytes: number;
}

/**
 * Saves every version of the network table, because an agent that restored an older one would bring back endpoints
 * whose removal it has confirmed. A large table is saved as a whole table and the differences since.
 */
export class TableCheckpoint {
  readonly #checkpoint: CheckpointStore;
  #journal: Journal | undefined;

  constructor(checkpoint: CheckpointStore) {
    this.#checkpoint = checkpoint;
  }

  /** `table` is the result of applying `received` to the table of the previous call. */
  save(received: agentV1.NetworkTable, table: agentV1.NetworkTable): void {
    const journal = this.#journal;
    if (journal !== undefined && received.difference !== undefined && journal.parts.length <= differencesMax) {
      const bytes = encoded(received);
      journal.parts.push(Buffer.concat([uint32(bytes.length), bytes]));
      journal.spareBytes -= bytes.length;
      if (journal.spareBytes >= 0) {
        this.#checkpoint.put('differences', key, Buffer.concat(journal.parts));
        return;
      }
    }
    // Protobuf merges concatenated messages, so these are the bytes of the whole table.
    const bytes = Buffer.concat([
      encoded({ version: table.version, services: [], routes: [] }),
      ...table.services.map((service) => encodedService(service)),
      encoded({ ...table, version: 0, services: [] }),
    ]);
    this.#checkpoint.put('network', key, bytes);
    this.#checkpoint.delete('differences', key);
    this.#journal =
      bytes.length < largeTableBytes ? undefined : { parts: [uint32(crc32(bytes))], spareBytes: bytes.length / 8 };
  }
}

/** Decodes the entry of the kind `network`, and applies its differences if `entries` has them. */
export function savedTable(whole: Uint8Array, entries: readonly StoredEntry[]): agentV1.NetworkTable {
  const journal = Buffer.from(entries.find(({ kind }) => kind === 'differences')?.bytes ?? []);
  let table = agentV1.NetworkTable.decode(whole);
  // The differences of an older table remain if an agent is killed before it deletes them, or does not know them.
  if (journal.length < 4 || journal.readUInt32BE() !== crc32(whole)) return table;
  for (let start = 4; start < journal.length; ) {
    const end = start + 4 + journal.readUInt32BE(start);
    table = completeTable(table, agentV1.NetworkTable.decode(journal.subarray(start + 4, end)));
    start = end;
  }
  return table;
}

/** The copy drops the spare capacity of the writer's buffer. */
const encodedService = perEntry((service: agentV1.ServiceEntry) =>
  encoded({ version: 0, services: [service], routes: [] }).slice(),
);

function encoded(table: agentV1.NetworkTable): Uint8Array {
  return agentV1.NetworkTable.encode(table).finish();
}

function uint32(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
