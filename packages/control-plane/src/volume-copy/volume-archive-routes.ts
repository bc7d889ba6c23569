import type { IncomingMessage } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { ApiError, badRequest, resources, serviceUnavailable, volumeArchivesPath } from '@berth/api';
import { restoreTaskOf } from '@berth/api/backup';
import { claimSource } from '@berth/controllers';
import { type Query, queryText } from '@berth/registry';
import { type ArchiveTask, archiveRequest } from '@berth/restic';
import { messageOf } from '@berth/world';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { BackupContext } from '../backup/backup-context.ts';
import { taskWithCredentials } from '../backup/task-credentials.ts';
import { stateOf } from '../http/request-state.ts';
import type { HandlerDependencies } from '../rest/handler-dependencies.ts';
import { takeNodeStream } from '../rest/request-shares.ts';
import { clientPresence } from '../streams/client-presence.ts';
import { exchange } from '../streams/proxy/proxy-exchange.ts';

interface Route {
  readonly Params: { readonly namespace: string; readonly name: string };
}

interface Call {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  readonly server: HandlerDependencies;
}

const path = `${volumeArchivesPath}:namespace/:name`;
/** The rest of an agent's error message is dropped. */
const errorLengthMax = 4_000;

/** Relays tar archives between a client and the node of a claim. The store, not the client, names the directory. */
export function volumeArchiveRoutes(
  parent: FastifyInstance,
  server: HandlerDependencies,
  context: BackupContext,
): void {
  const { cache } = server;
  const claimOf = async (request: FastifyRequest<Route>) => {
    if (stateOf(request).target.equivalent === undefined)
      throw badRequest('the name of the namespace or the claim is not valid');
    await context.dependencies.catchUp();
    return request.params;
  };
  void parent.register((app, _options, registered) => {
    app.removeAllContentTypeParsers();
    app.addContentTypeParser('*', (_request, body, done) => done(null, body));
    app.put<Route>(path, async (request, reply) => {
      const { name, namespace } = await claimOf(request);
      const restoreName = queryText(request.query as Query, 'restore') ?? '';
      const restore = cache.of(resources.restores).get(`${namespace}/${restoreName}`);
      const state = restore?.status?.claims?.find((each) => each.name === name);
      const { id = '', nodeName = '', task } = (restore && state && restoreTaskOf(restore, state)) ?? {};
      if (task?.kind !== 'stage-local' || task.source.kind !== 'upload')
        throw new ApiError('Conflict', `the restore "${restoreName}" does not wait for an archive for claim ${name}`);
      await taskWithCredentials(context, nodeName, id);
      return await relay({ request, reply, server }, nodeName, { kind: 'upload', directory: task.directory });
    });
    app.get<Route>(path, { exposeHeadRoute: false }, async (request, reply) => {
      const { name, namespace } = await claimOf(request);
      const source = claimSource(namespace, name, cache);
      if (typeof source === 'string') throw new ApiError('Conflict', source);
      const { directory, nodeName, pauseSeconds } = source;
      const isNested = queryText(request.query as Query, 'nested') === 'true';
      return await relay({ request, reply, server }, nodeName, { kind: 'download', directory, pauseSeconds, isNested });
    });
    registered();
  });
}

/** A failure during a download closes the connection, so that the client cannot take the archive as complete. */
async function relay(call: Call, nodeName: string, task: ArchiveTask): Promise<FastifyReply> {
  const { reply, request, server } = call;
  using presence = clientPresence(call);
  using _share = takeNodeStream(call, nodeName);
  const route = { kind: 'node', nodeName, podUid: '' } as const;
  const connection = await server.outbound.connectToTarget({ port: 0, route }, presence.signal);
  const body = task.kind === 'upload' ? request.raw : undefined;
  const target = `${archiveRequest.path}?${new URLSearchParams({ task: JSON.stringify(task) })}`;
  const { message } = await exchange(connection, 'localhost', { ...archiveRequest, path: target, headers: {}, body })
    .catch((error: unknown) => {
      throw serviceUnavailable(`the connection to node ${nodeName} was lost: ${messageOf(error)}`);
    })
    // The agent may respond before the upload has finished.
    .finally(() => body?.unpipe().resume());
  if (message.statusCode !== 200) throw new ApiError('Conflict', `node ${nodeName}: ${await errorIn(message)}`);
  if (task.kind === 'upload') return reply.code(204).send();
  reply.hijack();
  reply.raw.writeHead(200, { 'content-type': 'application/octet-stream' });
  await pipeline(message, reply.raw).catch(() => undefined);
  return reply;
}

async function errorIn(message: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of message.setEncoding('utf8')) text = (text + chunk).slice(0, errorLengthMax);
  return text;
}
