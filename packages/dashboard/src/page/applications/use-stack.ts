import { resources } from '@berth/api';
import { noneIfForbidden } from '@berth/api/basics';
import {
  liveServices,
  objectsOf,
  type Release,
  releaseObjects,
  releaseSelector,
  selectorOf,
  stackReleases,
} from '@berth/stack';
import { jsonClient } from '../cluster/json-client.ts';
import { useListable } from '../cluster/listable.ts';
import { printMoment } from '../cluster/moment.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { useObjectsAt, useViewing } from '../cluster/viewing.ts';
import { type Known, unknown } from '../model/known.ts';
import type { StackState } from '../model/stack-condition.ts';
import type { Stack } from '../model/stacks.ts';
import { useReading } from './use-reading.ts';

/** The watches report changes at once. This only repeats a read that has failed. */
const everyMs = 15_000;

/** Changes whenever one of the objects does. */
function versionsOf(list: Known<readonly { readonly metadata: { readonly resourceVersion?: string } }[]>): string {
  return list.state === 'known' ? list.value.map(({ metadata }) => metadata.resourceVersion).join() : list.state;
}

function useChanges({ namespace, services }: Stack): string {
  const objects = services.flatMap(({ object, replicas }) => [object, ...replicas.map(({ pod }) => pod)]);
  const releases = useListable('stackreleases.berth.dev', namespace);
  return `${versionsOf({ state: 'known', value: objects })} ${versionsOf(releases)}`;
}

/** What `berth stack ps` reads, at the selected time. */
export function useStackState(stack: Stack): Known<StackState> {
  const at = printMoment(useViewing().moment);
  return useReading(at ?? 'now', { of: useChanges(stack), everyMs }, async (signal) => {
    const present = jsonClient({ signal });
    const client: typeof present = { json: (request) => present.json({ ...request, query: { ...request.query, at } }) };
    const place = { namespace: stack.namespace, stack: stack.name };
    const context = { ...place, client };
    const namesOf = async (kind: typeof resources.ingresses | typeof resources.services) =>
      (await objectsOf(context, kind, selectorOf(stack.name)).catch(noneIfForbidden)).map(
        ({ metadata }) => `${kind.kind}/${metadata.name}`,
      );
    const [live, operations = [], ...routes] = await Promise.all([
      liveServices(context),
      releaseObjects(context),
      namesOf(resources.ingresses),
      namesOf(resources.services),
    ]);
    return { ...place, live, operations, routes: routes.flat() };
  });
}

export interface ReleaseHistory extends Pick<StackState, 'live' | 'operations'> {
  /** Oldest first. */
  readonly releases: readonly Release[];
  readonly mayRollBack: boolean;
}

const inSecrets = unknown('forbidden', 'releases are stored in Secrets, which you may not read in this namespace');

/** What `berth stack history` reads. The results follow the present state, so there is none for a past time. */
export function useReleaseHistory(stack: Stack): Known<ReleaseHistory> {
  const { name, namespace } = stack;
  const allows = usePermissions(namespace);
  const [mayList, mayRollBack = false] = ['list', 'create'].map((verb) =>
    allows?.({ verb, group: '', resource: 'secrets', namespace }),
  );
  const isRead = useViewing().moment.kind === 'now' && mayList === true;
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/secrets`;
  const records = useObjectsAt(isRead ? { path, labelSelector: releaseSelector(name) } : undefined);
  const of = `${useChanges(stack)} ${versionsOf(records)}`;
  const history = useReading(isRead ? 'now' : undefined, { of, everyMs }, async (signal) => {
    const context = { client: jsonClient({ signal }), namespace, stack: name };
    const [releases, live, operations = []] = await Promise.all([
      stackReleases(context, { dryRun: !mayRollBack }),
      liveServices(context),
      releaseObjects(context),
    ]);
    return { releases, live, operations, mayRollBack };
  });
  return mayList === false ? inSecrets : history;
}
