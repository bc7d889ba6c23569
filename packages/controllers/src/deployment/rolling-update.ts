import type { ReplicaSet, Stored } from '@berth/api';
import {
  allSets,
  type Family,
  isObserved,
  possibleSize,
  specSize,
  surelyAvailable,
  total,
  wantedReplicas,
} from './family.ts';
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
 * about to be created. For `turn`, see `domainTurn`.
 */
export function rollingSizes(family: Family, turn?: ReadonlyMap<string, number>): Sizing {
  const size = specSize(family.current);
  if (!allSets(family).every(isObserved)) return { current: size, old: new Map() };
  const current = currentSize(family);
  if (family.current !== undefined && current !== size) return { current, old: new Map() };
  return { current, old: shrinkOld(family, current, turn) };
}

/** Size the current set may have now. Pods of a set that was shrunk but still deletes them count until they are gone. */
function currentSize(family: Family): number {
  const wanted = wantedReplicas(family.deployment);
  const size = specSize(family.current);
  if (size >= wanted) return wanted;
  const room = wanted + rolloutBounds(family.deployment).maxSurge - total(allSets(family), possibleSize);
  return size + Math.max(0, Math.min(room, wanted - size));
}

function shrinkOld(
  family: Family,
  current: number,
  turn: ReadonlyMap<string, number> | undefined,
): ReadonlyMap<string, number> {
  const minAvailable = wantedReplicas(family.deployment) - rolloutBounds(family.deployment).maxUnavailable;
  const currentUnavailable = current - surelyAvailable(family.current);
  const spare = total(family.old, specSize) + current - minAvailable - currentUnavailable;
  const sizes = new Map<string, number>();
  if (spare <= 0) return sizes;
  takeUnhealthy(family.old, spare, sizes);
  takeAvailable(family, minAvailable, sizes, turn);
  return sizes;
}

/** Unavailable pods serve no traffic, so they are deleted regardless of `minAvailable`. */
function takeUnhealthy(old: readonly Stored<ReplicaSet>[], spare: number, sizes: Map<string, number>): void {
  let left = spare;
  for (const replicaSet of old) {
    const size = specSize(replicaSet);
    const cut = Math.min(left, size - surelyAvailable(replicaSet));
    if (cut <= 0) continue;
    sizes.set(replicaSet.metadata.name, size - cut);
    left -= cut;
  }
}

function takeAvailable(
  family: Family,
  minAvailable: number,
  sizes: Map<string, number>,
  turn: ReadonlyMap<string, number> | undefined,
): void {
  let left = total(allSets(family), surelyAvailable) - minAvailable;
  for (const replicaSet of family.old) {
    const size = sizes.get(replicaSet.metadata.name) ?? specSize(replicaSet);
    const cut = Math.min(left, size, turn === undefined ? size : (turn.get(replicaSet.metadata.name) ?? 0));
    if (cut <= 0) continue;
    sizes.set(replicaSet.metadata.name, size - cut);
    left -= cut;
  }
}
