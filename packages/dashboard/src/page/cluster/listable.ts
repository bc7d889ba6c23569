import type { ApiObject, Stored } from '@berth/api';
import { collectionPath } from '../model/api-kind.ts';
import { useApiKinds } from './discovery.ts';
import type { Objects } from './object-source.ts';
import { usePermissions } from './permissions.ts';
import { useObjectsAt } from './viewing.ts';

const loading: Objects<never> = { items: [], state: 'loading' };

/**
 * The objects of a kind such as `backups.berth.dev`, in one namespace or in all. No request is sent for a kind that
 * the server does not serve, which has no objects, or that the user may not list, which is `denied`.
 */
export function useListable<T extends ApiObject>(
  kindId: string,
  namespace: string | undefined,
  fieldSelector?: string,
): Objects<Stored<T>> {
  const kinds = useApiKinds();
  const kind = kinds?.find(({ id }) => id === kindId);
  const can = usePermissions(kind?.isNamespaced === false ? undefined : namespace);
  const mayList = kind !== undefined && can?.({ verb: 'list', group: kind.group, resource: kind.resource });
  const objects = useObjectsAt<Stored<T>>(
    mayList ? { path: collectionPath(kind, namespace), fieldSelector } : undefined,
  );
  if (kinds === undefined || can === undefined) return loading;
  return mayList || kind === undefined ? objects : denied;
}

const denied: Objects<never> = { items: [], state: 'denied', problem: 'Your role does not allow you to list them.' };

/** The text to show in place of an empty list. */
export function emptyText({ problem, state }: Objects<unknown>, whenEmpty: string): string {
  return state === 'loading' ? 'Loading…' : (problem ?? whenEmpty);
}
