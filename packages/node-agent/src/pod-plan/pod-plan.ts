import { behavesAsDocker } from '@berth/api/stack';
import { isBeingDeleted, type PodSituation, unreadTerminationMessages } from '../pod-model/pod-situation.ts';
import { PlanDraft, type PodPlan } from './pod-action.ts';
import { deadlineMs, podProgress } from './pod-progress.ts';
import { planRun } from './run-plan.ts';
import { planTeardown } from './teardown-plan.ts';

/**
 * Plans the next steps for one pod, as a pure function of desired state, observed state and time. Executing the actions
 * and planning again converges from any state that an earlier process left.
 */
export function planPod(situation: PodSituation): PodPlan {
  const draft = new PlanDraft();
  planTerminationMessages(draft, situation);
  const { goal } = situation;
  if (goal.kind === 'gone' || isBeingDeleted(goal.pod)) {
    // A container that is removed before its exit is reported would look as if it had never run.
    planTeardown(draft, situation, { pod: goal.pod, erase: unreadTerminationMessages(situation).length === 0 });
    return draft.finish(situation.workerState.busy);
  }
  const progress = podProgress(situation, goal.pod);
  if (progress.outcome.kind === 'open') {
    const deadline = deadlineMs(goal.pod);
    if (deadline !== undefined) draft.wakeAt(situation.nowMs + (deadline - situation.wallMs));
    planRun(draft, situation, goal.pod, progress);
  } else if (!behavesAsDocker(goal.pod.metadata) || unreadTerminationMessages(situation).length === 0) {
    // A stack's Job counts as interrupted if it loses its sandbox before its end is reported.
    planTeardown(draft, situation, { pod: goal.pod, erase: false, outcome: progress.outcome });
  }
  return draft.finish(situation.workerState.busy);
}

/** Whether the pod will start no more containers. */
export function isTerminating(situation: PodSituation): boolean {
  const { goal } = situation;
  return goal.kind === 'gone' || isBeingDeleted(goal.pod) || podProgress(situation, goal.pod).outcome.kind !== 'open';
}

/** Reads the termination messages of exited containers before they are overwritten or removed. */
function planTerminationMessages(draft: PlanDraft, situation: PodSituation): void {
  for (const { container, ended } of unreadTerminationMessages(situation)) {
    const { attempt } = ended.identity;
    draft.add({ kind: 'collect-termination', containerId: ended.id, container, attempt });
  }
}
