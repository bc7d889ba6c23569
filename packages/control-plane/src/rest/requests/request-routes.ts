import { ApiError, badRequest, formatTime, resources } from '@berth/api';
import { defaultEntranceName, proxyNodes, proxyStatusOf } from '@berth/api/ingress';
import {
  type MissingRecords,
  type NodeQuestion,
  type RequestGaps,
  type RequestView,
  requestsPath,
} from '@berth/api/requests';
import { type Query, queryText } from '@berth/registry';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { stateOf } from '../../http/request-state.ts';
import { clientPresence } from '../../streams/client-presence.ts';
import { askAllNodes } from '../connections/all-nodes.ts';
import { namespaceUid } from '../connections/node-image-routes.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { takeNodeStream } from '../request-shares.ts';
import { historyMerge, type Merge, pageMerge, recordMerge, summaryMerge } from './answer-merging.ts';
import { askNode } from './node-answers.ts';
import { questionOf } from './request-parameters.ts';

const merges: Readonly<
  Record<RequestView, (question: NodeQuestion, after: string | undefined, nowMs: number) => Merge>
> = { records: recordMerge, summary: summaryMerge, history: historyMerge, pages: pageMerge };

/** The request logs of all nodes. A server keeps nothing of them. */
export function requestRoutes(app: FastifyInstance, server: HandlerDependencies): void {
  for (const view of Object.keys(merges) as RequestView[])
    app.get(requestsPath(':namespace', view), async (request, reply) =>
      answer(server, { request, reply }, view, await authorizedNamespace(server, request)),
    );
  for (const view of ['records', 'summary'] as const)
    app.get(requestsPath(undefined, view), (request, reply) => answer(server, { request, reply }, view, undefined));
}

/** Resolves with its UID. A role that allows only the path is not enough. */
async function authorizedNamespace(server: HandlerDependencies, request: FastifyRequest): Promise<string> {
  const { requester, target } = stateOf(request);
  const namespace = target.equivalent?.resource?.namespace;
  if (target.equivalent === undefined || namespace === undefined)
    throw badRequest('the name of the namespace is not valid');
  if (requester === undefined || !(await server.authorize(requester, target.equivalent)).allowed)
    throw new ApiError(
      'Forbidden',
      `reading requests needs the permission to get pods/log in the namespace ${namespace}`,
    );
  return await namespaceUid(server, namespace);
}

async function answer(
  server: HandlerDependencies,
  { reply, request }: { readonly request: FastifyRequest; readonly reply: FastifyReply },
  view: RequestView,
  uid: string | undefined,
): Promise<RequestGaps> {
  const { cache, world } = server;
  const [query, nowMs] = [request.query as Query, Math.floor(world.clock.wallMs())];
  const question = { ...questionOf(view, query, nowMs), namespaceUid: uid };
  const merge = merges[view](question, queryText(query, 'after'), nowMs);
  const gaps = { lost: [] as RequestGaps['lost'][number][], expired: [] as RequestGaps['expired'][number][] };
  const note = (list: typeof gaps.lost, node: string, missing: MissingRecords | undefined): void => {
    if (missing !== undefined) list.push({ node, count: missing.count, until: formatTime(missing.untilMs) });
  };
  const proxies = new Set(proxyNodes(cache.of(resources.nodes).list()).map(({ metadata }) => metadata.name));
  using presence = clientPresence({ reply, server });
  const failed = await askAllNodes(server, async (node) => {
    const { name } = node.metadata;
    if (proxyStatusOf(node) !== undefined) proxies.add(name);
    using _share = takeNodeStream({ request, server }, name);
    const found = await askNode(server, node, merge.questionFor?.(name) ?? question, presence.signal);
    merge.add(found, name);
    note(gaps.lost, name, found.lost);
    note(gaps.expired, name, found.expired);
    if (found.fault !== undefined) throw new Error(`it ${found.fault}`);
  });
  for (const list of Object.values(gaps)) list.sort((a, b) => a.node.localeCompare(b.node));
  const isOff = cache.of(resources.entrances).get(defaultEntranceName)?.spec?.requestLog?.disabled === true;
  // A node that runs no proxy is asked, because it may have run one, but its silence is no gap.
  return { ...merge.result(), isOff, unreachable: failed.filter(({ node }) => proxies.has(node)), ...gaps };
}
