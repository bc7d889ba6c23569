import { badRequest, nodeMetrics, unauthorized } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { usageHistoryPath } from '@berth/api/health';
import { type KindDirectory, type Query, queryText } from '@berth/registry';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Authorize } from '../../authz/access.ts';
import { stateOf } from '../../http/request-state.ts';
import type { HistoryQueries } from '../../usage-history/history-queries.ts';
import { seriesKeys } from '../../usage-history/series-keys.ts';
import { permit } from '../request-hooks.ts';

export interface UsageHistoryRoutesOptions {
  readonly queries: HistoryQueries;
  readonly authorize: Authorize;
  readonly kinds: Pick<KindDirectory, 'all'>;
}

interface Route {
  readonly Params: { readonly namespace: string; readonly resource: string; readonly name: string };
  readonly Querystring: Query;
}

/** Serves the last hour of usage. `requestTarget` maps each path to the permission on `metrics.k8s.io` that it needs. */
export function usageHistoryRoutes(app: FastifyInstance, options: UsageHistoryRoutesOptions): void {
  const { authorize, kinds, queries } = options;
  const get = (path: string, answer: (request: FastifyRequest<Route>) => object | Promise<object>): void =>
    void app.get<Route>(`${usageHistoryPath}/${path}`, async (request) => await answer(request));
  /** The cluster's responses describe nodes as well as pods. */
  const permitNodes = async (request: FastifyRequest): Promise<void> => {
    const { requester, target } = stateOf(request);
    if (requester === undefined) throw unauthorized();
    const { group, plural, version } = nodeMetrics;
    const equivalent = { ...target.attributes, verb: 'list', resource: { group, version, plural } };
    await permit(authorize, requester, { attributes: target.attributes, equivalent });
  };
  const resourceNamed = (name: string): string => {
    const kind = kinds.all.find((each) => each.resource === name) ?? kinds.all.find((each) => each.plural === name);
    if (kind === undefined)
      throw badRequest(`resource: got ${JSON.stringify(name)}; expected a served resource, such as deployments.apps`);
    return kind.resource;
  };

  get('cluster', async (request) => {
    await permitNodes(request);
    return queries.usage(undefined, seriesKeys.total);
  });
  get('cluster/consumers', async (request) => {
    await permitNodes(request);
    return queries.consumers(undefined, timeIn(request.query));
  });
  get('nodes/:name', ({ params }) => queries.usage(undefined, seriesKeys.node(params.name)));
  const inNamespace = (path: string, key: (params: Route['Params']) => string): void =>
    get(`namespaces/:namespace${path}`, ({ params }) => queries.usage(params.namespace, key(params)));
  inNamespace('', () => seriesKeys.total);
  inNamespace('/pods/:name', ({ name }) => seriesKeys.pod(name));
  inNamespace('/claims/:name', ({ name }) => seriesKeys.claim(name));
  inNamespace('/workloads/:resource/:name', ({ name, resource }) => seriesKeys.workload(resourceNamed(resource), name));
  get('namespaces/:namespace/consumers', ({ params, query }) => queries.consumers(params.namespace, timeIn(query)));
  get('namespaces/:namespace/revisions', ({ params, query }) =>
    queries.revisions(params.namespace, queryText(query, 'replicaSets')?.split(',').filter(Boolean) ?? []),
  );
  get('namespaces/:namespace/routes', ({ params, query }) =>
    queries.routes(params.namespace, queryText(query, 'services')?.split(',').filter(Boolean) ?? []),
  );
}

function timeIn(query: Query): number | undefined {
  const text = queryText(query, 'at');
  if (text === undefined) return undefined;
  const atMs = parseTime(text);
  if (atMs === undefined)
    throw badRequest(`at: got ${JSON.stringify(text)}; expected a time such as 2026-05-02T10:00:00Z`);
  return atMs;
}
