import { EngineError, isNotFound, isUnreachable } from '../../engine/engine-error.ts';
import { isSandbox } from '../../pod-model/observed-container.ts';
import type { PodAction } from '../../pod-plan/pod-action.ts';
import { unenforcedMessage } from '../../status/pod-conditions.ts';
import { emitPodEvent, failureOf, knownPod, type StepContext } from './step-context.ts';

type Step<K extends PodAction['kind']> = Extract<PodAction, { kind: K }>;

export async function createSandbox(context: StepContext, { attempt }: Step<'create-sandbox'>): Promise<void> {
  const { ports, workerState, uid } = context;
  const pod = knownPod(context);
  if (attempt > 0) {
    const message = 'Pod sandbox changed, it will be killed and re-created.';
    emitPodEvent(context, { type: 'Normal', reason: 'SandboxChanged', message });
  }
  const unenforced = unenforcedMessage(pod, ports.unenforced);
  if (unenforced !== undefined)
    emitPodEvent(context, { type: 'Warning', reason: 'LimitsNotEnforced', message: unenforced });
  try {
    using reservation = pod.spec.hostNetwork === true ? undefined : await ports.network.reserve(uid);
    using reserved = ports.devices.reserve(pod);
    const given = { podIp: reservation?.podIp ?? '', devices: reserved.devices };
    const spec = await ports.composer.sandbox(pod, attempt, given);
    const id = await ports.engine.create(spec).catch(async (error: unknown) => {
      if (!isNotFound(error)) throw error;
      await ports.restoreSandboxImage();
      return ports.engine.create(spec);
    });
    await ports.containers.refresh(id);
    // Record the attempt only after the refresh, so that a retry conflicts with this sandbox's name.
    workerState.sandboxAttempt = Math.max(workerState.sandboxAttempt, attempt);
  } catch (error) {
    if (isUnreachable(error)) throw error;
    // An earlier call created it but its response was lost. Use that sandbox or, if it is not listed, the next attempt.
    if (error instanceof EngineError && error.code === 'conflict') {
      await ports.containers.relist();
      workerState.sandboxAttempt = Math.max(workerState.sandboxAttempt, attempt);
      if (ports.containers.ofPod(uid).some((found) => isSandbox(found) && found.identity.attempt === attempt)) return;
    }
    recordSandboxFailure(context, error);
  }
}

export async function startSandbox(context: StepContext, { containerId }: Step<'start-sandbox'>): Promise<void> {
  const { ports, workerState } = context;
  if (ports.containers.get(containerId)?.state.kind === 'exited') {
    // It gets new namespaces and, after a boot, a new cgroup.
    workerState.changeRun(containerId, { restart: 'begun', isRepeated: false });
    workerState.attachedSandboxes.delete(containerId);
    workerState.podCgroupLimits = undefined;
  }
  try {
    await ports.starts.run(() => ports.engine.start(containerId));
    await ports.containers.refresh(containerId);
  } catch (error) {
    if (isUnreachable(error)) throw error;
    await discard(context, containerId);
    recordSandboxFailure(context, error);
  }
}

export async function attachNetwork(context: StepContext, { containerId }: Step<'attach-network'>): Promise<void> {
  const { ports, workerState } = context;
  const sandbox = ports.containers.get(containerId);
  if (sandbox?.state.kind !== 'running' || sandbox.identity.role !== 'sandbox') return;
  const { podIp } = sandbox.identity;
  const { pid } = sandbox.state;
  if (!(await isSandboxOfMembers(context, containerId, pid))) {
    workerState.changeRun(containerId, { isRepeated: true });
    return;
  }
  try {
    await ports.network.attach(knownPod(context), { id: containerId, pid, podIp });
    workerState.attachedSandboxes.add(containerId);
    workerState.sandboxFailure = undefined;
  } catch (error) {
    // If the sandbox exited during the attach, the engine's event handles that.
    await ports.containers.refresh(containerId);
    if (ports.containers.get(containerId)?.state.kind !== 'running') return;
    await discard(context, containerId);
    recordSandboxFailure(context, error);
  }
}

/**
 * If the sandbox was restarted externally while no agent ran, its containers are still in the old network namespace.
 */
async function isSandboxOfMembers({ ports, uid }: StepContext, containerId: string, pid: number): Promise<boolean> {
  for (const { identity, state } of ports.containers.ofPod(uid)) {
    if (identity.role === 'sandbox' || identity.sandboxId !== containerId || state.kind !== 'running') continue;
    if (!(await ports.processes.shareNetwork(state.pid, pid))) return false;
  }
  return true;
}

async function discard({ ports }: StepContext, containerId: string): Promise<void> {
  try {
    await ports.engine.remove(containerId);
    ports.containers.forget(containerId);
  } catch (error) {
    if (!isNotFound(error)) ports.log.warn({ error, containerId }, 'a broken sandbox could not be removed');
  }
}

function recordSandboxFailure(context: StepContext, error: unknown): void {
  const failure = failureOf(context, error, 'FailedCreatePodSandBox');
  context.workerState.sandboxFailed(failure);
  const message = `Failed to create pod sandbox: ${failure.message}`;
  emitPodEvent(context, { type: 'Warning', reason: 'FailedCreatePodSandBox', message });
}
