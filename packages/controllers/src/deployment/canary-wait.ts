import { formatTime, type PodDependency, readableDependencies, resources, waitsForWorkloads } from '@berth/api';
import { canaryStateOf, canaryWaitReasons, domainStepOf, stepElapsedMs, trafficShortage } from '@berth/api/rollout';
import { findCondition } from '../conditions.ts';
import { keyOf } from '../object-key.ts';
import type { Wait } from '../rollout/wait-condition.ts';
import { currentStep, stepsOf } from './canary.ts';
import type { DeploymentRollout, DeploymentState } from './deployment-state.ts';

/** Further machines are only counted. */

/** A wait that is part of the steps, during which the progress deadline does not run. */
export function canaryWait({ now, target: state }: DeploymentRollout): Wait | undefined {
  const { current, deployment } = state;
  const canary = canaryStateOf(current);
  const step = currentStep(state, canary);
  if (canary === undefined || step === undefined || deployment.spec.paused === true) return undefined;
  if (deployment.spec.replicas === 0)
    return { reason: canaryWaitReasons.timed, what: 'for a scale-up from zero replicas' };
  if (canary.timer?.sinceMs === undefined) return undefined;
  const shortage = trafficShortage(canary.traffic);
  const note = shortage === undefined ? '' : ` (${shortage})`;
  const { name, namespace } = deployment.metadata;
  if (step.durationMs === undefined) {
    const what = `for \`berth rollout promote deployment/${name} -n ${namespace}\`${note}`;
    return { reason: canaryWaitReasons.manual, what };
  }
  // A suspect revision stays in its step for longer.
  if (stepElapsedMs(canary, now.wallMs) >= step.durationMs) return undefined;
  const end = formatTime(canary.timer.sinceMs + step.durationMs - canary.timer.elapsedMs);
  return { reason: canaryWaitReasons.timed, what: `for the step to end at ${end}${note}` };
}

/** Whether the new pods wait for a dependency that is in its canary steps, or that waits for such a dependency itself. */
export function waitsForOtherCanary({ current, deployment, view }: DeploymentRollout): boolean {
  const isInSteps = ({ kind, name }: PodDependency): boolean => {
    const other = view.of(resources.deployments).get(keyOf(deployment.metadata.namespace, name));
    if (kind !== 'Deployment' || other === undefined) return false;
    if (findCondition(other.status?.conditions, 'Progressing')?.reason === 'CanaryWaiting') return true;
    return view
      .of(resources.replicaSets)
      .ownedBy(other.metadata.uid)
      .some((set) => canaryStateOf(set)?.phase === 'steps');
  };
  if (current === undefined || !readableDependencies(deployment.spec.template).some(isInSteps)) return false;
  return view.of(resources.pods).ownedBy(current.metadata.uid).some(waitsForWorkloads);
}

/** Adds the canary step and the upgrade domain to any wait. */
export function withPosition(state: DeploymentState, { reason, what }: Wait): Wait {
  const [canary, domain] = [canaryStateOf(state.current), domainStepOf(state.current)];
  const parts = [what];
  if (canary?.phase === 'steps')
    parts.push(`in step ${canary.step} of ${stepsOf(state).length} with ${canary.weight ?? 0}% of the traffic`);
  if (domain !== undefined) parts.push(`in ${domain.label}=${domain.domain}`);
  return { reason, what: parts.join(', ') };
}
