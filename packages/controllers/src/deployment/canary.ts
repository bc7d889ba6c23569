import type { ReplicaSet, Stored } from '@berth/api';
import {
  atStepStart,
  type CanaryState,
  type CanaryStep,
  canaryStateOf,
  canarySteps,
  isLastProven,
  isPromoted,
  isProven,
  marksOf,
  noRequests,
  stepElapsedMs,
} from '@berth/api/rollout';
import type { Now, View } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { counted, isCountDue, missingEndpoint } from './canary-evidence.ts';
import { type DeploymentState, guaranteedAvailable, specReplicasOf, specSize, total } from './deployment-state.ts';
import type { DomainBounds } from './domain-step.ts';
import type { Sizing } from './rolling-update.ts';
import { isRollingUpdate } from './rollout-bounds.ts';

export function stepsOf({ deployment }: DeploymentState): readonly CanaryStep[] {
  return isRollingUpdate(deployment) ? canarySteps(deployment.metadata) : [];
}

/** Undefined before and after the steps. */
export function currentStep(state: DeploymentState, canary: CanaryState | undefined): CanaryStep | undefined {
  return canary?.phase === 'steps' ? stepsOf(state)[canary.step - 1] : undefined;
}

export function stableOf({ old }: DeploymentState, { stable }: CanaryState): Stored<ReplicaSet> | undefined {
  return old.find((set) => set.metadata.name === stable && !isDeleting(set));
}

export function readyPods(set: Stored<ReplicaSet> | undefined): number {
  return Math.min(set?.status?.readyReplicas ?? 0, specSize(set));
}

function podsFor(percent: number, { deployment }: DeploymentState): number {
  return Math.max(1, Math.ceil((specReplicasOf(deployment) * percent) / 100));
}

/**
 * The state that the current ReplicaSet should have, at most one transition after the recorded one. Undefined if its
 * rollout has no steps. While the revision `isSuspect`, no step ends by its timer.
 */
export function nextCanary(
  state: DeploymentState,
  { isSuspect }: { readonly isSuspect: boolean },
  view: View,
  now: Now,
): CanaryState | undefined {
  const { current, deployment } = state;
  const steps = stepsOf(state);
  if (steps.length === 0) return undefined;
  const canary = canaryStateOf(current);
  if (current === undefined || canary === undefined || canary.phase === 'stopped') return firstState(state, now);
  if (canary.phase === 'done') return finished(state, canary);
  const stable = stableOf(state, canary);
  if (stable === undefined) return undefined;
  const step = steps[canary.step - 1];
  // The user has edited the steps.
  if (step === undefined) return { ...canary, step: steps.length, timer: undefined };
  if (specReplicasOf(deployment) === 0) return atStepStart(canary);
  // A restore has returned a promoted revision to its step.
  if (canary.weight === undefined && guaranteedAvailable(stable) < specReplicasOf(deployment)) return canary;
  if (canary.percent > step.percent || (canary.timer !== undefined && canary.percent !== step.percent))
    return weighted(state, { ...canary, percent: Math.min(canary.percent, step.percent), timer: undefined }, view, now);
  if (deployment.spec.paused === true) return weighted(state, canary, view, now);
  if (marksOf(current).promoted === 'all') return finished(state, canary);
  if (canary.timer === undefined) return weighted(state, started(state, canary, step, view, now), view, now);
  const next = weighted(state, canary, view, now);
  const isRunning = next.timer?.sinceMs !== undefined && !isSuspect;
  const isOver = isRunning && step.durationMs !== undefined && stepElapsedMs(next, now.wallMs) >= step.durationMs;
  if (!isOver && !isPromoted(current, canary.step)) return next;
  const passed = { ...counted(state, next, view, now), timer: undefined };
  return canary.step === steps.length ? finished(state, passed) : { ...passed, step: canary.step + 1 };
}

