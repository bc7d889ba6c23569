import { type ReactElement, useEffect } from 'react';
import { apiRequest } from '../cluster/api-request.ts';
import { pathOfKind } from '../cluster/kinds.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { useTask } from '../cluster/use-task.ts';
import { parseRoute } from '../model/route.ts';
import { Loading } from './notice.tsx';
import type { Routing } from './routing.ts';

/** Leads to the fleet only if the cluster has no stacks and the user may see its nodes, and else to the applications. */
export function HomeView({ routing }: { readonly routing: Routing }): ReactElement {
  const seesNodes = usePermissions(undefined)?.({ verb: 'list', group: '', resource: 'nodes' });
  const search = useTask(seesNodes ? 'stacks' : undefined, hasStacks);
  const isDecided = seesNodes === false || search.kind !== 'running';
  const view = search.kind === 'done' && !search.value ? 'fleet' : 'applications';
  useEffect(() => {
    // The user may have chosen a view meanwhile.
    if (isDecided && parseRoute(location.hash).view === 'home') routing.go({ view, chosen: [] }, { replace: true });
  });
  return <Loading what="the cluster" />;
}

async function hasStacks(signal: AbortSignal): Promise<boolean> {
  const query = new URLSearchParams({ labelSelector: 'berth.dev/stack', limit: '1' });
  const lists = (['deployments', 'daemonsets', 'cronjobs', 'jobs'] as const).map((kind) =>
    apiRequest<{ readonly items: readonly object[] }>(`${pathOfKind(kind, undefined)}?${query}`, { signal }),
  );
  return (await Promise.all(lists)).some(({ items }) => items.length > 0);
}
