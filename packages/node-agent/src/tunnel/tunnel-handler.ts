import { ApiError } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { SharedSlots } from '../concurrency/shared-slots.ts';
import { rejectTunnel, serveLogs } from './log-tunnel.ts';
import { ServerStreams, type StreamAddresses } from './server-stream.ts';
import { type StreamRequest, type StreamRequestOptions, serveStream } from './stream-request.ts';

/** The limit of concurrent requests. Further requests are rejected. */
export const tunnelsMax = 1_000;
/** A namespace gets this many even when other namespaces have reached the limit. */
const tunnelsPerNamespace = 32;

/**
 * Serves the servers' requests to this node, each over its own tunnel. Rejected requests get an error with the reason.
 */
export class TunnelHandler {
  readonly #source: StreamRequestOptions;
  readonly #slots = new SharedSlots({ shared: tunnelsMax, guaranteed: tunnelsPerNamespace });

  constructor(source: Omit<StreamRequestOptions, 'servers'> & { readonly addresses?: StreamAddresses }) {
    this.#source = { ...source, servers: new ServerStreams(source.addresses) };
  }

  open(asked: agentV1.OpenTunnel, client: agentV1.AgentGatewayClient): void {
    const { tunnelId, request } = asked;
    if (request === undefined) {
      const rejection = new ApiError('BadRequest', 'the agent of this node does not support this request');
      void rejectTunnel(client, tunnelId, rejection);
    } else void this.#serve(asked, request, client);
  }

  async #serve(asked: agentV1.OpenTunnel, request: StreamRequest, client: agentV1.AgentGatewayClient): Promise<void> {
    const { serverAddress, tunnelId } = asked;
    const podUid = request.$case === 'volume' ? '' : request.value.podUid;
    using slot = this.#slots.take(this.#source.find(podUid)?.pod?.metadata.namespace ?? '');
    const rejection = slot === undefined ? tooMany() : undefined;
    if (request.$case !== 'logs' || serverAddress !== undefined)
      await serveStream(this.#source, asked, request, rejection);
    else if (rejection === undefined) await serveLogs(this.#source, client, tunnelId, request.value);
    else await rejectTunnel(client, tunnelId, rejection);
  }
}

function tooMany(): ApiError {
  const message = `the agent of this node has reached its limit of ${tunnelsMax} concurrent requests: try again later`;
  return new ApiError('TooManyRequests', message);
}
