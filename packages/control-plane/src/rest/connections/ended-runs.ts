import type { IncomingMessage } from 'node:http';
import {
  ApiError,
  badRequest,
  type EndedRun,
  type EndedRunList,
  given,
  parseLabelQuery,
  serviceUnavailable,
} from '@berth/api';
import { type Query, queryInteger, queryText } from '@berth/registry';
import { messageOf } from '@berth/world';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { stateOf } from '../../http/request-state.ts';
import { clientPresence } from '../../streams/client-presence.ts';
import { exchange } from '../../streams/proxy/proxy-exchange.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { takeNodeStream } from '../request-shares.ts';
import { askAllNodes } from './all-nodes.ts';
import { logOptions } from './log-options.ts';
import { namespaceUid } from './node-image-routes.ts';

/** A node that takes longer is reported as unreachable. */
const nodeMsMax = 5_000;
/** A list has the newest runs, and counts the others. */
const listedRunsMax = 2_000;
/** A node with a longer list is reported as unreachable. */
const responseLengthMax = 4 * 2 ** 20;

type RunQuery = Readonly<Record<string, string | number | boolean | undefined>>;
type NodeRuns = Omit<EndedRunList, 'unreachable'>;

/** Lists the container runs that have ended and whose logs the nodes have. `pods/log` reads them. */
export function endedRunRoutes(app: FastifyInstance, server: HandlerDependencies): void {
  const list = async (request: FastifyRequest, reply: FastifyReply): Promise<EndedRunList> => {
    const { requester, target } = stateOf(request);
    const access = target.equivalent;
    if (access?.resource?.namespace === undefined)
      throw badRequest('the name of the namespace or the pod is not valid');
    const { name: pod, namespace } = access.resource;
    // A role that allows only the path is not enough.
    if (requester === undefined || !(await server.authorize(requester, access)).allowed)
      throw new ApiError(
        'Forbidden',
        `listing logs needs the permission to get pods/log in the namespace ${namespace}`,
      );
    const filter = filterOf(request.query as Query, server.world.clock.wallMs());
    const query = { ...filter, pod, namespaceUid: await namespaceUid(server, namespace) };
    using presence = clientPresence({ reply, server });
    return await fromAllNodes(server, filter.limit, async (node) => {
      using _share = takeNodeStream({ request, server }, node);
      return await runsOfNode(server, node, query, presence.signal);
    });
  };
  app.get('/berth/v1/logs/:namespace', list);
  app.get('/berth/v1/logs/:namespace/:name', list);
}

function filterOf(query: Query, nowMs: number): RunQuery & { readonly limit: number } {
  const labelSelector = queryText(query, 'labelSelector');
  const limit = queryInteger(query, 'limit') ?? listedRunsMax;
  if (limit < 1 || limit > listedRunsMax) throw badRequest(`limit must be from 1 to ${listedRunsMax}, got ${limit}`);
  try {
    parseLabelQuery(labelSelector ?? '');
  } catch (error) {
    throw badRequest(`labelSelector: ${messageOf(error)}`);
  }
  return { labelSelector, limit, owner: queryText(query, 'owner'), sinceTime: logOptions(query, '', nowMs).sinceTime };
}

async function fromAllNodes(
  server: HandlerDependencies,
  limit: number,
  ask: (node: string) => Promise<NodeRuns>,
): Promise<EndedRunList> {
  let items: readonly EndedRun[] = [];
  let total = 0;
  const unreachable = await askAllNodes(server, async ({ metadata }) => {
    const found = await ask(metadata.name);
    total += found.items.length + found.omitted;
    items = [...items, ...found.items].sort((a, b) => a.endedAtMs - b.endedAtMs).slice(-limit);
  });
  return { items, omitted: total - items.length, unreachable };
}

async function runsOfNode(
  server: HandlerDependencies,
  node: string,
  query: RunQuery,
  left: AbortSignal,
): Promise<NodeRuns> {
  const stop = new AbortController();
  const late = Promise.withResolvers<never>();
  using _timer = server.world.timers.after(nodeMsMax, () =>
    late.reject(new Error(`its agent did not respond within ${nodeMsMax / 1000} s`)),
  );
  const ask = async (): Promise<NodeRuns> => {
    const response = await askForRuns(server, node, query, AbortSignal.any([left, stop.signal]));
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) {
      text += chunk;
      if (text.length > responseLengthMax) throw new Error('its list is too long: ask for a shorter time');
    }
    const { items, omitted } = JSON.parse(text) as NodeRuns;
    return { items: items.map((run) => checkedRun(node, run)), omitted: Number(omitted) || 0 };
  };
  return await Promise.race([ask(), late.promise]).finally(() => stop.abort());
}

/** Keeps only known fields of the right types, so that one node cannot break the response for the others. */
function checkedRun(node: string, run: EndedRun): EndedRun {
  const { container, endedAtMs, id, isDefault, labels, pod, podUid, restartCount } = run;
  const areNames = [container, id, pod, podUid].every((name) => typeof name === 'string' && /^\w[-.\w]*$/.test(name));
  const areLabels = Object.values(labels).every((value) => typeof value === 'string' && /^[-.\w]*$/.test(value));
  if (!areNames || !areLabels || ![endedAtMs, restartCount].every(Number.isFinite))
    throw new Error('its agent sent an invalid list');
  return {
    id: `${node}/${id}`,
    pod,
    podUid,
    labels,
    container,
    isDefault: isDefault === true,
    restartCount,
    endedAtMs,
  };
}

/** Uses POST, so that the permission to get `nodes/proxy`, which monitoring tools have, reads no logs. */
export async function askForRuns(
  { outbound }: Pick<HandlerDependencies, 'outbound'>,
  nodeName: string,
  query: RunQuery,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const connection = await outbound.connectToTarget({ port: 0, route: { kind: 'node', nodeName, podUid: '' } }, signal);
  const path = `/ended-runs?${new URLSearchParams(given(query) as Record<string, string>)}`;
  const { message } = await exchange(connection, 'localhost', {
    method: 'POST',
    path,
    headers: {},
    body: undefined,
  }).catch((error: unknown) => {
    throw serviceUnavailable(`error trying to reach the agent of ${nodeName}: ${messageOf(error)}`);
  });
  if (message.statusCode === 200) return message;
  if (message.statusCode === 410) throw new ApiError('NotFound', `the node ${nodeName} has no log of this run`);
  throw serviceUnavailable(`the agent of ${nodeName} responded with ${message.statusCode}`);
}
