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
 * domain. `isWell` means that all new replicas are healthy. If not, the next domain has to wait.
 */
export function copiesInTurn<Copy>(
  copies: readonly Copy[],
  domainOf: DomainOf | undefined,
  { isWell, nodeOf }: { readonly isWell: boolean; readonly nodeOf: (copy: Copy) => string | undefined },
): readonly Copy[] {
  if (domainOf === undefined) return copies;
  return isWell ? ofFirstDomain(copies, (copy) => domainOf(nodeOf(copy))) : [];
}

/** The replicas in the first domain that has any. */
export function ofFirstDomain<Copy>(copies: readonly Copy[], domainOf: (copy: Copy) => string): readonly Copy[] {
  const [first] = copies.map(domainOf).sort(compareText);
  return copies.filter((copy) => domainOf(copy) === first);
}
