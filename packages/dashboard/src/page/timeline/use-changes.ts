import type { ChangeRecord } from '@berth/api';
import { useCallback, useEffect, useState } from 'react';
import { apiRequest, messageOf } from '../cluster/api-request.ts';
import { useViewing } from '../cluster/viewing.ts';
import type { ChangeList } from '../model/change.ts';

/** Large enough that related changes usually arrive in one page. */
const pageLength = 300;
const everyMs = 2_000;
/** The maximum number of new changes fetched in one poll. */
const newestMax = 500;

export interface Changes {
  readonly items: readonly ChangeRecord[];
  readonly state: 'loading' | 'current';
  readonly problem: string | undefined;
  /** Loads older changes; undefined at the start of the retained history. */
  readonly more: (() => Promise<void>) | undefined;
}

interface Known {
  readonly items: readonly ChangeRecord[];
  readonly before: number | undefined;
  readonly isRead: boolean;
}

const nothing: Known = { items: [], before: undefined, isRead: false };

/**
 * The changes up to the selected time, newest first: those of the object at an API path, or else those of the chosen
 * namespace. In the present, it polls for new ones.
 */
export function useChanges(by: string | undefined, objectPath?: string): Changes {
  const { moment, namespace: chosen } = useViewing();
  const namespace = objectPath === undefined ? chosen : undefined;
  const [known, setKnown] = useState<Known>(nothing);
  const [problem, setProblem] = useState<string>();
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
  useEffect(() => {
    const cleanup = new AbortController();
    const { signal } = cleanup;
    void follow(read, until, signal, setKnown, setProblem);
    return () => cleanup.abort();
  }, [read, until]);
  const { before, isRead, items } = known;
  return {
    items,
    state: isRead ? 'current' : 'loading',
    problem,
    more:
      before === undefined
        ? undefined
        : async () => {
            try {
              const list = await firstChanges(read, { before: String(before) });
              setKnown((last) => ({ ...last, items: [...last.items, ...list.items], before: list.before }));
            } catch (error) {
              setProblem(messageOf(error));
            }
          },
  };
}

type Read = (query: Readonly<Record<string, string>>, signal?: AbortSignal) => Promise<ChangeList>;

/** A page is empty if the server's scan found no matching change, so continue with the next page. */
async function firstChanges(read: Read, query: Parameters<Read>[0], signal?: AbortSignal): Promise<ChangeList> {
  let list = await read(query, signal);
  while (list.items.length === 0 && list.before !== undefined)
    list = await read({ before: String(list.before) }, signal);
  return list;
}

async function follow(
  read: Read,
  until: string | undefined,
  signal: AbortSignal,
  setKnown: (next: Known | ((last: Known) => Known)) => void,
  setProblem: (problem: string | undefined) => void,
): Promise<void> {
  let newest: number | undefined;
  while (!signal.aborted) {
    try {
      if (newest === undefined) {
        const { before, items } = await firstChanges(read, until === undefined ? {} : { until }, signal);
        setKnown({ items, before, isRead: true });
        newest = items[0]?.revision;
      } else {
        const { items } = await read({ since: String(newest), limit: String(newestMax) }, signal);
        if (items.length > 0) setKnown((last) => ({ ...last, items: [...items, ...last.items] }));
        newest = items[0]?.revision ?? newest;
      }
      setProblem(undefined);
    } catch (error) {
      if (!signal.aborted) setProblem(messageOf(error));
    }
    if (until !== undefined) return;
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}
