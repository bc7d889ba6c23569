import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { isText, recordedState } from '../../text/recorded-state.ts';

/**
 * Workload annotation that names a node label. Nodes with the same value form a domain; a rollout updates one domain at
 * a time.
 */
export const upgradeDomainsAnnotation = 'berth.dev/upgrade-domains';
export const domainOrderAnnotation = 'berth.dev/upgrade-domain-order';
/** On the ReplicaSet or ControllerRevision of the new revision: a `DomainStep`. */
export const domainStepAnnotation = 'berth.dev/domain-step';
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

/** Returns the node label that defines the upgrade domains, or undefined if there are none. */
export function upgradeDomainLabel({ annotations }: ObjectMeta): string | undefined {
  return annotations?.[upgradeDomainsAnnotation];
}

export function upgradeDomainOrder({ annotations }: ObjectMeta): readonly string[] {
  return annotations?.[domainOrderAnnotation]?.split(',').map((domain) => domain.trim()) ?? [];
}

export function domainStepOf(replicaSet: { readonly metadata: ObjectMeta } | undefined): DomainStep | undefined {
  return recordedState<DomainStep>(
    replicaSet?.metadata.annotations?.[domainStepAnnotation],
    ({ label, domain, done }) => isText(label) && isText(domain) && done.every(isText),
  );
}
