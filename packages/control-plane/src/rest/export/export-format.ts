import type { Secret } from '@berth/api';
import { type KeyValue, revision } from '@berth/store';
import type { ClusterSettings } from '../../join/join-messages.ts';
import type { SchedulerConfig } from '../../scheduling/placement-engine.ts';

/** The timings that decide how fast a cluster reacts to a failure. An absent one has its default. */
export interface ExportedTimings {
  readonly electionMs?: number;
  readonly nodeLossAfterMs?: number;
  readonly newLeaderGraceMs?: number;
  readonly replaceLostAfterMs?: number;
  readonly lostPodLifetimeMs?: number;
}

export interface ExportedServer {
  readonly name: string;
  readonly zone: string;
  readonly role: 'voter' | 'learner';
  /** It was not ready when the present state was exported. */
  readonly isDown?: true;
}

/** The first line of an export. */
export interface ExportHeader {
  readonly format: 1;
  /** Of the server. */
  readonly version: string;
  readonly clusterId: string;
  readonly revision: number;
  readonly wallMs: number;
  /** The user whose permissions filtered the export. */
  readonly requester: { readonly user: string; readonly groups: readonly string[] };
  readonly settings: ClusterSettings;
  readonly schedulers: readonly SchedulerConfig[];
  readonly timings: ExportedTimings;
  /** The public certificates of the cluster's CAs. */
  readonly caBundle: string;
  /** The leader is first. Empty if the user may not list the servers, or the store is etcd. */
  readonly servers: readonly ExportedServer[];
  /** The resources that the user may not list everywhere, each with the namespaces in which the user may. */
  readonly withheld: Readonly<Record<string, readonly string[]>>;
  /** By node: the requests of the pods that are withheld, in millicores, bytes or units. Needs its own permission. */
  readonly reserved?: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** By pod UID and container: CPU in nanocores and memory in bytes. */
  readonly usage: Readonly<Record<string, Readonly<Record<string, readonly [number, number]>>>>;
}

export type ExportedValue = Pick<KeyValue, 'key' | 'value' | 'modRevision'>;

/** One revision of a cluster, as far as one user may read it. */
export interface ClusterExport {
  readonly header: ExportHeader;
  readonly objects: readonly ExportedValue[];
  /** Recently deleted pods, from which a fork learns how long pods take to stop. */
  readonly deletedPods: readonly { readonly atMs: number; readonly value: Uint8Array }[];
}

const objectField = ',"object":';
const lineEnd = Buffer.from('}\n');
const chunkBytes = 256 * 1024;

/** Encodes an export as JSON lines. Stored objects are sent as they are, without parsing them. */
export function* encodeExport({ deletedPods, header, objects }: ClusterExport): Generator<Uint8Array> {
  let pieces: Uint8Array[] = [Buffer.from(`${JSON.stringify(header)}\n`)];
  let bytes = 0;
  for (const item of [...objects, ...deletedPods]) {
    const head = 'key' in item ? { key: item.key, revision: item.modRevision } : { deletedAtMs: item.atMs };
    pieces.push(Buffer.from(JSON.stringify(head).slice(0, -1) + objectField), item.value, lineEnd);
    bytes += item.value.length;
    if (bytes < chunkBytes) continue;
    yield Buffer.concat(pieces);
    [pieces, bytes] = [[], 0];
  }
  yield Buffer.concat([...pieces, Buffer.from('{"end":true}\n')]);
}

/** Throws if the export is truncated or has another format. */
export function decodeExport(encoded: Uint8Array): ClusterExport {
  const bytes = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
  const lines: Buffer[] = [];
  for (let start = 0, end = bytes.indexOf(10); end >= 0; start = end + 1, end = bytes.indexOf(10, start))
    lines.push(bytes.subarray(start, end));
  if (lines.pop()?.toString() !== '{"end":true}') throw new Error('the export of the cluster is incomplete: try again');
  const header = JSON.parse(String(lines.shift())) as ExportHeader;
  if (header.format !== 1)
    throw new Error(`the export has format ${header.format}, but this client reads format 1: upgrade the client`);
  const objects: ExportedValue[] = [];
  const deletedPods: ClusterExport['deletedPods'][number][] = [];
  for (const line of lines) {
    // Quotes inside the key are escaped, so this is the first match.
    const at = line.indexOf(objectField);
    const head = JSON.parse(`${line.toString('utf8', 0, at)}}`) as {
      key?: string;
      revision: number;
      deletedAtMs: number;
    };
    const value = line.subarray(at + objectField.length, -1);
    if (head.key === undefined) deletedPods.push({ atMs: head.deletedAtMs, value });
    else objects.push({ key: head.key, value, modRevision: revision(head.revision) });
  }
  return { header, objects, deletedPods };
}

/** A stored Secret with empty values. Annotations other than those of Kubernetes' token Secrets can repeat the values. */
export function blankSecret(value: Uint8Array): Uint8Array {
  const secret = JSON.parse(Buffer.from(value).toString()) as Secret;
  const isToken = secret.type === 'kubernetes.io/service-account-token';
  // The CA bundle is public, and a controller would write it again.
  const data = Object.entries(secret.data ?? {}).map(([key, text]) => [key, isToken && key === 'ca.crt' ? text : '']);
  const annotations = Object.entries(secret.metadata.annotations ?? {}).filter(([key]) =>
    /^(kubernetes\.io|meta\.helm\.sh|berth\.dev)\//.test(key),
  );
  const metadata = {
    ...secret.metadata,
    annotations: annotations.length === 0 ? undefined : Object.fromEntries(annotations),
  };
  return Buffer.from(
    JSON.stringify({ ...secret, metadata, data: data.length === 0 ? undefined : Object.fromEntries(data) }),
  );
}
