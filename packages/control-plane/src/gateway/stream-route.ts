import type { TLSSocket } from 'node:tls';
import { badRequest, notFound, unauthorized } from '@berth/api';
import type { FastifyInstance } from 'fastify';
import type { Authenticate } from '../authz/access.ts';
import { switchProtocols, upgradeOf } from '../http/upgrade.ts';
import { identityOf } from '../pki/identity.ts';
import type { StreamExchange } from './stream-exchange.ts';

export interface StreamRouteOptions {
  readonly authenticate: Authenticate;
  readonly exchange: Pick<StreamExchange, 'accept'>;
}

/** The route on which agents connect for a waiting client; see `OpenTunnel.server_address` in agent.proto. */
export function streamRoute(app: FastifyInstance, { authenticate, exchange }: StreamRouteOptions): void {
  app.get<{ Params: { readonly id: string } }>('/berth/v1/streams/:id', async (request, reply) => {
    const socket = request.raw.socket as TLSSocket;
    const { authorization } = request.headers;
    const requester = await authenticate({ socket, authorization, path: request.url });
    const identity = requester === undefined ? undefined : identityOf(requester);
    if (identity?.kind !== 'node') throw unauthorized();
    const upgrade = upgradeOf(request.raw);
    if (upgrade === undefined) throw badRequest('this path is for connections with "Upgrade: berth-stream"');
    socket.setNoDelay(true);
    const take = () => {
      reply.hijack();
      return switchProtocols(upgrade, { Upgrade: 'berth-stream' });
    };
    if (!exchange.accept(request.params.id, identity.name, take))
      throw notFound({ group: '', resource: 'streams' }, request.params.id);
    return reply;
  });
}
