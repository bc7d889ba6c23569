import type { ApiObject, Stored } from '@berth/api';
import { type Context, createContext, useCallback, useContext, useEffect, useState, useSyncExternalStore } from 'react';
import { type Known, known } from '../model/known.ts';
import type { Cluster, Moment } from './cluster.ts';
import { type KindName, type ObjectOf, pathOfKind } from './kinds.ts';
import type { Detail, Selection } from './object-pages.ts';

/** The cluster, time and namespace that the whole page shows. */
export interface Viewing {
  readonly cluster: Cluster;
  readonly moment: Moment;
  readonly namespace: string | undefined;
}

const ViewingContext: Context<Viewing | undefined> = createContext<Viewing | undefined>(undefined);
export const ViewingProvider: Context<Viewing | undefined>['Provider'] = ViewingContext.Provider;

export function useViewing(): Viewing {
  const viewing = useContext(ViewingContext);
  if (viewing === undefined) throw new Error('useViewing was called outside its provider');
  return viewing;
}

/** All objects of a kind at the selected time. Summaries have only the fields that the fleet view shows. */
export function useObjects<K extends KindName>(kind: K, detail: Detail = 'whole'): Known<readonly ObjectOf<K>[]> {
  return useObjectsAt({ path: pathOfKind(kind, useViewing().namespace), detail });
}

/** All objects of a kind in one namespace, whichever namespace the page shows. */
export function useObjectsIn<K extends KindName>(kind: K, namespace: string): Known<readonly ObjectOf<K>[]> {
  return useObjectsAt(pathOfKind(kind, namespace));
}

const nothing = known([]);

/** The objects of a collection path or a selection, at the selected time. Without one, nothing is requested. */
export function useObjectsAt<T extends Stored<ApiObject>>(
  selection: string | Selection | undefined,
): Known<readonly T[]> {
  const { cluster, moment } = useViewing();
  const source =
    selection === undefined
      ? undefined
      : cluster.source(typeof selection === 'string' ? { path: selection } : selection, moment);
  const subscribe = useCallback((listener: () => void) => source?.subscribe(listener) ?? (() => undefined), [source]);
  return useSyncExternalStore(subscribe, () => (source?.read() ?? nothing) as Known<readonly T[]>);
}

const tickMs = 5_000;

/** The reference time for ages. It advances in the present and is fixed in the past. */
export function useClock(): number {
  const { moment } = useViewing();
  const isPast = moment.kind === 'past';
  const nowMs = useNow({ isPaused: isPast });
  return isPast ? moment.atMs : nowMs;
}

/** The present time, whichever time the page shows. */
export function useNow({ isPaused }: { readonly isPaused: boolean }): number {
  const [nowMs, setNow] = useState(Date.now);
  useEffect(() => {
    if (isPaused) return undefined;
    setNow(Date.now());
    const ticking = setInterval(() => setNow(Date.now()), tickMs);
    return () => clearInterval(ticking);
  }, [isPaused]);
  return nowMs;
}
