import type { ChangeRecord } from '@berth/api';
import { useCallback, useEffect, useState } from 'react';
import { apiRequest } from '../cluster/api-request.ts';
import { afterFailure } from '../cluster/read-failure.ts';
import { useViewing } from '../cluster/viewing.ts';
import type { ChangeList } from '../model/change.ts';
import { type Known, known, loading } from '../model/known.ts';

/** Large enough that related changes usually arrive in one page. */
const pageLength = 300;
const everyMs = 2_000;
/** The maximum number of new changes fetched in one poll. */
const newestMax = 500;

export interface Changes {
  readonly changes: Known<readonly ChangeRecord[]>;
  /** Loads older changes; undefined at the start of the retained history. */
  readonly more: (() => Promise<void>) | undefined;
}

interface Loaded {
  /** Stands for the filters, whose changes must not be shown for other filters. */
  readonly read: Read;
  readonly changes: Changes['changes'];
  readonly before: number | undefined;
}

type Update = (change: (last: Omit<Loaded, 'read'>) => Omit<Loaded, 'read'>) => void;

const nothing = { changes: loading, before: undefined };

/**
 * The changes up to the selected time, newest first: those of the object at an API path, or else those of the chosen
 * namespace. In the present, it polls for new ones.
 */
export function useChanges(by: string | undefined, objectPath?: string): Changes {
  const { moment, namespace: chosen } = useViewing();
  const namespace = objectPath === undefined ? chosen : undefined;
  const [loaded, setLoaded] = useState<Loaded>();
  const until = moment.kind === 'now' ? undefined : new Date(moment.atMs).toISOString();
  const read = useCallback(
    async (query: Readonly<Record<string, string>>, signal?: AbortSignal): Promise<ChangeList> => {
      const parameters = new URLSearchParams({
        limit: String(pageLength),
        ...(namespace === undefined ? {} : { namespace }),
        ...(by === undefined ? {} : { by }),
        ...(objectPath === undefined ? {} : { history: 'true' }),
        ...query,
      });
      const path = `${objectPath ?? '/berth/v1/history'}?${parameters}`;
      const list = await apiRequest<ChangeList>(path, signal === undefined ? {} : { signal });
      // An extension server ignores the parameter and returns the object.
      if (!Array.isArray(list.items)) throw new Error('The server of this kind keeps no history.');
      return list;
    },
    [by, namespace, objectPath],
  );
  const update = useCallback<Update>(
    (change) => setLoaded((last) => ({ ...change(last?.read === read ? last : nothing), read })),
    [read],
  );
  useEffect(() => {
    const cleanup = new AbortController();
    void follow(read, until, cleanup.signal, update);
    return () => cleanup.abort();
  }, [read, until, update]);
  const { before, changes } = loaded?.read === read ? loaded : nothing;
  const more = async (): Promise<void> => {
    try {
      const list = await firstChanges(read, { before: String(before) });
      // A second request for the same page adds nothing.
      update((last) =>
        last.before === before && last.changes.state === 'known'
          ? { changes: known([...last.changes.value, ...list.items]), before: list.before }
          : last,
      );
    } catch (error) {
      update((last) => ({ ...last, changes: afterFailure(error, last.changes) }));
    }
  };
  return { changes, more: before === undefined || changes.state !== 'known' ? undefined : more };
}

type Read = (query: Readonly<Record<string, string>>, signal?: AbortSignal) => Promise<ChangeList>;

/** A page is empty if the server's scan found no matching change, so continue with the next page. */
async function firstChanges(read: Read, query: Parameters<Read>[0], signal?: AbortSignal): Promise<ChangeList> {
  let list = await read(query, signal);
  while (list.items.length === 0 && list.before !== undefined)
    list = await read({ before: String(list.before) }, signal);
  return list;
}

async function follow(read: Read, until: string | undefined, signal: AbortSignal, update: Update): Promise<void> {
  let newest: number | undefined;
  while (!signal.aborted) {
    try {
      if (newest === undefined) {
        const { before, items } = await firstChanges(read, until === undefined ? {} : { until }, signal);
        update(() => ({ changes: known(items), before }));
        newest = items[0]?.revision;
      } else {
        const { items } = await read({ since: String(newest), limit: String(newestMax) }, signal);
        update((last) =>
          last.changes.state === 'known' && (items.length > 0 || last.changes.staleBecause !== undefined)
            ? { ...last, changes: known([...items, ...last.changes.value]) }
            : last,
        );
        newest = items[0]?.revision ?? newest;
      }
    } catch (error) {
      if (signal.aborted) return;
      // The changes of another time are no earlier state of these, and after a refusal the list starts again.
      const isKept = newest !== undefined && afterFailure(error, known([])).state === 'known';
      if (!isKept) newest = undefined;
      update((last) => ({ ...last, changes: afterFailure(error, isKept ? last.changes : undefined) }));
    }
    if (until !== undefined) return;
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}
