import type { Duplex } from 'node:stream';
import { serviceUnavailable } from '@berth/api';

/** A port of a pod or node, which is reached through the node's agent, or of another address. */
export interface OutboundTarget {
  readonly port: number;
  readonly route:
    | { readonly kind: 'node'; readonly nodeName: string; readonly podUid: string; readonly atPodAddress?: boolean }
    | { readonly kind: 'address'; readonly address: string };
}

/**
 * The connections to addresses that objects name: webhooks, extension API servers and proxy targets. Aborting the
 * signal closes a connection.
 */
export interface Outbound {
  /** A verified TLS connection to the host of an `https` URL. `ca` is PEM; if undefined, the system's CAs are used. */
  connectToUrl(url: URL, ca: string | undefined, signal: AbortSignal): Promise<Duplex>;
  connectToTarget(target: OutboundTarget, signal: AbortSignal): Promise<Duplex>;
}

const refuse = (): Promise<never> =>
  Promise.reject(serviceUnavailable('this cluster is simulated: it runs no containers and opens no connections'));

/** The outbound port of forks and simulations. */
export const refusingOutbound: Outbound = { connectToUrl: refuse, connectToTarget: refuse };