/** A revision skips the steps if it is proven or already has pods, or if no earlier revision serves. */
function firstState({ current, deployment, old }: DeploymentState, { wallMs }: Now): CanaryState | undefined {
  if (specReplicasOf(deployment) === 0) return undefined;
  if (isProven(current) || specSize(current) > 0) return undefined;
  const [stable] = old
    .filter((set) => !isDeleting(set) && specSize(set) > 0 && (isProven(set) || readyPods(set) > 0))
    .toSorted((a, b) => Number(isLastProven(b)) - Number(isLastProven(a)) || readyPods(b) - readyPods(a));
  if (stable === undefined) return undefined;
  const share = { step: 1, percent: 0, pods: 0, weight: 0 };
  return {
    phase: 'steps',
    stable: stable.metadata.name,
    beganMs: wallMs,
    ...share,
    traffic: [],
    countedUntilMs: wallMs,
  };
}

/** Starts the step if its pods are available. */
function started(state: DeploymentState, canary: CanaryState, step: CanaryStep, view: View, now: Now): CanaryState {
  const { percent } = step;
  const pods = podsFor(percent, state);
  if (guaranteedAvailable(state.current) < pods) return canary;
  if (percent > 0 && isShareIgnored(state, view)) return canary;
  // At 100%, the stable revision gets no requests, so its earlier ones remain the baseline.
  const baseline = percent === 100 ? canary.traffic.map((path) => ({ ...path, fresh: noRequests })) : [];
  return { ...canary, percent, pods, timer: { elapsedMs: 0 }, traffic: baseline, countedUntilMs: now.wallMs };
}

/** Reduces the share and stops the timer while pods are lost. Pods that a scale-up has yet to start are not lost. */
function weighted(state: DeploymentState, canary: CanaryState, view: View, now: Now): CanaryState {
  const { percent, timer } = canary;
  const ready = readyPods(state.current);
  const pods = Math.min(podsFor(percent, state), Math.max(canary.pods, ready));
  const isIgnored = isShareIgnored(state, view);
  const weight = isIgnored ? 0 : Math.min(percent, Math.floor((100 * percent * ready) / Math.max(1, pods)) / 100);
  const next = { ...(isCountDue(canary, now) ? counted(state, canary, view, now) : canary), pods, weight };
  if (timer === undefined) return next;
  if (ready < pods || weight < percent || state.deployment.spec.paused === true)
    return { ...next, timer: { elapsedMs: stepElapsedMs(canary, now.wallMs) } };
  return { ...next, timer: { ...timer, sinceMs: Math.min(timer.sinceMs ?? now.wallMs, now.wallMs) } };
}

/** After a step of 100%, no traffic returns to the old pods while they are deleted. */
function finished(state: DeploymentState, canary: CanaryState): CanaryState {
  const isEnough = readyPods(state.current) >= specReplicasOf(state.deployment) || total(state.old, specSize) === 0;
  return { ...canary, phase: 'done', timer: undefined, weight: canary.weight === 100 && isEnough ? 100 : undefined };
}

function isShareIgnored(state: DeploymentState, view: View): boolean {
  return missingEndpoint(state, view) !== undefined;
}

/**
 * The stable ReplicaSet has its full size during the steps. Other old ones stay only until it is available. All canary
 * pods run in the first upgrade domain, except that a step of 100% fills the domains in order.
 */
export function canarySizes(
  state: DeploymentState,
  canary: CanaryState,
  { percent }: CanaryStep,
  domain: DomainBounds | undefined,
): Sizing {
  const wanted = specReplicasOf(state.deployment);
  const missing = Math.max(0, wanted - guaranteedAvailable(stableOf(state, canary)));
  const old = state.old
    .filter((set) => specSize(set) > 0 || set.metadata.name === canary.stable)
    .map(
      (set) =>
        [set.metadata.name, set.metadata.name === canary.stable ? wanted : Math.min(specSize(set), missing)] as const,
    );
  const isFilling = percent === 100 && canary.percent < 100 && domain !== undefined && !domain.isLast;
  const size = isFilling ? domain.size : podsFor(percent, state);
  return { current: Math.min(wanted, canary.weight === undefined ? specSize(state.current) : size), old: new Map(old) };
}
