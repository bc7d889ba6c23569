import type { ObjectMeta } from '../../meta/v1/object-meta.ts';

/** On a workload: a label of nodes. Nodes with one value of it are a domain, and an update goes domain by domain. */
const upgradeDomainsAnnotation = 'berth.dev/upgrade-domains';

/** The label that tells the domains apart; undefined: there are none. */
export function upgradeDomainLabel({ annotations }: ObjectMeta): string | undefined {
  return annotations?.[upgradeDomainsAnnotation];
}
