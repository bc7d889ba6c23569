// A claim is filled from its local directory only once. Its record of that copy lets later deploys name the local
// changes that they do not deploy.

import { type PersistentVolumeClaim, podTemplateHash, type VolumeSeed } from '@berth/api';
import { type CopiedFiles, copiedFilesAnnotation, copiedFilesOf } from '@berth/api/internal';
import type { MeasuredFile } from '../project/project-files.ts';
import { deployedVolumes } from './cluster-facts.ts';
import { ifReadable, isPlaceholder, isSeedOf } from './local-files.ts';
import type { Conversion } from './object-parts.ts';
import { localPath } from './project-paths.ts';

/** A deploy reads at most this much of a directory. Of larger ones, it compares the sizes and both ends of each file. */
const readBytesMax = 64 * 2 ** 20;
/** If the names of all files need more, the record has one entry for each directory at some depth. */
const recordLengthMax = 32 * 1024;

export interface CopyComparison {
  /** The value of the claim's annotation. */
  readonly record: string | undefined;
  /** Undefined if nothing has changed. Empty if the files that have changed are not known. */
  readonly changes?: readonly FileChange[];
}

export interface FileChange {
  readonly name: string;
  readonly change: 'changed' | 'new' | 'removed';
}

/** The record of a directory that is copied now. */
export function copyRecord(root: string, conversion: Conversion): string {
  const files = filesIn(root, conversion);
  let sampleBytes = readBytesMax;
  while (files.reduce((sum, { bytes }) => sum + Math.min(bytes, sampleBytes), 0) > readBytesMax)
    sampleBytes = Math.floor(sampleBytes / 2);
  const deepest = files.reduce((depth, { name }) => Math.max(depth, name.split('/').length), 0);
  for (let depth = deepest; ; depth--) {
    const groups = Map.groupBy(files, ({ name }) => parentsOf(name)[depth] ?? name);
    const length = [...groups.keys()].reduce((sum, name) => sum + name.length + entryLength, 0);
    if (length > recordLengthMax && depth > 0) continue;
    const entries = [...groups].map(([name, own]) => [name, `${totalBytes(own)}:${digestOf(own, sampleBytes)}`]);
    return JSON.stringify({ sampleBytes, files: Object.fromEntries(entries) } satisfies CopiedFiles);
  }
}

/** The size, the digest and the punctuation of an entry. */
const entryLength = 24;

/** Compares the local directory with what its claim was filled from. A directory without files shows no change. */
export function compareCopy(
  root: string,
  { metadata }: PersistentVolumeClaim,
  seed: VolumeSeed | undefined,
  conversion: Conversion,
): CopyComparison {
  const record = metadata.annotations?.[copiedFilesAnnotation];
  const compare = (): CopyComparison => {
    const files = record === 'off' ? [] : filesIn(root, conversion);
    if (files.length === 0) return { record };
    const copied = copiedFilesOf(metadata);
    const isMounted = deployedVolumes(conversion.cluster).some(
      ({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === metadata.name,
    );
    // 0.4.0 left only the digest in the name of the seed, and no seed if the directory was empty.
    if (copied !== undefined || (isMounted && seed === undefined)) {
      const changes = changesSince(copied ?? { sampleBytes: 0, files: {} }, files);
      return { record, ...(changes.length > 0 && { changes }) };
    }
    const differs = seed !== undefined && totalBytes(files) <= readBytesMax && !isSeedOf(seed, root, conversion);
    return differs ? { record, changes: [] } : { record: copyRecord(root, conversion) };
  };
  return ifReadable(compare) ?? { record };
}

function changesSince({ files: recorded, sampleBytes }: CopiedFiles, files: readonly MeasuredFile[]): FileChange[] {
  const before = new Map(Object.entries(recorded));
  const groups = Map.groupBy(files, ({ name }) => parentsOf(name).find((each) => before.has(each)) ?? name);
  return [...new Set([...groups.keys(), ...before.keys()])].sort().flatMap((name): FileChange[] => {
    const [own, entry] = [groups.get(name), before.get(name)];
    if (own === undefined || entry === undefined) return [{ name, change: own === undefined ? 'removed' : 'new' }];
    // Files are read only if their size is the same.
    const size = `${totalBytes(own)}:`;
    return entry.startsWith(size) && entry === size + digestOf(own, sampleBytes) ? [] : [{ name, change: 'changed' }];
  });
}

function filesIn(root: string, conversion: Conversion): readonly MeasuredFile[] {
  const local = localPath(root, conversion);
  if (conversion.files.kindOf(local) !== 'directory') return [];
  return (conversion.files.measure?.(local).files ?? []).filter(({ name }) => !isPlaceholder(name));
}

/** `''`, `a/` and `a/b/` for `a/b/c`. */
function parentsOf(name: string): readonly string[] {
  return ['', ...[...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index + 1))];
}

function totalBytes(files: readonly MeasuredFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

function digestOf(files: readonly MeasuredFile[], sampleBytes: number): string {
  return podTemplateHash(files.map((file) => [file.name, file.bytes, file.digestOf(sampleBytes)]));
}
