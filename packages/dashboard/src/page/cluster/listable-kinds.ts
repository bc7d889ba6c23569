import { useMemo } from 'react';
import { groupKinds, type KindGroup } from '../model/kind-groups.ts';
import { useApiKinds } from './discovery.ts';
import { usePermissions } from './permissions.ts';
import { useViewing } from './viewing.ts';

/** The kinds that the user may list in the chosen namespace, in groups. Undefined while loading. */
export function useListableKinds(): readonly KindGroup[] | undefined {
  const kinds = useApiKinds();
  const inNamespace = usePermissions(useViewing().namespace);
  const inCluster = usePermissions(undefined);
  return useMemo(() => {
    if (kinds === undefined || inNamespace === undefined || inCluster === undefined) return undefined;
    return groupKinds(
      kinds.filter(({ group, isNamespaced, resource }) =>
        (isNamespaced ? inNamespace : inCluster)({ verb: 'list', group, resource }),
      ),
    );
  }, [kinds, inNamespace, inCluster]);
}
