import { crc32 } from 'node:zlib';
import { changedEntryKeys, type SectionContent } from '@berth/api';
import { policySection } from '@berth/api/network-policy';
import { networkSection } from '@berth/wire';
import { TableFormat } from '../migrations/table-format.ts';
import type { CheckpointKind, CheckpointStore, StoredEntry } from './checkpoint.ts';

/** The kinds of a checkpoint's entries that hold sections. */
export const sectionKinds: readonly CheckpointKind[] = ['sections', 'bases', 'changes', 'network', 'differences'];

/** A smaller section is always written whole. */
const largeSectionBytes = 64 * 1024;
/** After this many differences, or when they have an eighth of its size, the section is written whole again. */
const differencesMax = 64;

interface SectionFormat {
  readonly kind: CheckpointKind;
  readonly journalKind: CheckpointKind;
  /**
   * Where the whole section moves once it has differences. An agent of 0.2.0 would apply it without them, whereas
   * without the section it keeps the kernel's policies and starts no pod.
   */
  readonly baseKind?: CheckpointKind;
  readonly key: string;
  whole(content: SectionContent): Uint8Array;
  difference(content: SectionContent, keys: readonly string[]): Uint8Array;
  read(whole: Uint8Array, differences: readonly Uint8Array[]): SectionContent;
}

interface Journal {
  readonly format: SectionFormat;
  /** The checksum of the whole section, and then each difference after its length. */
  readonly parts: Uint8Array[];
  /** The whole section, if its format has a `baseKind`. */
  readonly base: StoredEntry | undefined;
  content: SectionContent;
  spareBytes: number;
}

/**
 * Saves every version of each section, because an agent that restored an older one would bring back endpoints whose
 * removal it has confirmed. A large section is saved whole, followed by the differences since.
 */
export class SectionCheckpoint {
  readonly #checkpoint: CheckpointStore;
  readonly #wholeKinds: readonly CheckpointKind[];
  readonly #journals = new Map<string, Journal>();

  /** Entries of `wholeKinds` never get differences. */
  constructor(checkpoint: CheckpointStore, wholeKinds: readonly CheckpointKind[] = []) {
    this.#checkpoint = checkpoint;
    this.#wholeKinds = wholeKinds;
  }

  save(name: string, content: SectionContent): void {
    const journal = this.#journals.get(name);
    if (journal === undefined || !this.#append(journal, content)) this.#saveWhole(name, content);
  }

  /** Merges the differences into their sections. The next version of each section is written whole, too. */
  compact(): void {
    for (const [name, { content, parts }] of [...this.#journals]) if (parts.length > 1) this.#saveWhole(name, content);
    this.#journals.clear();
  }

  #append(journal: Journal, content: SectionContent): boolean {
    const { base, format, parts } = journal;
    if (parts.length > differencesMax) return false;
    const bytes = format.difference(content, changedEntryKeys(journal.content.entries, content.entries));
    if (bytes.length > journal.spareBytes) return false;
    if (base !== undefined && parts.length === 1) {
      this.#checkpoint.put(base.kind, base.key, base.bytes);
      this.#checkpoint.delete(format.kind, format.key);
    }
    parts.push(Buffer.concat([uint32(bytes.length), bytes]));
    journal.spareBytes -= bytes.length;
    journal.content = content;
    this.#checkpoint.put(format.journalKind, format.key, Buffer.concat(parts));
    return true;
  }

  #saveWhole(name: string, content: SectionContent): void {
    const format = formatOf(name);
    const bytes = format.whole(content);
    this.#checkpoint.put(format.kind, format.key, bytes);
    this.#checkpoint.delete(format.journalKind, format.key);
    const base = format.baseKind && { kind: format.baseKind, key: format.key, bytes };
    if (base !== undefined) this.#checkpoint.delete(base.kind, base.key);
    if (bytes.length < largeSectionBytes || this.#wholeKinds.includes(format.kind)) this.#journals.delete(name);
    else
      this.#journals.set(name, { format, base, content, parts: [uint32(crc32(bytes))], spareBytes: bytes.length / 8 });
  }
}

/** Reads a section from the entries of a checkpoint, with its differences. */
export function savedSection(name: string, entries: readonly StoredEntry[]): SectionContent | undefined {
  const format = formatOf(name);
  const bytesOf = (wanted: CheckpointKind | undefined) =>
    entries.find(({ key, kind }) => kind === wanted && key === format.key)?.bytes;
  const whole = bytesOf(format.kind) ?? bytesOf(format.baseKind);
  if (whole === undefined) return undefined;
  const journal = Buffer.from(bytesOf(format.journalKind) ?? []);
  const differences: Uint8Array[] = [];
  // The differences of an older version remain if an agent is killed before it deletes them, or does not know them.
  if (journal.length >= 4 && journal.readUInt32BE() === crc32(whole))
    for (let start = 4; start < journal.length;) {
      const end = start + 4 + journal.readUInt32BE(start);
      differences.push(journal.subarray(start + 4, end));
      start = end;
    }
  return format.read(whole, differences);
}

/** A version and its entries. A removed entry has only its key. */
type SavedJson = readonly [number, readonly (readonly [string, unknown?])[]];

function formatOf(name: string): SectionFormat {
  if (name === networkSection.name) return new TableFormat();
  const encoded = (saved: SavedJson): Uint8Array => Buffer.from(JSON.stringify(saved));
  return {
    kind: 'sections',
    journalKind: 'changes',
    ...(name === policySection.name && { baseKind: 'bases' }),
    key: name,
    whole: ({ entries, version }) => encoded([version, [...entries]]),
    difference: ({ entries, version }, keys) =>
      encoded([version, keys.map((key) => (entries.has(key) ? [key, entries.get(key)] : [key]))]),
    read(whole, differences) {
      const versions = [whole, ...differences].map((bytes) => JSON.parse(Buffer.from(bytes).toString()) as SavedJson);
      const entries = new Map<string, unknown>();
      for (const [key, entry] of versions.flatMap(([, changes]) => changes)) {
        if (entry === undefined) entries.delete(key);
        else entries.set(key, entry);
      }
      return { version: versions.at(-1)?.[0] ?? 0, entries };
    },
  };
}

function uint32(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
