import { badRequest } from '@berth/api';
import { foundBytesMax, parseStorageKey, type Query, queryText } from '@berth/registry';
import { prefixRange, type Revision, revision } from '@berth/store';
import type { FastifyInstance } from 'fastify';
import { stateOf } from '../../http/request-state.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { reserveResponse } from '../request-shares.ts';
import { Visibility } from '../visibility.ts';
import { type ChangeList, changeList } from './history-handlers.ts';

/** Omitted by default: they change constantly and describe other objects, which have their own history. */
const omittedByDefault = new Set([
  'events',
  'leases.coordination.k8s.io',
  'endpoints',
  'endpointslices.discovery.k8s.io',
]);

/** `GET /berth/v1/history`: the changes of all objects that the user may list. */
export function timelineRoutes(app: FastifyInstance, server: HandlerDependencies): void {
  app.get('/berth/v1/history', async (request, reply): Promise<ChangeList> => {
    const { holds, requester } = stateOf(request);
    if (requester === undefined) throw new Error('the timeline route was reached without authentication');
    using _work = holds.retain();
    await reserveResponse({ server, request, reply }, foundBytesMax);
    const query = request.query as Query;
    const namespace = queryText(query, 'namespace');
    const kinds = wantedKinds(server, query);
    const isWanted = (resource: string): boolean => kinds?.has(resource) ?? !omittedByDefault.has(resource);
    const visibility = new Visibility(server, requester, 'list');
    return await changeList(server, query, {
      range: prefixRange('/registry/'),
      firstRevision:
        namespace === undefined ? revision(0) : await firstVisible(server, visibility, namespace, isWanted),
      namespace,
      isVisible(key, at) {
        const place = parseStorageKey(key);
        if (place === undefined || (namespace !== undefined && place.namespace !== namespace)) return false;
        return isWanted(place.resource) && visibility.isChangeVisible(key, at);
      },
    });
  });
}

/** The first revision at which the user may see any wanted change in a namespace, so that nothing older is searched. */
async function firstVisible(
  { registry, store }: HandlerDependencies,
  visibility: Visibility,
  namespace: string,
  isWanted: (resource: string) => boolean,
): Promise<Revision> {
  let first: number = store.status().revision;
  for (const { namespaced, resource } of registry.kinds.all) {
    const scope = namespaced && isWanted(resource) ? await visibility.scopeOf(resource, { namespace }) : undefined;
    if (scope !== undefined) first = Math.min(first, await scope.firstRevision());
  }
  return revision(first);
}

/** Parses `kinds=pods,deployments.apps`. Undefined selects the default kinds. */
function wantedKinds({ registry }: HandlerDependencies, query: Query): ReadonlySet<string> | undefined {
  const asked = queryText(query, 'kinds')?.split(',');
  const unknown = asked?.find((resource) => !registry.kinds.all.some((kind) => kind.resource === resource));
  if (unknown !== undefined)
    throw badRequest(`kinds: must be resources such as pods or deployments.apps, got ${JSON.stringify(unknown)}`);
  return asked === undefined ? undefined : new Set(asked);
}
