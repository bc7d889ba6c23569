import { isUnreachable } from '../../engine/engine-error.ts';
import { PodStepError } from '../../pod-model/pod-ports.ts';
import { sameLimits } from '../../pod-plan/container-size.ts';
import type { PodAction } from '../../pod-plan/pod-action.ts';
import { resizeIgnored } from '../../pod-plan/resize-plan.ts';
import { enforceable } from '../../pod-spec/resource-settings.ts';
import { emitContainerEvent, emitPodEvent, failureOf, type StepContext } from './step-context.ts';

type Step<K extends PodAction['kind']> = Extract<PodAction, { kind: K }>;

/** Sets the limits of the pod's cgroup. */
export async function limitPod(context: StepContext, step: Step<'limit-pod'>): Promise<void> {
  const { ports, workerState } = context;
  const { containerId, limits } = step;
  const sandbox = ports.containers.get(containerId);
  if (sandbox?.state.kind !== 'running') return;
  try {
    await ports.groups.limit(sandbox.state.pid, limits);
    workerState.podCgroupLimits = { sandboxId: containerId, limits };
    workerState.resizeFailure = undefined;
  } catch (error) {
    const failure = failureOf(context, error, 'ResizeError');
    workerState.resizeFailed(failure);
    emitPodEvent(context, { type: 'Warning', reason: failure.reason, message: failure.message });
  }
}

export async function resizeContainer(context: StepContext, step: Step<'resize-container'>): Promise<void> {
  const { ports, workerState } = context;
  const { container, containerId, limits } = step;
  const running = ports.containers.get(containerId);
  if (running?.state.kind !== 'running') return;
  try {
    if (limits.memoryBytes > 0) await checkMemoryLimit(context, step, running.state.pid);
    await ports.engine.resize(containerId, limits);
    // With Docker's systemd driver, the update resets this setting.
    await ports.processes.enableOomGroupKill(running.state.pid);
    await ports.containers.refresh(containerId);
    checkApplied(context, step);
    workerState.resizeFailure = undefined;
  } catch (error) {
    if (isUnreachable(error)) throw error;
    const failure = failureOf(context, error, 'ResizeError');
    workerState.resizeFailed(failure);
    emitContainerEvent(context, container, { type: 'Warning', reason: failure.reason, message: failure.message });
    await ports.containers.refresh(containerId);
  }
}

/** Docker accepts an update whose values it drops. */
function checkApplied({ ports }: StepContext, { container, containerId, limits }: Step<'resize-container'>): void {
  const updated = ports.containers.get(containerId);
  if (updated?.state.kind !== 'running' || sameLimits(enforceable(updated.limits, ports.unenforced ?? []), limits))
    return;
  const name = JSON.stringify(container.spec.name);
  throw new PodStepError(
    resizeIgnored,
    `the container engine did not apply the requests and limits of container ${name}; see the warnings of "docker info" on the node`,
  );
}

/** A memory limit below the current usage would get the container OOM-killed. */
async function checkMemoryLimit({ ports }: StepContext, step: Step<'resize-container'>, pid: number): Promise<void> {
  const { container, limits } = step;
  const used = await ports.groups.memoryInUse(pid);
  if (used === undefined || used < limits.memoryBytes) return;
  const name = JSON.stringify(container.spec.name);
  throw new Error(
    `attempting to set container ${name} memory limit (${limits.memoryBytes}) below current usage (${used})`,
  );
}
