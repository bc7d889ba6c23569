import type { ApiObject } from '../kind/api-object.ts';
import { isShortListOf, isText } from '../meta/json-annotation.ts';
import { recordedState } from '../text/recorded-state.ts';
import { backupExcludeAnnotation } from './backup-annotations.ts';
import { hostDirectoriesOf, isWithin } from './host-directories.ts';

/** On a workload or a pod, or on a claim that it has: the sources of its mounts that backups leave out. */
export const excludedMountsAnnotation = 'berth.dev/exclude-mounts-from-backup';

export function parseExcludedMounts(text: string | undefined): readonly string[] | undefined {
  return recordedState(text, (value): value is readonly string[] => isShortListOf(value, isText));
}

function excludedMountsOf({ metadata }: ApiObject): readonly string[] {
  return parseExcludedMounts(metadata.annotations?.[excludedMountsAnnotation]) ?? [];
}

export function isExcludedClaim({ metadata }: ApiObject): boolean {
  return metadata.annotations?.[backupExcludeAnnotation] === 'true';
}

/**
 * Whether the owner has declared the data of a mount disposable, as `x-berth-backup: false` does. `source` is that of
 * `mountCoverage`, such as `claim NAME` or a host path, and `objects` are the claims and workloads that use it.
 */
export function isDeclaredDisposable(source: string, objects: readonly ApiObject[]): boolean {
  const holders = objects.filter(
    (each) =>
      (source === `claim ${each.metadata.name}` &&
        (each.kind ?? 'PersistentVolumeClaim') === 'PersistentVolumeClaim') ||
      hostDirectoriesOf(each).some((directory) => isWithin(directory, source)),
  );
  const isListed = objects.some((each) => excludedMountsOf(each).includes(source));
  return isListed || (holders.length > 0 && holders.every(isExcludedClaim));
}
