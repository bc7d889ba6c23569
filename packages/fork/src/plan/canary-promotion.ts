import { resources } from '@berth/api';
import { canaryStateOf, isPromoted, revisionMarksPatch } from '@berth/api/rollout';
import { controllerOf } from '@berth/scenario';
import type { Fork } from '../fork/fork.ts';

/**
 * Promotes each step of the canaries that a plan starts, as soon as its pods are available. The plan then judges the
 * largest step and the finished rollout, however long the steps take. Earlier canaries keep their pace.
 */
export function promoteCanaries({ core: { cache, registry }, times, world }: Fork): Disposable {
  const { replicaSets } = resources;
  const startMs = world.clock.wallMs();
  const context = { requester: { user: 'system:controller:plan', groups: ['system:servers'] }, cause: 'plan' };
  return cache.onChange(({ after, resource }) => {
    const canary = resource === replicaSets.resource ? canaryStateOf(after) : undefined;
    if (after === undefined || canary?.timer === undefined) return;
    if (canary.beganMs < startMs || isPromoted(after, canary.step)) return;
    const { name, namespace = '', resourceVersion } = after.metadata;
    times.assumed.add(`each canary step of deployment/${namespace}/${controllerOf(after)?.name} is promoted at once`);
    const value = { metadata: { resourceVersion, annotations: revisionMarksPatch({ promoted: canary.step }) } };
    // After a conflict, the change that caused it leads here again.
    registry
      .patch(replicaSets, { namespace, name }, 'object', { type: 'merge', value }, context)
      .catch(() => undefined);
  });
}
