import type { ObjectMeta } from '../../meta/v1/object-meta.ts';

/**
 * Workload annotation that names a node label. Nodes with the same value form a domain; a rollout updates one domain at
 * a time.
 */
const upgradeDomainsAnnotation = 'berth.dev/upgrade-domains';

/** Returns the node label that defines the upgrade domains, or undefined if there are none. */
export function upgradeDomainLabel({ annotations }: ObjectMeta): string | undefined {
  return annotations?.[upgradeDomainsAnnotation];
}
