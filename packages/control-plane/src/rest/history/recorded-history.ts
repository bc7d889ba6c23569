import type { ChangeRecord } from '@berth/api';
import { parseStorageKey } from '@berth/registry';
import { defaultRetention } from '@berth/store';
import { changedKey, changesIn, type RecordedChange, readRecords } from '../../audit/change-records.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';

export interface RecordedChangesRequest {
  /** Only this namespace's record is read; undefined: all. */
  readonly namespace: string | undefined;
  isVisible(key: string, revision: number): boolean | Promise<boolean>;
  /** Only changes between these revisions, and between these times. The revisions and `sinceMs` are excluded. */
  readonly after: number;
  readonly before: number;
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly limit: number;
}

/** The changes by users from before the retained history, newest first. `before` is set if there is another page. */
export async function recordedChanges(
  { registry, store, world }: HandlerDependencies,
  request: RecordedChangesRequest,
): Promise<{ readonly items: readonly ChangeRecord[]; readonly before?: number }> {
  const sinceMs = Math.max(request.sinceMs, world.clock.wallMs() - defaultRetention.historyMs);
  const found: { readonly key: string; readonly change: RecordedChange }[] = [];
  for (const record of await readRecords(store, request.namespace, 'local')) {
    await registry.steps.next(record.value.length);
    for (const change of changesIn(record)) {
      const [at, wallMs] = change;
      if (at <= request.after || at >= request.before || wallMs <= sinceMs || wallMs > request.untilMs) continue;
      const key = changedKey(record, change);
      if (await request.isVisible(key, at)) found.push({ key, change });
    }
  }
  found.sort((left, right) => right.change[0] - left.change[0]);
  // The changes of one revision stay on one page.
  const last = found[request.limit - 1]?.change[0] ?? 0;
  const page = found.filter(({ change: [at] }) => at >= last);
  const items = page.flatMap(({ change: [revision, wallMs, type, resource, name, user], key }): ChangeRecord[] => {
    const { apiVersion, kind } = registry.kinds.all.find((each) => each.resource === resource) ?? {};
    if (apiVersion === undefined || kind === undefined) return [];
    const namespace = parseStorageKey(key)?.namespace;
    const object = { apiVersion, kind, ...(namespace === undefined ? {} : { namespace }), name };
    const time = new Date(wallMs).toISOString();
    return [
      {
        revision,
        time,
        type,
        object,
        by: { kind: 'user', name: user },
        fields: [],
        moreFields: 0,
        valuesDropped: true,
      },
    ];
  });
  return page.length < found.length ? { items, before: last } : { items };
}
