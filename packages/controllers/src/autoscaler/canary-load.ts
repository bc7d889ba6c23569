import type { Pod, Stored } from '@berth/api';
import { canaryStateOf, servingPods } from '@berth/api/rollout';
import type { View } from '../controller.ts';
import { replicaSetOf } from '../deployment-revision.ts';
import { isActive, isReady } from '../pod-state.ts';
import type { ScaledPods } from './resource-metric.ts';

/**
 * The pods of a canary step run in addition to the replicas, and would lower their average. The stable pods must be able
 * to take all traffic back, so they are measured as if they had the canary's load too. Memory does not move with traffic.
 */
export function withCanaryLoad(scaled: ScaledPods, view: View): ScaledPods {
  const setOf = (pod: Stored<Pod>) => replicaSetOf(pod, view);
  const bySet = Map.groupBy(scaled.pods, setOf);
  const { canary = [], stable = [] } = Object.groupBy(bySet, ([set]) =>
    canaryStateOf(set)?.phase === 'steps' ? 'canary' : 'stable',
  );
  const isServing = (pod: Stored<Pod>): boolean => isActive(pod) && isReady(pod);
  const pods = stable.flatMap(([, own]) => own);
  const count = pods.filter(isServing).length;
  if (canary.length === 0 || count === 0) return scaled;
  const loaded = canary.flatMap(([, own]) => servingPods(own, setOf));
  const parts = new Map<unknown, number>();
  const partOf = (key: unknown, amountOf: (pod: Stored<Pod>) => number | undefined): number => {
    const part = parts.get(key) ?? loaded.reduce((sum, pod) => sum + (amountOf(pod) ?? 0), 0) / count;
    parts.set(key, part);
    return part;
  };
  const cpuPart = (name: string) =>
    partOf(name, (pod) => scaled.usageOf(pod)?.containers.find((each) => each.name === name)?.cpuNanocores);
  const { metrics } = scaled;
  return {
    ...scaled,
    pods,
    usageOf(pod) {
      const usage = scaled.usageOf(pod);
      if (usage === undefined || !isServing(pod)) return usage;
      const containers = usage.containers.map((each) => ({
        ...each,
        cpuNanocores: each.cpuNanocores + Math.round(cpuPart(each.name)),
      }));
      return { ...usage, containers };
    },
    metrics: {
      ofObject: (...query) => metrics.ofObject(...query),
      external: (...query) => metrics.external(...query),
      adapterError: (...query) => metrics.adapterError?.(...query),
      isPending: (...query) => metrics.isPending?.(...query) === true,
      ofPod(pod, metric, selector) {
        const own = metrics.ofPod(pod, metric, selector);
        if (own === undefined || !isServing(pod)) return own;
        return own + partOf(metric, (each) => metrics.ofPod(each, metric, selector));
      },
    },
  };
}
