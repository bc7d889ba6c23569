import { type DomainStep, type Pod, type ReplicaSet, resources, type Stored, upgradeDomainLabel } from '@berth/api';
import { domainStepOf } from '@berth/api/rollout';
import type { View } from '../controller.ts';
import { disconnection } from '../pod-disconnection.ts';
import { isActive } from '../pod-state.ts';
import { isUnschedulable } from '../rollout/wait-condition.ts';
import { begunDomains, domainName, ofFirstDomain, upgradeDomains, usableDomains } from '../upgrade-domains.ts';
import {
  allSets,
  type DeploymentState,
  guaranteedAvailable,
  isObserved,
  specReplicasOf,
  specSize,
  total,
} from './deployment-state.ts';
import { isRollingUpdate } from './rollout-bounds.ts';

/** When the new revision may enter the next domain: not yet, when its pods are available, or when the old ones are gone too. */
export type DomainPace = 'held' | 'available' | 'replaced';

export interface DomainBounds {
  /** The size of the new ReplicaSet once it has replaced the old pods of the domains so far. */
  readonly size: number;
  /** The old pods that are left in these domains. */
  readonly oldPods: number;
  readonly isFirst: boolean;
  /** No further domain can take new pods. */
  readonly isLast: boolean;
}

export function domainBounds(state: DeploymentState, step: DomainStep, view: View): DomainBounds {
  const begun = new Set(begunDomains(step));
  const placed = placedPods(state.old, view);
  const domains = placed.map(({ spec }) => domainName(step.label, spec.nodeName, view));
  const usable = usableDomains(step.label, state.deployment.spec.template.spec, view);
  const isLast = domains.every((domain) => begun.has(domain) || !usable.has(domain));
  const oldPods = domains.filter((domain) => begun.has(domain)).length;
  const later = Math.max(placed.length, total(state.old, specSize)) - oldPods;
  return {
    size: Math.max(0, specReplicasOf(state.deployment) - later),
    oldPods,
    isFirst: step.done.length === 0,
    isLast,
  };
}

/**
 * The domain in which new pods start. A domain that is lost, cordoned or excluded by the template is skipped, and gets
 * its turn when it returns. Undefined when no domain with old pods is left.
 */
export function nextDomainStep(state: DeploymentState, pace: DomainPace, view: View): DomainStep | undefined {
  const { current, deployment, old } = state;
  const label = upgradeDomainLabel(deployment.metadata);
  const domainOf = upgradeDomains(deployment, view);
  if (label === undefined || domainOf === undefined || !isRollingUpdate(deployment)) return undefined;
  const recorded = domainStepOf(current);
  const step = recorded?.label === label ? recorded : undefined;
  const placed = placedPods(old, view);
  if (step === undefined && placed.length === 0) return undefined;
  const usable = usableDomains(label, deployment.spec.template.spec, view);
  // While all nodes are lost, no other domain would be better.
  if (usable.size === 0 && total(old, specSize) > 0) return step;
  const isDone = step !== undefined && isDomainDone(state, step, pace, view);
  if (step !== undefined && !isDone && usable.has(step.domain)) return step;
  const done = isDone ? begunDomains(step) : (step?.done ?? []);
  const open = usable.difference(new Set(done));
  const waiting = placed.filter(({ spec }) => open.has(domainName(label, spec.nodeName, view)));
  const [next] = ofFirstDomain(waiting, ({ spec }) => domainOf(spec.nodeName));
  if (next !== undefined) return { label, domain: domainName(label, next.spec.nodeName, view), done };
  // Without the record, the old pods that remain in the earlier domains would begin the steps again.
  const [remaining] = placed
    .map(({ spec }) => domainName(label, spec.nodeName, view))
    .filter((each) => usable.has(each));
  if (remaining === undefined) return pace === 'held' && total(old, specSize) > 0 ? step : undefined;
  return step !== undefined && usable.has(step.domain) ? step : { label, domain: remaining, done };
}

function isDomainDone(state: DeploymentState, step: DomainStep, pace: DomainPace, view: View): boolean {
  if (pace === 'held' || !allSets(state).every(isObserved)) return false;
  const { isFirst, oldPods, size } = domainBounds(state, step, view);
  const own = specSize(state.current);
  if (guaranteedAvailable(state.current) < Math.max(size, own)) return false;
  // A canary step can have more pods than belong in the first domain. They are removed first.
  return pace === 'available' ? !isFirst || own === size : oldPods === 0;
}

/**
 * For a Deployment that is updated one upgrade domain at a time: how many replicas each old ReplicaSet may lose now.
 * These are the replicas in the first domain that has any, and none while a new replica is unavailable. Undefined if
 * only the rollout bounds apply.
 */
export function domainScaleDownLimits(state: DeploymentState, view: View): ReadonlyMap<string, number> | undefined {
  const { current, deployment, old } = state;
  const domainOf = upgradeDomains(deployment, view, begunDomains(domainStepOf(current)));
  if (domainOf === undefined) return undefined;
  // Replace the deleted replicas first.
  if (total(allSets(state), specSize) < specReplicasOf(deployment)) return new Map();
  // An unschedulable pod may be waiting for the capacity that an old pod uses.
  const started = presentPods(current, view).filter((pod) => !isUnschedulable(pod));
  if (started.length > guaranteedAvailable(current)) return new Map();
  const replicas = old.flatMap((set) =>
    presentPods(set, view).map(({ spec }) => ({ set: set.metadata.name, domain: domainOf(spec.nodeName) })),
  );
  const inFirstDomain = ofFirstDomain(replicas, ({ domain }) => domain);
  return new Map([...Map.groupBy(inFirstDomain, ({ set }) => set)].map(([set, { length }]) => [set, length]));
}

/** Ignores the pods on lost nodes, which are replaced in other domains. */
function presentPods(set: Stored<ReplicaSet> | undefined, view: View): readonly Stored<Pod>[] {
  const pods = view.of(resources.pods).ownedBy(set?.metadata.uid ?? '');
  return pods.filter((pod) => isActive(pod) && disconnection(pod) === undefined);
}

function placedPods(sets: readonly Stored<ReplicaSet>[], view: View): readonly Stored<Pod>[] {
  return sets.flatMap((set) => presentPods(set, view)).filter(({ spec }) => spec.nodeName);
}
