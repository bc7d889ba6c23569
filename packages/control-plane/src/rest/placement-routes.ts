import { badRequest, notFound, resources, unauthorized } from '@berth/api';
import { type Explanation, type Suggestion, withVisiblePods } from '@berth/scheduler';
import type { FastifyInstance } from 'fastify';
import { stateOf } from '../http/request-state.ts';
import { evictablePods } from '../scheduling/evictable-pods.ts';
import { gainDefault, type PlacementQuestions } from '../scheduling/placement-questions.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';
import { shareHolderOf } from './request-shares.ts';
import { Visibility } from './visibility.ts';

/** The default number of nodes that are reported in detail. */
const nodesDefault = 20;
const namespacesMax = 20;
const movesDefault = 10;
const replicasDefault = 1_000;

/** The read-only routes for `berth explain` and `berth rebalance --plan`. They require authorization. */
export function placementRoutes(
  app: FastifyInstance,
  server: HandlerDependencies,
  questions: PlacementQuestions,
): void {
  app.get<{ Params: { namespace: string; name: string } }>('/berth/v1/explain/:namespace/:name', async (request) => {
    const { params, query } = request;
    const { requester } = stateOf(request);
    if (requester === undefined) throw unauthorized();
    const nodesMax = countIn(query, 'nodes', nodesDefault);
    using _share = server.shares.takeExplanation(shareHolderOf(request));
    const answered = await questions.explain(params.namespace, params.name);
    if (answered === undefined) throw notFound({ group: '', resource: 'pods' }, params.name);
    const { revision, answer } = answered;
    const suggestions = await visibleSuggestions(server, new Visibility(server, requester, 'get'), answer.suggestions);
    const { avoided, share, wait } = answer;
    const queue =
      answer.queue && (await visibleQueue(new Visibility(server, requester, 'list'), params.namespace, answer.queue));
    return { ...params, revision, ...summarize({ ...answer, suggestions }, nodesMax), share, queue, avoided, wait };
  });

  app.get<{ Params: { namespace: string; name: string } }>(
    '/berth/v1/headroom/:namespace/:name',
    async ({ params, query }) => {
      // `copies` is the original name of `replicas`.
      const replicasMax = countIn(query, 'replicas', countIn(query, 'copies', replicasDefault));
      const answered = await questions.headroom(params.namespace, params.name, replicasMax);
      if (answered === undefined) throw notFound({ group: '', resource: 'pods' }, params.name);
      const { revision, answer } = answered;
      return { ...params, revision, ...answer, byNode: Object.fromEntries(answer.byNode) };
    },
  );

  app.get<{ Params: { names: string } }>('/berth/v1/node-loss/:names', async ({ params }) => {
    const { revision, answer } = await questions.nodeLoss(params.names.split(','));
    return { revision, ...answer };
  });

  app.get('/berth/v1/rebalance', async ({ query }) => {
    const movesMax = countIn(query, 'moves', movesDefault);
    const gainMin = countIn(query, 'gain', gainDefault);
    const packBelowPercent = countIn(query, 'pack', 0);
    if (packBelowPercent > 100) throw badRequest(`pack: must be a percentage from 0 to 100, got ${packBelowPercent}`);
    const scope = (query as { readonly evictable?: string }).evictable === 'true' && {
      among: evictablePods(server.cache),
    };
    const { revision, answer } = await questions.rebalance({ movesMax, gainMin, packBelowPercent, ...scope });
    return { revision, ...answer };
  });
}

/** Lists the first namespaces whose pods the user may list, and the pod's own. `ahead` counts the others too. */
async function visibleQueue(
  visibility: Visibility,
  own: string,
  { namespaces, ...counts }: NonNullable<Explanation['queue']>,
) {
  const visible: (typeof namespaces)[number][] = [];
  for (const [at, each] of namespaces.entries()) {
    const { namespace } = each;
    const isShown =
      namespace === own ||
      (at < namespacesMax && (await visibility.scopeOf(resources.pods.resource, { namespace })) !== undefined);
    if (isShown) visible.push(each);
  }
  return { ...counts, ahead: namespaces.findIndex(({ namespace }) => namespace === own), namespaces: visible };
}

/** Suggestions name only the pods that the user may read. */
async function visibleSuggestions(
  { cache }: HandlerDependencies,
  visibility: Visibility,
  suggestions: readonly Suggestion[],
): Promise<readonly Suggestion[]> {
  const changes = suggestions.flatMap((suggestion) => suggestion.changes);
  const uids = new Set(changes.flatMap((change) => (change.kind === 'evict' ? change.uids : [])));
  if (uids.size === 0) return suggestions;
  const names = new Map<string, string>();
  for (const { metadata } of cache.of(resources.pods).list())
    if (uids.has(metadata.uid) && (await visibility.scopeOf(resources.pods.resource, metadata)) !== undefined)
      names.set(metadata.uid, `${metadata.namespace}/${metadata.name}`);
  return suggestions.map((suggestion) => withVisiblePods(suggestion, (uid) => names.get(uid)));
}

/** Returns the best nodes or the nearest misses in detail. The others appear only in the counts. */
function summarize({ nodes, node, state, suggestions }: Explanation, nodesMax: number) {
  const reasons = new Map<string, number>();
  for (const { refusals } of nodes)
    for (const reason of new Set(refusals.flatMap((rejection) => rejection.reasons)))
      reasons.set(reason, (reasons.get(reason) ?? 0) + 1);
  return {
    state,
    ...(node === undefined ? {} : { node }),
    nodeCount: nodes.length,
    fits: nodes.filter(({ refusals }) => refusals.length === 0).length,
    reasons: Object.fromEntries(reasons),
    nodes: nodes.slice(0, nodesMax),
    suggestions,
  };
}

function countIn(query: unknown, name: string, otherwise: number): number {
  const text = (query as Readonly<Record<string, unknown>>)[name];
  if (text === undefined) return otherwise;
  const count = typeof text === 'string' && text !== '' ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(count) || count < 0)
    throw badRequest(`${name}: must be a non-negative integer, got ${JSON.stringify(text)}`);
  return count;
}
