import type { ApiObject } from '../kind/api-object.ts';
import { isFields, isText } from '../meta/json-annotation.ts';
import { recordedState } from '../text/recorded-state.ts';

/** On a claim: when its newest backup on another disk began, for `ownVolume` and for each host path. */
export const safeBackupsAnnotation = 'berth.dev/last-backup-on-other-disk';
/** Stands for the claim's own volume beside its host paths. */
export const ownVolume = '.';

/** Undefined if no backup has measured the disks yet. */
export function safeBackupsOf({ metadata }: ApiObject): Readonly<Record<string, string>> | undefined {
  return recordedState(
    metadata.annotations?.[safeBackupsAnnotation],
    (value): value is Record<string, string> => isFields(value) && Object.values(value).every(isText),
  );
}
