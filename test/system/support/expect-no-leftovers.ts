import { berthResources } from './leftovers.ts';
import { until } from './waiting.ts';

const withinMs = 60_000;

/**
 * Fails unless all Berth resources on this machine are gone, except those in `before`. Unit tests run concurrently and
 * create their own bridges and rules, so resources that appear after the first check or disappear in time are ignored.
 */
export async function expectNoLeftovers(clusterDirectory: string, before: readonly string[]): Promise<void> {
  const suspects = (await berthResources(clusterDirectory)).filter((trace) => !before.includes(trace));
  if (suspects.length === 0) return;
  await until({
    what: 'nothing of the cluster is left on this machine',
    withinMs,
    async poll() {
      const present = await berthResources(clusterDirectory);
      return suspects.filter((trace) => present.includes(trace));
    },
    condition: (left) => left.length === 0,
  });
}
