import { allocatableOf, podsOn, type ReferenceCluster, requestOf } from './reference-cluster.ts';

const sum = (amounts: readonly number[]): number => amounts.reduce((total, amount) => total + amount, 0);

/** The dominant share of a namespace divided by its weight, as documented. */
export function weightedShare(cluster: ReferenceCluster, namespace: string, weight: number): number {
  const nodes = cluster.nodes.filter(
    ({ spec }) => !spec.taints?.some(({ key }) => /\/(?:unreachable|not-ready)$/.test(key)),
  );
  const pods = nodes
    .flatMap((node) => podsOn(cluster, node))
    .filter(({ metadata }) => metadata.namespace === namespace);
  const shares = ['cpu', 'memory', 'example.com/widget'].map((resource) => {
    const total = sum(nodes.map((node) => allocatableOf(node, resource)));
    return total === 0 ? 0 : sum(pods.map((pod) => requestOf(pod, resource))) / total;
  });
  return Math.max(...shares) / weight;
}
