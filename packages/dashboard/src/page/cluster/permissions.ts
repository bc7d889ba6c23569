import { useMemo, useSyncExternalStore } from 'react';
import { type Permission, rulesAllow } from '../model/permission.ts';
import { useViewing } from './viewing.ts';

/**
 * Tests permissions in one namespace, or with `undefined` those that hold in the whole cluster. The result is undefined
 * while the rules load. It only decides what the page offers, and offers everything if the rules cannot be read: the
 * server authorizes every request.
 */
export function usePermissions(namespace: string | undefined): ((asked: Permission) => boolean) | undefined {
  const query = useViewing().cluster.rules(namespace);
  const rules = useSyncExternalStore(query.subscribe, query.read);
  return useMemo(
    () =>
      rules.state === 'loading' ? undefined : (asked) => rules.state !== 'known' || rulesAllow(rules.value, asked),
    [rules],
  );
}

/** Whether the user may make a request. False until the rules have loaded. */
export function useCan(asked: Permission): boolean {
  return usePermissions('path' in asked ? undefined : asked.namespace)?.(asked) ?? false;
}
