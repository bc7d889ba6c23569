import type { serverV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { Metadata, status } from '@grpc/grpc-js';
import type { FeedPeer } from '../gateway/node-feeds.ts';
import type { ServerClients } from './server-clients.ts';

const shareTimeoutMs = 2_000;
/** A message is sent when it reaches this size. With its last report, it stays below the limit of the listener. */
const charactersPerMessage = 512 * 1024;

/** The calls that concern the nodes connected to one other server. */
export function feedPeer(
  clients: Pick<ServerClients, 'to'>,
  { clock }: Pick<World, 'clock'>,
  gatewayAddress: string,
): FeedPeer {
  const within = (limitMs: number) => ({ deadline: clock.wallMs() + limitMs });
  const send = (reports: serverV1.SharedReport[]): void =>
    void clients.to(gatewayAddress).shareReports({ reports }, new Metadata(), within(shareTimeoutMs), () => undefined);
  return {
    awaitApplied: (revision, timeoutMs) =>
      new Promise((resolve) =>
        clients.to(gatewayAddress).awaitApplied({ revision }, new Metadata(), within(timeoutMs), (error, response) =>
          // A server that is down has no sessions.
          resolve(error === null ? response.applied : error.code !== status.DEADLINE_EXCEEDED),
        ),
      ),
    shareReports(reports) {
      let message: serverV1.SharedReport[] = [];
      let characters = 0;
      for (const report of reports) {
        message.push(report);
        characters += report.json.length;
        if (characters < charactersPerMessage) continue;
        send(message);
        [message, characters] = [[], 0];
      }
      if (message.length > 0) send(message);
    },
  };
}
