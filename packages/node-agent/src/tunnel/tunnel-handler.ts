import { ApiError } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { SharedSlots } from '../concurrency/shared-slots.ts';
import { ServerStreams, type StreamAddresses } from './server-stream.ts';
import { type StreamRequestOptions, serveStream } from './stream-request.ts';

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

  open(asked: agentV1.OpenTunnel): void {
    void this.#serve(asked);
  }

  async #serve(asked: agentV1.OpenTunnel): Promise<void> {
    const { request } = asked;
    const podUid = request === undefined || request.$case === 'volume' ? '' : request.value.podUid;
    using slot = this.#slots.take(this.#source.find(podUid)?.pod?.metadata.namespace ?? '');
    await serveStream(this.#source, asked, request, slot === undefined ? tooMany() : undefined);
  }
}

function tooMany(): ApiError {
  const message = `the agent of this node has reached its limit of ${tunnelsMax} concurrent requests: try again later`;
  return new ApiError('TooManyRequests', message);
}
