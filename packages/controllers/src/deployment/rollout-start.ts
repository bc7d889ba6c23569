import {
  canarySteps,
  isLastProven,
  isProven,
  monitorSeconds,
  resources,
  revisionNumber,
  sleepingAnnotation,
  verdictOf,
  waitsForWorkloads,
} from '@berth/api';
import type { AnyObject, View, Write } from '../controller.ts';
import { awaitsFailedJob, unmetDependencies } from '../order/pod-dependency.ts';
import { hasPassedJobs } from '../order/upgrade-order.ts';
import { isDeleting } from '../ownership.ts';
import { type Wait, waitBeforeRollout } from '../rollout/wait-condition.ts';
import { wakerOf } from '../wakeables.ts';
import { provenWrite } from './auto-rollback.ts';
import { highestRevision } from './deployment-annotations.ts';
import {
  allSets,
  type ClaimedDeploymentState,
  type DeploymentState,
  guaranteedAvailable,
  specReplicasOf,
  specSize,
  total,
} from './deployment-state.ts';
import { updateWrites } from './replica-set-writes.ts';
import { isRollingUpdate, rolloutBounds } from './rollout-bounds.ts';

/**
 * A rollout without surge stops old pods first. It does not begin while its new pods would only wait for their dependencies, so the old ones keep serving
 * during a migration, and after one that failed.
 */
export function waitForDependencies(
  { current, deployment, old }: DeploymentState,
  view: View,
  { isRestart = false }: { readonly isRestart?: boolean } = {},
): Wait | undefined {
  const isServing = old.some((set) => specSize(set) > 0 && (set.status?.readyReplicas ?? 0) > 0);
  // A pod that is lost or evicted meanwhile is replaced from its own revision.
  const hasStarted = old.some((set) => specSize(set) > 0 && (hasPassedJobs(set) || hasUngatedPod(set, view)));
  if (!(isServing || hasStarted) || specSize(current) > 0 || verdictOf(current) !== undefined) return undefined;
  if (isRollingUpdate(deployment) && rolloutBounds(deployment).maxSurge > 0) return undefined;
  const { name, namespace } = deployment.metadata;
  const replaced = () => (isServing ? ({ kind: 'Deployment', name } as const) : undefined);
  const unmet = unmetDependencies(
    deployment.spec.template,
    namespace,
    replaced,
    view,
    () => isRestart || hasPassedJobs(current),
  );
  return unmet.length === 0 ? undefined : waitBeforeRollout(unmet);
}

/** The same wait for the restart of the stable revision after a rollback. The rollback itself never waits. */
export function isRestartHeld(state: ClaimedDeploymentState, view: View): boolean {
  const { candidate, restart: template, stable } = state.serving;
  if (template === undefined || allSets(state).some((set) => set !== stable && specSize(set) > 0)) return false;
  const deployment = { ...state.deployment, spec: { ...state.deployment.spec, template } };
  return waitForDependencies({ ...state, deployment, current: candidate }, view, { isRestart: true }) !== undefined;
}

function hasUngatedPod({ metadata }: AnyObject, view: View): boolean {
  return !view.of(resources.pods).ownedBy(metadata.uid).every(waitsForWorkloads);
}

/** When automatic rollback is switched on together with a new template, the revision that serves is marked before it is scaled down: it is the one to return to. */
export function rollbackTargetWrites({ current, deployment, old }: DeploymentState): readonly Write[] {
  if (
    specSize(current) > 0 ||
    monitorSeconds(deployment.metadata) === undefined ||
    [current, ...old].some(isLastProven)
  )
    return [];
  const [only, another] = old.filter((set) => specSize(set) > 0);
  const isAvailable = only !== undefined && another === undefined && guaranteedAvailable(only) >= specSize(only);
  return isAvailable ? [provenWrite(only)] : [];
}

/** Whether the template replaces another one, and has not run since, or has yet to pass its monitoring. */
export function hasUntriedRevision({ current, deployment, old, serving }: ClaimedDeploymentState): boolean {
  if (old.length === 0 || deployment.spec.paused === true) return false;
  if (current === undefined || serving.restart !== undefined) return true;
  if (verdictOf(current) !== undefined) return false;
  const isMonitored = monitorSeconds(deployment.metadata) !== undefined;
  return isMonitored ? !isLastProven(current) : revisionNumber(current) < highestRevision(old);
}

/** False if a user has stopped it. The mark outlasts a release that also removes the autoscaler. */
function sleepsAtZero({ deployment }: DeploymentState, view: View): boolean {
  return deployment.metadata.annotations?.[sleepingAnnotation] !== undefined || wakerOf(view, deployment) !== undefined;
}

/** Its autoscaler is about to wake it for a new revision. A status would call the rollout complete meanwhile. */
export function awaitsWake(state: ClaimedDeploymentState, view: View): boolean {
  const { deployment } = state;
  return specReplicasOf(deployment) === 0 && hasUntriedRevision(state) && sleepsAtZero(state, view);
}

/**
 * A Deployment that is woken with a new revision starts the stable one first, if that would have kept serving during the
 * rollout. A failing revision then causes no outage, and no canary step is skipped.
 */
export function stableStartWrites(state: ClaimedDeploymentState, view: View): readonly Write[] {
  const { deployment } = state;
  // The current revision gets its number last, so that it still counts as untried after an interruption.
  const start = ({ metadata }: AnyObject) =>
    updateWrites(state, { current: 0, old: new Map([[metadata.name, specReplicasOf(deployment)]]) }).toReversed();
  if (state.serving.stable !== undefined && isDownForFailedJob(state, view)) return start(state.serving.stable);
  const isWoken = specReplicasOf(deployment) > 0 && total(allSets(state), specSize) === 0;
  if (!isWoken || !isRollingUpdate(deployment) || !hasUntriedRevision(state)) return [];
  // The user may be undoing the stable revision.
  if (isProven(state.serving.candidate)) return [];
  const keepsServing = rolloutBounds(deployment).maxUnavailable < specReplicasOf(deployment);
  if (!keepsServing && canarySteps(deployment.metadata).length === 0) return [];
  const earlier = state.old.filter((set) => !isDeleting(set) && verdictOf(set) === undefined);
  const latest = highestRevision(earlier);
  const stable =
    earlier.find((set) => set === state.serving.stable) ?? earlier.find((set) => revisionNumber(set) === latest);
  if (stable === undefined || !sleepsAtZero(state, view)) return [];
  return start(stable);
}

/** Whether nothing runs after a wake, start or restore, although the proven revision would have outlasted the failed Job. */
function isDownForFailedJob(state: ClaimedDeploymentState, view: View): boolean {
  const { deployment, old, serving } = state;
  const wanted = specReplicasOf(deployment);
  if (wanted === 0 || total(old, specSize) > 0 || !isProven(serving.stable)) return false;
  if (verdictOf(state.current) !== undefined || hasPassedJobs(state.current)) return false;
  const { maxSurge, maxUnavailable } = rolloutBounds(deployment);
  // Such a rollout would stop the stable revision again at once.
  if (isRollingUpdate(deployment) && maxSurge > 0 && maxUnavailable >= wanted) return false;
  return (
    awaitsFailedJob(deployment.spec.template, deployment.metadata.namespace, view, state.current) &&
    !allSets(state).some((set) => set !== serving.stable && hasUngatedPod(set, view))
  );
}
