import { formatQuantity, isFinalPhase, podAmounts, resourceAmount, resources } from '@berth/api';
import { counted, type FreeCapacity, Observer, observedResources, type Report } from '@berth/scenario';
import type { Fork } from '../fork/fork.ts';
import { addNodeLike } from '../fork/machines.ts';
import type { ModelledNode } from '../model/modelled-node.ts';

const addedNodesMax = 100;
/** How long the scheduler gets after a node was added. */
const schedulingMs = 3_000;
/** The number of differently labelled nodes that are tried. */
const candidatesMax = 5;

function usableNodes({ model }: Fork): readonly ModelledNode[] {
  return [...model.nodes.values().filter(({ isConnected, node }) => isConnected && node.spec.unschedulable !== true)];
}

function allocatable({ node }: ModelledNode, resource: string): number {
  return resourceAmount(resource, node.status?.allocatable?.[resource] ?? '0');
}

export function freeCapacity(fork: Fork): readonly FreeCapacity[] {
  const pods = fork.core.cache.of(resources.pods);
  const zones = [...Map.groupBy(usableNodes(fork), ({ zone }) => zone)];
  zones.sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }));
  return zones.map(([zone, nodes]) => {
    const requests = nodes
      .flatMap(({ name }) => pods.by('node', name))
      .filter(({ status }) => !isFinalPhase(status?.phase))
      .map(({ spec }) => podAmounts(spec, 'requests'));
    const free = (resource: string): number => {
      const total = nodes.reduce((sum, node) => sum + allocatable(node, resource), 0);
      const amounts = requests.flatMap((each) => each.get(resource) ?? []);
      const used = amounts.reduce((sum, amount) => sum + resourceAmount(resource, formatQuantity(amount)), 0);
      return total === 0 ? 0 : Math.round(1_000 * Math.max(0, 1 - used / total)) / 1_000;
    };
    return { zone, cpu: free('cpu'), memory: free('memory') };
  });
}

/**
 * Adds nodes to the fork until the pending pods are scheduled, and returns for each workload how many it took. The fork
 * is of no other use afterwards.
 */
export async function missingCapacity(fork: Fork, { workloads }: Report): Promise<ReadonlyMap<string, string>> {
  const { core, world } = fork;
  const advice = new Map<string, string>();
  const pendingOf = (of: Report['workloads']) =>
    new Map(
      of.flatMap(({ id, pending }) =>
        pending.length === 0 ? [] : [[id, pending.reduce((sum, { count }) => sum + count, 0)] as const],
      ),
    );
  let pending = pendingOf(workloads);
  if (pending.size === 0 || fork.servers.leader === undefined) return advice;
  const observer = new Observer();
  for (const resource of observedResources)
    for (const object of core.cache.of(resource).list()) observer.observe({ kind: 'put', resource, object }, 0);
  observer.begin(0);
  using _following = core.cache.onChange(
    ({ after, resource }) => after && observer.observe({ kind: 'put', resource, object: after }, 0),
  );
  const total = (): number => pending.values().reduce((sum, count) => sum + count, 0);
  const added: string[] = [];
  for (const like of candidates(fork)) {
    let count = 0;
    for (let before = Number.POSITIVE_INFINITY; total() > 0 && total() < before && count < addedNodesMax;) {
      before = total();
      // The pod network may have no block left for another node.
      if ((await world.run(addNodeLike(fork, like)).catch(() => undefined)) === undefined) return advice;
      await world.runFor(schedulingMs);
      const waiting = [...pending.keys()];
      pending = pendingOf(observer.measurements(0).workloads.filter(({ id }) => waiting.includes(id)));
      if (total() < before) count++;
      const text = [...added, `${counted(count, 'more node')} like ${like.name}`].join(' and ');
      for (const id of waiting) if (!pending.has(id)) advice.set(id, `they would fit with ${text}`);
    }
    if (count > 0) added.push(`${counted(count, 'more node')} like ${like.name}`);
  }
  return advice;
}

/** The largest node of each group that the scheduler can tell apart, largest first. */
function candidates(fork: Fork): readonly ModelledNode[] {
  const largestFirst = usableNodes(fork).toSorted((a, b) => allocatable(b, 'memory') - allocatable(a, 'memory'));
  const groups = Map.groupBy(largestFirst, ({ node: { metadata, spec } }) => {
    const labels = Object.entries(metadata.labels ?? {}).filter(([key]) => !/hostname|rack/.test(key));
    return JSON.stringify([labels, spec.taints]);
  });
  return [...groups.values()].flatMap((group) => group.slice(0, 1)).slice(0, candidatesMax);
}
