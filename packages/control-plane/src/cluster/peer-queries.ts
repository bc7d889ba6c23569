import type { MemberAddress } from '@berth/store';
import type { World } from '@berth/world';
import { Metadata } from '@grpc/grpc-js';
import type { RivalSource } from '../gateway/duplicate-agents.ts';
import type { ServerClients } from './server-clients.ts';
import type { ClockPeer } from './server-clocks.ts';

/** A newly started agent waits for this response before it receives its welcome message. */
const findRivalsTimeoutMs = 700;
const readClockTimeoutMs = 2_000;

/** The queries to one other server. They never reject: a server that is down yields no result. */
export function peerQueries(
  clients: Pick<ServerClients, 'to'>,
  { clock }: Pick<World, 'clock'>,
  { gatewayAddress, name }: Pick<MemberAddress, 'gatewayAddress' | 'name'>,
): ClockPeer & { readonly findRivals: RivalSource } {
  const within = (limitMs: number) => ({ deadline: clock.wallMs() + limitMs });
  return {
    name,
    readClock: () =>
      new Promise((resolve) =>
        clients
          .to(gatewayAddress)
          .readClock({}, new Metadata(), within(readClockTimeoutMs), (_error, response) => resolve(response?.wallMs)),
      ),
    findRivals: (processes) =>
      new Promise((resolve) =>
        clients
          .to(gatewayAddress)
          .findRivals({ processes: [...processes] }, new Metadata(), within(findRivalsTimeoutMs), (_error, response) =>
            resolve(response?.processes ?? []),
          ),
      ),
  };
}
