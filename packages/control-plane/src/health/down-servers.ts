import type { Store } from '@berth/store';
import type { ControlPlaneMonitor } from './control-plane-monitor.ts';

/** The names of the servers that are not ready now, as `berth status` shows them. They count for no quorum. */
export async function downServers(
  store: Pick<Store, 'status'>,
  monitor: Pick<ControlPlaneMonitor, 'check'>,
): Promise<readonly string[]> {
  // The only server is the one that answers.
  if (store.status().members.length < 2) return [];
  const { servers } = await monitor.check();
  return servers.filter(({ ready, role }) => !ready && role !== 'leader').map(({ name }) => name);
}
