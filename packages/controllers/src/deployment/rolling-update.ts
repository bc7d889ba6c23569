import type { ReplicaSet, Stored } from '@berth/api';
import {
  allSets,
  type DeploymentState,
  guaranteedAvailable,
  isObserved,
  possibleSize,
  specReplicasOf,
  specSize,
  total,
} from './deployment-state.ts';
import type { DomainBounds } from './domain-step.ts';
import { rolloutBounds } from './rollout-bounds.ts';

/** New sizes of ReplicaSets by name; one that is not named keeps its size. `current` may not exist yet. */
export interface Sizing {
  readonly current: number;
  readonly old: ReadonlyMap<string, number>;
}

/**
 * One step of a rolling update. The current ReplicaSet grows as far as `maxSurge` allows. When it cannot grow, the old
 * ones shrink as far as `maxUnavailable` allows, unhealthy pods first. Nothing changes while a ReplicaSet has not
 * observed its latest size, because its status may include pods that are about to be deleted, or omit pods that are
 * about to be created. For `domainLimits`, see `domainScaleDownLimits`, and for `yielding`, `yieldingPods`.
 */
export function rollingSizes(
  state: DeploymentState,
  domainLimits?: ReadonlyMap<string, number>,
  domain?: DomainBounds,
  yielding = 0,
): Sizing {
  const size = specSize(state.current);
  if (!allSets(state).every(isObserved)) return { current: size, old: new Map() };
  const current = Math.min(currentSize(state), domainSizeMax(state, domain));
  if (state.current !== undefined && current !== size) return { current, old: new Map() };
  const minAvailable = specReplicasOf(state.deployment) - rolloutBounds(state.deployment).maxUnavailable - yielding;
  return { current, old: shrinkOld(state, { current, minAvailable }, domainLimits, domain?.oldPods) };
}

/** The surplus of a canary step is removed from the first domain, as far as other pods are available. */
function domainSizeMax(state: DeploymentState, domain: DomainBounds | undefined): number {
  if (domain === undefined) return Number.POSITIVE_INFINITY;
  const surplus = total(allSets(state), guaranteedAvailable) - specReplicasOf(state.deployment);
  return Math.max(domain.size, specSize(state.current) - (domain.isFirst ? Math.max(0, surplus) : 0));
}

/** Size the current set may have now. Pods of a set that was shrunk but still deletes them count until they are gone. */
function currentSize(state: DeploymentState): number {
  const wanted = specReplicasOf(state.deployment);
  const size = specSize(state.current);
  if (size >= wanted) return wanted;
  const headroom = wanted + rolloutBounds(state.deployment).maxSurge - total(allSets(state), possibleSize);
  return size + Math.max(0, Math.min(headroom, wanted - size));
}

function shrinkOld(
  state: DeploymentState,
  { current, minAvailable }: Readonly<Record<'current' | 'minAvailable', number>>,
  domainLimits: ReadonlyMap<string, number> | undefined,
  removable = Number.POSITIVE_INFINITY,
): ReadonlyMap<string, number> {
  const currentUnavailable = current - guaranteedAvailable(state.current);
  const spare = total(state.old, specSize) + current - minAvailable - currentUnavailable;
  const sizes = new Map<string, number>();
  if (spare <= 0 || removable === 0) return sizes;
  takeUnhealthy(state.old, Math.min(spare, removable), sizes);
  // The limits of the domain still count the unhealthy pods.
  if (sizes.size > 0 && Number.isFinite(removable)) return sizes;
  takeAvailable(state, minAvailable, sizes, domainLimits);
  return sizes;
}

/** Unavailable pods serve no traffic, so they are deleted regardless of `minAvailable`. */
function takeUnhealthy(old: readonly Stored<ReplicaSet>[], spare: number, sizes: Map<string, number>): void {
  let left = spare;
  for (const replicaSet of old) {
    const size = specSize(replicaSet);
    const cut = Math.min(left, size - guaranteedAvailable(replicaSet));
    if (cut <= 0) continue;
    sizes.set(replicaSet.metadata.name, size - cut);
    left -= cut;
  }
}

function takeAvailable(
  state: DeploymentState,
  minAvailable: number,
  sizes: Map<string, number>,
  domainLimits: ReadonlyMap<string, number> | undefined,
): void {
  let left = total(allSets(state), guaranteedAvailable) - minAvailable;
  for (const replicaSet of state.old) {
    const size = sizes.get(replicaSet.metadata.name) ?? specSize(replicaSet);
    const cut = Math.min(
      left,
      size,
      domainLimits === undefined ? size : (domainLimits.get(replicaSet.metadata.name) ?? 0),
    );
    if (cut <= 0) continue;
    sizes.set(replicaSet.metadata.name, size - cut);
    left -= cut;
  }
}
