import { ApiError } from '@berth/api';
import { toApiError } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import { ResponseStream } from '../http/response-stream.ts';
import { type ConsensusGroup, groupOf } from './member-routes.ts';

export interface SnapshotRoutesOptions {
  /** Undefined if the store is etcd. */
  readonly group: ConsensusGroup | undefined;
}

/** The buffer limit for a slow client. */
const waitingBytesMax = 4 * 1024 * 1024;

/**
 * `GET /berth/v1/snapshot`: streams a snapshot of the store for `berth snapshot save`. Its end marker and checksum
 * reveal a truncated stream. `?consistency=local` uses this server's state and works without a quorum.
 */
export function snapshotRoutes(app: FastifyInstance, { group }: SnapshotRoutesOptions): void {
  app.get<{ Querystring: { consistency?: string } }>('/berth/v1/snapshot', async (request, reply) => {
    const pieces = groupOf(group).snapshot(consistencyOf(request.query.consistency));
    const iterator = pieces[Symbol.asyncIterator]();
    // Read the first chunk before responding, so that early errors are returned as a Status.
    let next = await iterator.next().catch((error: unknown) => {
      throw toApiError(error, 'read');
    });
    reply.hijack();
    const response = new ResponseStream(reply.raw, waitingBytesMax);
    response.open({ 'content-type': 'application/octet-stream', 'cache-control': 'no-store' });
    try {
      for (; next.done !== true; next = await iterator.next()) if (!(await response.send(next.value))) break;
      response.end();
    } catch (error) {
      request.log.warn({ err: error }, 'a snapshot download was interrupted');
      response.abort();
    } finally {
      await iterator.return?.();
    }
    return reply;
  });
}

function consistencyOf(text = 'linearizable'): 'linearizable' | 'local' {
  if (text === 'linearizable' || text === 'local') return text;
  throw new ApiError('BadRequest', `consistency: must be "linearizable" or "local", got ${JSON.stringify(text)}`);
}
