import { type ObjectMeta, resources, upgradeDomainLabel } from '@berth/api';
import type { View } from './controller.ts';
import { compareText } from './object-key.ts';

/** Returns the upgrade domain of a node. Nodes without the label form one domain. */
export type DomainOf = (nodeName: string | undefined) => string;

/** Undefined where a workload is not to be updated domain by domain. */
export function upgradeDomains({ metadata }: { readonly metadata: ObjectMeta }, view: View): DomainOf | undefined {
  const label = upgradeDomainLabel(metadata);
  if (label === undefined) return undefined;
  return (nodeName = '') => view.of(resources.nodes).get(nodeName)?.metadata.labels?.[label] ?? '';
}

/**
 * The old replicas that an update may replace now: all of them without upgrade domains, otherwise those in the first
 * domain. `isHealthy` means that all new replicas are healthy. If not, the next domain has to wait.
 */
export function replicasToUpdate<Replica>(
  replicas: readonly Replica[],
  domainOf: DomainOf | undefined,
  { isHealthy, nodeOf }: { readonly isHealthy: boolean; readonly nodeOf: (replica: Replica) => string | undefined },
): readonly Replica[] {
  if (domainOf === undefined) return replicas;
  return isHealthy ? ofFirstDomain(replicas, (replica) => domainOf(nodeOf(replica))) : [];
}

/** The replicas in the first domain that has any. */
export function ofFirstDomain<Replica>(
  replicas: readonly Replica[],
  domainOf: (replica: Replica) => string,
): readonly Replica[] {
  const [first] = replicas.map(domainOf).sort(compareText);
  return replicas.filter((replica) => domainOf(replica) === first);
}
