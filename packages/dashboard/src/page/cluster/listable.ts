import type { ApiObject, Stored } from '@berth/api';
import { collectionPath } from '../model/api-kind.ts';
import { type Known, loading, unknown } from '../model/known.ts';
import { useDiscovery } from './discovery.ts';
import { usePermissions } from './permissions.ts';
import { useObjectsAt } from './viewing.ts';

const forbidden = unknown('forbidden', 'your role does not allow you to list them');

/**
 * The objects of a kind such as `backups.berth.dev`, in one namespace or in all. No request is sent for a kind that
 * the server does not serve, which has no objects, or that the user may not list.
 */
export function useListable<T extends ApiObject>(
  kindId: string,
  namespace: string | undefined,
  fieldSelector?: string,
): Known<readonly Stored<T>[]> {
  const kinds = useDiscovery();
  const kind = kinds.state === 'known' ? kinds.value.find(({ id }) => id === kindId) : undefined;
  const can = usePermissions(kind?.isNamespaced === false ? undefined : namespace);
  const mayList = kind !== undefined && can?.({ verb: 'list', group: kind.group, resource: kind.resource });
  const objects = useObjectsAt<Stored<T>>(
    mayList ? { path: collectionPath(kind, namespace), fieldSelector } : undefined,
  );
  if (kinds.state !== 'known') return kinds;
  if (can === undefined) return loading;
  return mayList || kind === undefined ? objects : forbidden;
}
