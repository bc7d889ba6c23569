import type { ChangeRecord } from '@berth/api';

export interface ChangeList {
  readonly oldest?: { readonly revision: number; readonly time: string };
  readonly before?: number;
  readonly items: readonly ChangeRecord[];
}

export interface CauseList {
  readonly origin:
    | { readonly kind: 'person' | 'timer' | 'server' | 'forgotten'; readonly message?: undefined }
    | { readonly kind: 'fault'; readonly message: string };
  readonly items: readonly ChangeRecord[];
}

/** A change and the changes that it caused, in chronological order. */
export interface ChangeGroup {
  readonly change: ChangeRecord;
  readonly followed: readonly ChangeRecord[];
}

/** Changes to one object within this interval are grouped, such as creation, scheduling and start. */
const togetherMs = 60_000;

/**
 * Groups changes (newest first) by root cause. A controller's change belongs to the change that triggered it. A change
 * by a node or the scheduler belongs to the previous change to the same object. So a group starts with a user's change,
 * a failure or a timer.
 */
export function groupByCause(changes: readonly ChangeRecord[]): readonly ChangeGroup[] {
  const beginnings = new Map<ChangeRecord, ChangeRecord>();
  const atRevision = new Map<number, ChangeRecord>();
  const lastOf = new Map<string, ChangeRecord>();
  const followed = new Map<ChangeRecord, ChangeRecord[]>();
  for (const change of changes.toReversed()) {
    const { apiVersion, kind, name = '', namespace = '' } = change.object;
    const key = `${apiVersion} ${kind} ${namespace}/${name}`;
    const cause = causeOf(change, atRevision, lastOf.get(key));
    const beginning = cause === undefined ? change : (beginnings.get(cause) ?? cause);
    beginnings.set(change, beginning);
    if (beginning === change) followed.set(change, []);
    else followed.get(beginning)?.push(change);
    if (!atRevision.has(change.revision)) atRevision.set(change.revision, change);
    lastOf.set(key, change);
  }
  return [...followed].map(([change, after]) => ({ change, followed: after })).toReversed();
}

function causeOf(
  change: ChangeRecord,
  atRevision: ReadonlyMap<number, ChangeRecord>,
  before: ChangeRecord | undefined,
): ChangeRecord | undefined {
  if (change.by.kind === 'user') return undefined;
  if (change.follows !== undefined) return atRevision.get(change.follows);
  if (before === undefined || Date.parse(change.time) - Date.parse(before.time) > togetherMs) return undefined;
  return before;
}

/** The changes whose kind, namespace or name contain every word. */
export function matchingChanges(changes: readonly ChangeRecord[], filter: string): readonly ChangeRecord[] {
  const words = filter.toLowerCase().match(/[^\s/]+/g) ?? [];
  return changes.filter(({ object: { kind, name = '', namespace = '' } }) =>
    words.every((word) => `${kind} ${namespace} ${name}`.toLowerCase().includes(word)),
  );
}
