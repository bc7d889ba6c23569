import { join } from 'node:path';
import { proxySection } from '@berth/api/ingress';
import { Metadata } from '@grpc/grpc-js';
import type { ServerClients } from '../cluster/server-clients.ts';
import { loadHistory, saveHistory } from '../usage-history/history-file.ts';
import { type HistoryPeer, HistoryRecovery } from '../usage-history/history-recovery.ts';
import { UsageHistory } from '../usage-history/usage-history.ts';
import type { GatewayCore } from './gateway-core.ts';
import type { ServerContext } from './server-context.ts';
import type { ServerState } from './server-state.ts';

/** An older report describes an earlier step, so the node has a gap. */
const reportAgeMsMax = 30_000;
const pageTimeoutMs = 5_000;
/** A server that has just started or joined may not know or reach the others yet. */
const firstCopyDelaysMs = [0, 500, 1_000, 2_000, 4_000, 4_000];

/** Records usage on a real server. The history continues from the file of the last shutdown and from other servers. */
export function openUsageHistory(
  { dataDirectory, log, world }: ServerContext,
  { cache, registry, store }: ServerState,
  {
    clients,
    gateway,
    otherGateways,
    usage,
  }: Pick<GatewayCore, 'gateway' | 'otherGateways' | 'usage'> & { readonly clients: ServerClients },
  starting: AsyncDisposableStack,
): { readonly history: UsageHistory; readonly recovery: HistoryRecovery } {
  const { clock } = world;
  const closing = new AbortController();
  let hasUnreachedPeer = false;
  const peerAt =
    (address: string): HistoryPeer =>
    (request) =>
      new Promise((resolve) => {
        if (closing.signal.aborted) return resolve(undefined);
        const limit = { deadline: clock.wallMs() + pageTimeoutMs };
        clients.to(address).readUsageHistory(request, new Metadata(), limit, (_error, response) => {
          hasUnreachedPeer ||= response === undefined;
          resolve(response);
        });
      });
  const recovery = new HistoryRecovery({
    clock,
    history: () => history,
    peers: () => otherGateways().map(peerAt),
    hasLeader: () => store.status().leadership.kind !== 'leaderless',
  });
  const history: UsageHistory = new UsageHistory({
    cache,
    world,
    kinds: registry.kinds,
    isSimulated: false,
    shouldSample: (slot) => recovery.step(slot),
    usageOf: (nodeName) => usage.get(nodeName, reportAgeMsMax),
    trafficOf() {
      const reports = gateway.feeds.reports.all(proxySection).values();
      return reports.some(({ report }) => report.status !== undefined) ? usage.traffic.rows() : undefined;
    },
  });
  const path = join(dataDirectory.dataDir, 'usage-history');
  const loading = loadHistory(history, path).catch((error: unknown) =>
    log.warn({ error }, 'cannot read the saved usage history; graphs may have a gap'),
  );
  void loading.then(async () => {
    for (const delayMs of firstCopyDelaysMs) {
      await world.timers.sleep(delayMs, closing.signal).catch(() => undefined);
      if (closing.signal.aborted) return;
      hasUnreachedPeer = otherGateways().length === 0;
      await recovery.copy(history.lastSlot, { isFirst: true });
      if (!hasUnreachedPeer) return;
    }
  });
  starting.defer(async () => {
    closing.abort();
    history[Symbol.dispose]();
    await loading;
    await saveHistory(history, path).catch((error: unknown) => log.warn({ error }, 'cannot save the usage history'));
  });
  return { history, recovery };
}
