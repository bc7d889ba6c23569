import { ApiError, resources } from '@berth/api';
import type { DrainedNodes } from '@berth/scenario';
import type { Fork } from './fork.ts';
import { modelContext } from './machines.ts';

/** Nodes of a fork that are about to be drained. */
export function drainedNodes({ core: { cache, registry }, world }: Fork, names: readonly string[]): DrainedNodes {
  const schedulable = names.filter((name) => cache.of(resources.nodes).get(name)?.spec.unschedulable !== true);
  return {
    pods: () => names.flatMap((name) => cache.of(resources.pods).by('node', name)),
    async cordon(unschedulable) {
      const patch = { type: 'merge', value: { spec: { unschedulable } } } as const;
      await Promise.all(
        schedulable.map((name) => registry.patch(resources.nodes, { name }, 'object', patch, modelContext)),
      );
    },
    evict: (pod) =>
      registry.evict(pod, {}, modelContext).then(
        () => undefined,
        (error: unknown) => {
          if (!(error instanceof ApiError)) throw error;
          return error.message;
        },
      ),
    sleep: (durationMs) => world.timers.sleep(durationMs),
  };
}
