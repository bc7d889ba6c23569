import { useSyncExternalStore } from 'react';
import { parseRoute, printRoute, type Route } from '../model/route.ts';

/** The current route, and navigation that keeps all fields that are not changed. */
export interface Routing {
  readonly route: Route;
  href(change: Partial<Route>): string;
  /** `replace` adds no entry to the browser's history. */
  go(change: Partial<Route>, options?: { readonly replace: boolean }): void;
}

export function useRouting(): Routing {
  const hash = useSyncExternalStore(subscribe, () => location.hash);
  const route = parseRoute(hash);
  const href = (change: Partial<Route>): string => printRoute({ ...route, ...change });
  return {
    route,
    href,
    go(change, options) {
      if (options?.replace !== true) {
        location.hash = href(change);
        return;
      }
      history.replaceState(null, '', href(change));
      dispatchEvent(new HashChangeEvent('hashchange'));
    },
  };
}

function subscribe(listener: () => void): () => void {
  addEventListener('hashchange', listener);
  return () => removeEventListener('hashchange', listener);
}
