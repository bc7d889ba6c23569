import { type KeyedVolume, keyedFiles } from '@berth/api';
import { PodStepError } from '../pod-model/pod-ports.ts';

/** One file of a volume made from objects. */
export interface PayloadFile {
  readonly bytes: Uint8Array;
  /** Permission bits. */
  readonly mode: number;
}

/** By path relative to the volume, e.g. `tls/ca.crt`. */
export type Payload = ReadonlyMap<string, PayloadFile>;

export interface KeyedSource extends KeyedVolume<Uint8Array> {
  readonly defaultMode: number;
}

/** All keys as files, or those that `items` name. */
export function keyedPayload(volume: string, source: KeyedSource): Payload {
  const files = keyedFiles(source, (message) => {
    throw mountError(volume, message);
  });
  const isListed = (source.items?.length ?? 0) > 0;
  return new Map(
    files.map(({ content, mode = source.defaultMode, path }) => [
      isListed ? safePath(volume, path) : path,
      { bytes: content, mode },
    ]),
  );
}

/** Rejects paths that would leave the volume or collide with its internal `..` entries. */
export function safePath(volume: string, path: string): string {
  const parts = path.split('/');
  const isBad = path === '' || path.startsWith('/') || parts.includes('..') || parts[0]?.startsWith('..') === true;
  if (isBad) throw mountError(volume, `path ${JSON.stringify(path)} must be relative and must not contain ".."`);
  return path;
}

export function mountError(volume: string, why: string): PodStepError {
  return new PodStepError('FailedMount', `MountVolume.SetUp failed for volume "${volume}" : ${why}`);
}
