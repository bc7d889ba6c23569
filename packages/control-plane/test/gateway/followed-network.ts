import type { ObjectCache } from '@berth/registry';
import { type agentV1, tableOfEntries, withBalancerIps } from '@berth/wire';
import type { World } from '@berth/world';
import { NetworkProvider } from '../../src/gateway/network-provider.ts';
import { PacedAnnouncer } from '../../src/sections/paced-announcer.ts';

/** The tables that the nodes of a small cluster get, with the addresses of their load balancers. */
export function followNetwork(
  cache: ObjectCache,
  world: World,
  onTable: (table: agentV1.NetworkTable) => void = () => undefined,
): Disposable & { readonly current: agentV1.NetworkTable } {
  const provider = new NetworkProvider(cache);
  const build = (): agentV1.NetworkTable => {
    const entries = provider.build()();
    const table = tableOfEntries(provider.version, entries);
    return { ...table, services: table.services.map((entry) => withBalancerIps(entry, table.routes)) };
  };
  const followed = Object.assign(new DisposableStack(), { current: build() });
  const announce = (): void => {
    const { version } = followed.current;
    followed.current = build();
    if (followed.current.version !== version) onTable(followed.current);
  };
  const announcer = followed.use(new PacedAnnouncer(world, () => 0, announce));
  followed.use(cache.onChange((change) => void (provider.concerns(change) && announcer.changed())));
  return followed;
}
