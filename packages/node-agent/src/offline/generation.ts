import { createHash } from 'node:crypto';
import type { StoredEntry } from '../session/checkpoint.ts';
import type { DatedToken } from '../volume/token-manager.ts';

/** What the node knows about one of its pods, and the servers do not send. */
export interface PodRecord {
  readonly address?: string | undefined;
  /** By container name. `hash` is the `configHash` of the container for which the image was used. */
  readonly images?: Readonly<Record<string, { readonly hash: string; readonly id: string }>>;
  readonly tokens?: Readonly<Record<string, DatedToken>>;
  /** The node has reported a final phase or the removal of the pod, so a controller may have replaced it. */
  readonly hasEnded?: boolean;
  /** The node has sent a volume of the pod to another node before the servers told it why. */
  readonly wasCopied?: boolean;
}

/** The state of a node at one instant. */
export interface Generation {
  readonly clusterId: string;
  readonly nodeName: string;
  /** The wall-clock time of the last contact to a server with a quorum. */
  readonly contactMs: number;
  /** How long agents have run since then. */
  readonly offlineMs: number;
  readonly entries: readonly StoredEntry[];
  /** By UID. */
  readonly pods: ReadonlyMap<string, PodRecord>;
}

const formatName = 'berth-offline-start';
const formatVersion = '1';

interface Index extends Omit<Generation, 'entries' | 'pods'> {
  readonly entries: readonly (Omit<StoredEntry, 'bytes'> & { readonly length: number })[];
  readonly pods: readonly (readonly [string, PodRecord])[];
}

/** A clock without a battery starts in the past, so the time that agents have counted is the least age. */
export function ageMs({ contactMs, offlineMs }: Generation, wallMs: number): number {
  return Math.max(wallMs - contactMs, offlineMs);
}

/** A line with the format, its version and the SHA-256 of the rest; a line of JSON; and the bytes of the entries. */
export function encodeGeneration({ entries, pods, ...rest }: Generation): Uint8Array {
  const index: Index = {
    ...rest,
    entries: entries.map(({ bytes, key, kind }) => ({ kind, key, length: bytes.length })),
    pods: [...pods],
  };
  const body = Buffer.concat([Buffer.from(`${JSON.stringify(index)}\n`), ...entries.map(({ bytes }) => bytes)]);
  return Buffer.concat([Buffer.from(`${formatName} ${formatVersion} ${checksumOf(body)}\n`), body]);
}

/** Throws if the bytes are damaged or have another format. */
export function decodeGeneration(bytes: Uint8Array): Generation {
  const [head, body] = firstLine(Buffer.from(bytes));
  const [name, version, checksum] = head.split(' ');
  if (name === formatName && version !== formatVersion)
    throw new Error(`its format has the version ${version?.slice(0, 10)}, but this agent reads ${formatVersion}`);
  if (name !== formatName || checksum !== checksumOf(body)) throw new Error('it is damaged: its checksum is wrong');
  const [json, content] = firstLine(body);
  const { entries, pods, ...rest } = JSON.parse(json) as Index;
  let end = 0;
  return {
    ...rest,
    entries: entries.map(({ key, kind, length }) => {
      end += length;
      return { kind, key, bytes: content.subarray(end - length, end) };
    }),
    pods: new Map(pods),
  };
}

function firstLine(bytes: Buffer): readonly [line: string, rest: Buffer] {
  const end = Math.max(0, bytes.indexOf('\n'));
  return [bytes.toString('utf8', 0, end), bytes.subarray(end + 1)];
}

function checksumOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}
