import type { DomainStep, ReplicaSet, Stored } from '@berth/api';
import {
  type CanaryState,
  canaryStateOf,
  canaryStepText,
  domainStepOf,
  marksOf,
  revisionNumber,
  sumOfPaths,
  trafficShortage,
  withMarks,
} from '@berth/api/rollout';
import type { Write } from '../controller.ts';
import type { Phase } from '../rollout/rollout-phase.ts';
import { canarySizes, currentStep, nextCanary, readyPods, stableOf, stepsOf } from './canary.ts';
import { counted } from './canary-evidence.ts';
import { type DeploymentRollout, type DeploymentState, specReplicasOf, specSize } from './deployment-state.ts';
import { domainBounds, domainScaleDownLimits, nextDomainStep } from './domain-step.ts';
import { yieldingPods } from './optional-surge.ts';
import { update } from './replica-set-writes.ts';
import { rollingSizes, type Sizing } from './rolling-update.ts';

/**
 * The position of a revision in its canary steps and its upgrade domains. It is recorded on the ReplicaSet before any
 * size changes because of it, so no pod starts or stops under an earlier position.
 */
export interface RolloutSteps {
  readonly canary?: CanaryState | undefined;
  readonly domain?: DomainStep | undefined;
}

/** A rollback has no steps. */
export function nextSteps(state: DeploymentRollout, { suspicion }: Phase): RolloutSteps {
  const { now, serving, view } = state;
  if (serving.rejected !== undefined) return {};
  const canary = nextCanary(state, { isSuspect: suspicion !== undefined }, view, now);
  const step = currentStep(state, canary);
  const isHeld = suspicion !== undefined || (step !== undefined && step.percent < 100);
  const pace = isHeld ? 'held' : step === undefined ? 'replaced' : 'available';
  return { canary, domain: nextDomainStep(state, pace, view) };
}

export function steppedSizes(rollout: DeploymentRollout, steps: RolloutSteps, phase: Phase): Sizing {
  const { target: state, view } = rollout;
  const bounds = steps.domain && domainBounds(state, steps.domain, view);
  const step = currentStep(state, steps.canary);
  if (steps.canary !== undefined && step !== undefined) return canarySizes(state, steps.canary, step, bounds);
  return rollingSizes(
    state,
    phase.suspicion ? new Map() : domainScaleDownLimits(state, view),
    bounds,
    yieldingPods(rollout),
  );
}

/** Records the position of the current revision. */
export function stepWrites(state: DeploymentState, steps: RolloutSteps): readonly Write[] {
  const { current, deployment } = state;
  if (current === undefined) return [];
  const news = [canaryNews(state, steps.canary), domainNews(current, steps.domain)].filter(
    (each) => each !== undefined,
  );
  const event = { kind: 'event', about: deployment, type: 'Normal', reason: 'RolloutStep' } as const;
  const events = news.map((each) => ({ ...event, message: `Revision ${revisionNumber(current)} ${each}` }));
  return [...positionWrites(state, current, steps), ...events];
}

/**
 * Ends the steps of revisions that have failed or are replaced. One that was in its canary steps loses its traffic and
 * its pods at once, because the stable revision has its full size.
 */
export function endingWrites(own: DeploymentRollout): readonly Write[] {
  return own.target.old.flatMap((set) => {
    const canary = canaryStateOf(set);
    const hasFailed = set === own.serving.rejected;
    const domain = hasFailed && specSize(set) > 0 ? domainStepOf(set) : undefined;
    if (canary === undefined || canary.phase === 'stopped') return positionWrites(own, set, { canary, domain });
    if (canary.phase === 'done' && !hasFailed) return positionWrites(own, set, {});
    if (canary.phase === 'done' && readyPods(stableOf(own, canary)) < specReplicasOf(own.deployment)) return [];
    const last = hasFailed ? counted(own, canary, own.view, own.now) : canary;
    return positionWrites(own, set, { canary: { ...last, phase: 'stopped', weight: 0, timer: undefined } }, 0);
  });
}

/** A paused rollout stays in its domain, unless that is lost. */
export function pausedStepWrites({ target: state, view }: DeploymentRollout): readonly Write[] {
  if (domainStepOf(state.current) === undefined) return [];
  return stepWrites(state, { canary: canaryStateOf(state.current), domain: nextDomainStep(state, 'held', view) });
}

function positionWrites(
  state: DeploymentState,
  set: Stored<ReplicaSet>,
  { canary, domain }: RolloutSteps,
  replicas = specSize(set),
): readonly Write[] {
  // A promotion counts only for the step during which it was made.
  const { canary: was, promoted } = marksOf(set);
  const isKept = was?.phase === 'steps' && canary?.phase === 'steps' && was.step === canary.step;
  const marked = withMarks(set, { canary, domain, promoted: isKept ? promoted : undefined });
  return marked === set ? [] : update(state, set, { ...marked, spec: { ...set.spec, replicas } });
}

function canaryNews(state: DeploymentState, next: CanaryState | undefined): string | undefined {
  const before = canaryStateOf(state.current);
  const step = currentStep(state, before);
  if (before === undefined || step === undefined) return undefined;
  if (next === undefined) return 'skips its remaining steps, because the stable revision was deleted';
  const position = `step ${before.step} of ${stepsOf(state).length}`;
  if (before.timer === undefined && next.timer !== undefined) return `begins ${position}: ${canaryStepText(step)}`;
  if (next.phase === 'steps' && next.step === before.step) return undefined;
  const { errors, requests } = sumOfPaths(next.traffic).fresh;
  const shortage = trafficShortage(next.traffic);
  return `ends ${position} with ${errors} errors in ${requests} requests${shortage === undefined ? '' : `: ${shortage}`}`;
}

function domainNews(current: Stored<ReplicaSet>, next: DomainStep | undefined): string | undefined {
  const isNew = next !== undefined && next.domain !== domainStepOf(current)?.domain;
  return isNew ? `continues in ${next.label}=${next.domain}` : undefined;
}
