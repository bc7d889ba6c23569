import type { ChangeRecord } from '@berth/api';

/** A change of the desired state, or consecutive changes that left it as it was. */
export type HistoryEntry =
  | { readonly kind: 'status'; readonly changes: readonly ChangeRecord[] }
  | {
      readonly kind: 'version';
      readonly change: ChangeRecord;
      /**
       * The last revision at which the object had this version; for a deletion, the version that was deleted. The last
       * one is used because most users may read only the recent past of a Secret.
       */
      readonly revision: number;
    };

/** Controllers also keep their state in annotations and finalizers. */
function isStatusOnly({ by, fields, type, valuesDropped }: ChangeRecord): boolean {
  const automatic = by.kind === 'user' ? /^status\b/ : /^(?:status|metadata\.(?:annotations|finalizers))\b/;
  return type === 'changed' && valuesDropped !== true && fields.every(({ field }) => automatic.test(field));
}

/** Groups the changes of one object, newest first. */
export function historyEntries(changes: readonly ChangeRecord[]): readonly HistoryEntry[] {
  const entries: HistoryEntry[] = [];
  let folded: ChangeRecord[] | undefined;
  let replacedAt: number | undefined;
  for (const change of changes) {
    if (isStatusOnly(change)) {
      if (folded === undefined) {
        folded = [];
        entries.push({ kind: 'status', changes: folded });
      }
      folded.push(change);
      continue;
    }
    const end = change.type === 'deleted' ? change.revision : replacedAt;
    entries.push({ kind: 'version', change, revision: end === undefined ? change.revision : end - 1 });
    folded = undefined;
    replacedAt = change.revision;
  }
  return entries;
}
