import { isFields, isShortListOf, isText } from '../meta/json-annotation.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { isAmount, recordedState } from '../text/recorded-state.ts';

/** On the claim that pins a service, or else on its workload: by path within the project, the path on the node. */
export const projectPathsAnnotation = 'berth.dev/project-paths';
/** On the claim of a relative directory: `off` or, up to 0.6.0, the local files that were copied into it. */
export const copiedFilesAnnotation = 'berth.dev/copied-files';
/** On the claim of a relative directory: the containers that must be able to write to the copy. */
export const copyWritersAnnotation = 'berth.dev/copy-writers';
/** On the claim of a relative directory: the host directory whose data it has got, or `pendingConversion`. */
export const convertedFromAnnotation = 'berth.dev/converted-from';
/** The directory still has the valid data. */
export const pendingConversion = 'pending';

export interface AttachedPath {
  /** On the node. */
  readonly path: string;
  /** Absent until a deploy has run on the node. */
  readonly kind?: 'file' | 'directory';
  /** The path or one of its parents is a symbolic link. */
  readonly hasLink?: boolean;
}

interface CopiedFiles {
  /** How much of each file the digests cover. */
  readonly sampleBytes: number;
  /** By relative name, `SIZE:DIGEST`. A name that is empty or ends with a slash stands for all files below it. */
  readonly files: Readonly<Record<string, string>>;
}

export interface CopyWriter {
  readonly image: string;
  /** As in Compose. Absent for the image's `USER`. */
  readonly user?: string;
  /** The part of the copy that it mounts. Absent for all of it. */
  readonly subPath?: string;
  /** It lacks the capability with which root may write to every file. */
  readonly lacksOverride?: boolean;
}

export function projectPathsOf({ annotations }: ObjectMeta): Readonly<Record<string, AttachedPath>> | undefined {
  return recordedState<Record<string, AttachedPath>>(
    annotations?.[projectPathsAnnotation],
    (paths) => isFields(paths) && Object.values<AttachedPath>(paths).every(({ path }) => path.startsWith('/')),
  );
}

export function copiedFilesOf({ annotations }: ObjectMeta): CopiedFiles | undefined {
  return recordedState<CopiedFiles>(
    annotations?.[copiedFilesAnnotation],
    ({ files, sampleBytes }) => isAmount(sampleBytes) && isFields(files) && Object.values(files).every(isText),
  );
}

export function copyWritersOf({ annotations }: ObjectMeta): readonly CopyWriter[] {
  const isWriter = (value: unknown): value is CopyWriter =>
    isFields(value) && [value['image'], value['user'] ?? '-', value['subPath'] ?? '-'].every(isText);
  return recordedState<CopyWriter[]>(annotations?.[copyWritersAnnotation], (all) => isShortListOf(all, isWriter)) ?? [];
}
