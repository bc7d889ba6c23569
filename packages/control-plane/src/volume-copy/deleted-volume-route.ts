import { badRequest, type LocalVolumeLocation, resources, type VolumeDirectory } from '@berth/api';
import type { DeletedVolume } from '@berth/api/backup';
import { type Query, queryText } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import { stateOf } from '../http/request-state.ts';
import type { HandlerDependencies } from '../rest/handler-dependencies.ts';
import { userCause } from '../rest/objects/write-context.ts';
import { ReadScope } from '../rest/read-scope.ts';
import { permit } from '../rest/request-hooks.ts';
import { takeNodeStream } from '../rest/request-shares.ts';
import { clientPresence } from '../streams/client-presence.ts';
import { exchange } from '../streams/proxy/proxy-exchange.ts';
import { reattachClaim } from './claim-reattachment.ts';

/** After this time, an inspection responds that the data is still pending. */
const waitMsMax = 20_000;
const pollMs = 250;
/** A node that takes longer, or sends more, counts as not available. */
const nodeMsMax = 5_000;
const responseLengthMax = 2 ** 20;

/** Lets a user who may write a claim give it the data of a deleted claim of that name, without any right to volumes. */
export function deletedVolumeRoute(app: FastifyInstance, server: HandlerDependencies): void {
  const { authorize, registry, world } = server;
  app.post('/berth/v1/deleted-volumes/:namespace/:name', async (request, reply): Promise<DeletedVolume> => {
    const { requester, target } = stateOf(request);
    const access = target.equivalent;
    const { name, namespace } = access?.resource ?? {};
    if (requester === undefined || access === undefined || name === undefined || namespace === undefined)
      throw badRequest('the name of the namespace or the claim is not valid');
    const [action, at = ''] = ['action', 'at'].map((key) => queryText(request.query as Query, key));
    if (action !== 'inspect' && action !== 'attach')
      throw badRequest(`action must be inspect or attach, got ${JSON.stringify(action)}`);
    // The permission to write decides how far back the user reaches, because a viewer of the cluster gets no data.
    const decision = await permit(authorize, requester, { attributes: access });
    const { revision } = await registry.history.moment(at, { kind: 'linearizable' });
    const kind = resources.persistentVolumeClaims;
    const limit = await new ReadScope(server, { requester, kind, access, decision }).limitAfter(revision);
    if (limit !== undefined) throw limit.error;
    using presence = clientPresence({ reply, server });
    const findDirectory = async (location: LocalVolumeLocation) => {
      using _share = takeNodeStream({ request, server }, location.nodeName);
      return await directoryOnNode(server, location);
    };
    const context = action === 'attach' ? { requester, cause: userCause(requester) } : undefined;
    for (const endMs = world.clock.monotonicMs() + waitMsMax; ; await world.timers.sleep(pollMs)) {
      const found = await reattachClaim({ registry, world, findDirectory }, { namespace, name }, revision, context);
      const isOver = presence.signal.aborted || world.clock.monotonicMs() >= endMs;
      if (found.state !== 'pending' || action === 'attach' || isOver) return found;
    }
  });
}

async function directoryOnNode(
  { outbound, world }: HandlerDependencies,
  { directory, nodeName }: LocalVolumeLocation,
): Promise<VolumeDirectory | undefined> {
  const stop = new AbortController();
  const late = Promise.withResolvers<never>();
  using _timer = world.timers.after(nodeMsMax, () => late.reject(new Error('the agent did not respond')));
  const ask = async (): Promise<VolumeDirectory | undefined> => {
    const route = { kind: 'node', nodeName, podUid: '' } as const;
    const connection = await outbound.connectToTarget({ port: 0, route }, stop.signal);
    const path = `/volumes?${new URLSearchParams({ directory })}`;
    const { message } = await exchange(connection, 'localhost', { method: 'GET', path, headers: {}, body: undefined });
    if (message.statusCode !== 200) throw new Error(`the agent responded with ${message.statusCode}`);
    let text = '';
    for await (const chunk of message.setEncoding('utf8')) {
      text += chunk;
      if (text.length > responseLengthMax) throw new Error('the response of the agent is too long');
    }
    return (JSON.parse(text) as readonly VolumeDirectory[]).find((each) => each.directory === directory);
  };
  return await Promise.race([ask(), late.promise]).finally(() => stop.abort());
}
