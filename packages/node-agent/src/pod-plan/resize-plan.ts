import { backoffDelay, type Pod } from '@berth/api';
import type { ContainerLimits } from '../engine/container-spec.ts';
import type { RunningMember } from '../pod-model/observed-container.ts';
import { liveSandbox, type PodSituation } from '../pod-model/pod-situation.ts';
import type { Failure } from '../pod-model/pod-worker-state-view.ts';
import { podCgroupLimits } from '../pod-spec/resource-settings.ts';
import { hasSize, limitsOf, restartsForSize, sameLimits } from './container-size.ts';
import type { PlanDraft } from './pod-action.ts';
import type { PodProgress, TrackedContainer } from './pod-progress.ts';

const retryMs = 10_000;
const retryMsMax = 300_000;

/** The reason of a resize that the engine accepted and did not apply. */
export const resizeIgnored = 'ResizeIgnored';

/** Whether the running containers and the pod cgroup have their allocated resources. */
export function isSized(situation: PodSituation, pod: Pod, { due }: PodProgress): boolean {
  const wanted = podCgroupLimits(pod);
  const known = situation.workerState.podCgroupLimits?.limits;
  return (
    unsized(situation, pod, due).length === 0 &&
    (wanted === undefined || known === undefined || sameLimits(known, wanted))
  );
}

/**
 * Resizes running containers in place. The pod cgroup grows before its containers and shrinks after them, because the
 * kernel does not let a child's limit exceed its parent's.
 */
export function planResize(draft: PlanDraft, situation: PodSituation, pod: Pod, { due }: PodProgress): void {
  const { workerState, nowMs } = situation;
  const sandbox = liveSandbox(situation);
  if (sandbox === undefined) return;
  const waiting = unsized(situation, pod, due);
  const whole = podCgroupLimits(pod);
  const known = workerState.podCgroupLimits?.sandboxId === sandbox.id ? workerState.podCgroupLimits.limits : undefined;
  const next = whole === undefined || waiting.length === 0 ? whole : widest(known, whole);
  const isWide = next === undefined || (known !== undefined && sameLimits(known, next));
  if (isWide && waiting.length === 0) return;
  const retryAtMs = workerState.resizeFailure === undefined ? nowMs : retryTimeMs(workerState.resizeFailure);
  if (nowMs < retryAtMs) draft.wakeAt(retryAtMs);
  else if (!isWide) draft.add({ kind: 'limit-pod', containerId: sandbox.id, limits: next });
  else
    for (const { container, member } of waiting)
      draft.add({
        kind: 'resize-container',
        containerId: member.id,
        container,
        limits: limitsOf(situation, pod, container.spec, member).wanted,
      });
}

/** An error may end at any moment, as when memory is freed. An engine that ignores an update will probably do so again. */
function retryTimeMs({ atMs, count, reason }: Failure): number {
  return atMs + (reason === resizeIgnored ? backoffDelay(count - 1, retryMs, retryMsMax) : retryMs);
}

function unsized(
  situation: PodSituation,
  pod: Pod,
  due: readonly TrackedContainer[],
): readonly { readonly container: TrackedContainer; readonly member: RunningMember }[] {
  return due.flatMap((container) => {
    const { progress, spec } = container;
    if (progress.kind !== 'running' || hasSize(situation, pod, spec, progress.member)) return [];
    if (restartsForSize(situation, pod, spec, progress.member)) return [];
    return [{ container, member: progress.member }];
  });
}

/** Limits that cover both arguments. Unknown limits count as unlimited. */
function widest(known: ContainerLimits | undefined, next: ContainerLimits): ContainerLimits {
  const wider = (one: number, other: number): number => (one === 0 || other === 0 ? 0 : Math.max(one, other));
  return {
    cpuShares: Math.max(known?.cpuShares ?? 0, next.cpuShares),
    cpuQuotaMicros: wider(known?.cpuQuotaMicros ?? 0, next.cpuQuotaMicros),
    memoryBytes: wider(known?.memoryBytes ?? 0, next.memoryBytes),
  };
}
