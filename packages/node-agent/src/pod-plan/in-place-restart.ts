import { isMarkedComplete, type Pod } from '@berth/api';
import { behavesAsDocker, requestedRestartCount } from '@berth/api/stack';
import { matchesSpec } from '../pod-model/config-hash.ts';
import type { ExitedMember, ObservedSandbox } from '../pod-model/observed-container.ts';
import { isBeingDeleted, type PodSituation, type SpecifiedContainer } from '../pod-model/pod-situation.ts';
import { restartsForSize } from './container-size.ts';
import { restartPolicyOf } from './restart-decision.ts';

/** Whether the exited container can be started again, and so keeps its files and its log. */
export function canRestartInPlace(
  situation: PodSituation,
  pod: Pod,
  { role, spec }: SpecifiedContainer,
  member: ExitedMember,
): boolean {
  if (!behavesAsDocker(pod.metadata) || role !== 'container') return false;
  const [sandbox] = situation.sandboxes;
  return (
    !member.removed &&
    member.state.startedAtMs !== undefined &&
    situation.workerState.runs.get(member.id)?.restart !== 'failed' &&
    sandbox?.id === member.identity.sandboxId &&
    !sandbox.removed &&
    matchesSpec(member, spec) &&
    !restartsForSize(situation, pod, spec, member)
  );
}

/** The sandbox that is started again instead of being replaced. Init containers run again only in a new one. */
export function reusableSandbox({ sandboxes: [newest] }: PodSituation, pod: Pod): ObservedSandbox | undefined {
  const isKept = behavesAsDocker(pod.metadata) && (pod.spec.initContainers ?? []).length === 0;
  return isKept && newest?.removed === false ? newest : undefined;
}

/** The restart count of the container's next run. A request is met by one restart, however high its count is. */
export function nextRestartCount({ workerState }: PodSituation, pod: Pod, { spec }: SpecifiedContainer): number {
  const attempt = workerState.containers.get(spec.name)?.attempt ?? -1;
  const isFirst = attempt < 0 && !isMarkedComplete(pod, spec.name, 0);
  return isFirst ? 0 : Math.max(attempt + 1, requestedRestartCount(pod, spec.name));
}

export function isRestartRequested({ workerState }: PodSituation, pod: Pod, container: SpecifiedContainer): boolean {
  const { role, spec } = container;
  const count = requestedRestartCount(pod, spec.name);
  if (count === 0 || role !== 'container' || restartPolicyOf(pod, spec) !== 'Always' || isBeingDeleted(pod))
    return false;
  return (workerState.containers.get(spec.name)?.attempt ?? -1) < count;
}
