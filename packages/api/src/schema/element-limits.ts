import type { Message, NamedField } from './message.ts';

/**
 * Servers validate, compare and index a list or map without a pause, so a longer one is rejected. Amounts of resources
 * cost more, because they are parsed at each use, and so do the versions of a definition, which each become a kind.
 */
const elementsMax = { usual: 4_000, costly: 500, topology: 100, generated: 11_000 };

/** These can be longer in real use. Their bytes or the budgets of routes and policies limit them. */
const unlimitedMessages = /^(?:core\.v1\.(?:ConfigMap|Secret)$|networking\.v1\.|berth\.v1\.(?:Backup|Restore))/;
/** Programs generate these lists. With more ports, the status of a load balancer would not fit into the store. */
const generatedFields: ReadonlySet<string> = new Set(['ports', 'loadBalancerSourceRanges', 'sourceRanges', 'subjects']);

/** For each of these, the scheduler counts the pods of all nodes. */
const topologyTerms = /(?:PodAffinityTerm|TopologySpreadConstraint)$/;

/** No list or map up to this size exceeds its limit. */
export const lowestElementLimit: number = elementsMax.topology;

/** The most elements in a list or map outside a status. */
export function elementLimit(message: Pick<Message<object>, 'name'>, { name, type }: NamedField): number {
  if (unlimitedMessages.test(message.name)) return Number.POSITIVE_INFINITY;
  if (name === 'versions' || (type.kind === 'map' && type.of.kind === 'quantity')) return elementsMax.costly;
  if (type.kind === 'list' && type.of.kind === 'message' && topologyTerms.test(type.of.message.name))
    return elementsMax.topology;
  return generatedFields.has(name) ? elementsMax.generated : elementsMax.usual;
}
