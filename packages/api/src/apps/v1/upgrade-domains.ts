import type { ObjectMeta } from '../../meta/v1/object-meta.ts';

/**
 * Workload annotation that names a node label. Nodes with the same value form a domain; a rollout updates one domain at
 * a time.
 */
export const upgradeDomainsAnnotation = 'berth.dev/upgrade-domains';
export const domainOrderAnnotation = 'berth.dev/upgrade-domain-order';
/**
 * On a pod: `LABEL=DOMAIN`. The scheduler reads it only until the pod is bound, so the restriction does not count for
 * rebalancing or for the simulated loss of nodes.
 */
export const startDomainAnnotation = 'berth.dev/start-domain';

export interface DomainStep {
  readonly label: string;
  /** New pods start here. Empty for the nodes without the label. */
  readonly domain: string;
  /** The domains that were updated before. */
  readonly done: readonly string[];
}

/** The `DomainStep` of a StatefulSet. A pod is deleted before its successor is created, so this remembers where it ran. */
export interface OrdinalStep extends Omit<DomainStep, 'done'> {
  /** A ControllerRevision that becomes current again gets a new number, which makes its record void. */
  readonly revision: string;
  /** The pods that start in this domain. */
  readonly ordinals: readonly number[];
  /** The pods in later domains that have not run the new revision. */
  readonly later: readonly number[];
}

/** Returns the node label that defines the upgrade domains, or undefined if there are none. */
export function upgradeDomainLabel({ annotations }: ObjectMeta): string | undefined {
  return annotations?.[upgradeDomainsAnnotation];
}

export function upgradeDomainOrder({ annotations }: ObjectMeta): readonly string[] {
  return annotations?.[domainOrderAnnotation]?.split(',').map((domain) => domain.trim()) ?? [];
}
