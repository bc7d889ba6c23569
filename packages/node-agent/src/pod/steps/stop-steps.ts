import { volumeHandoversOf } from '@berth/api';
import { messageOf } from '../../engine/engine-error.ts';
import { isBeingDeleted, specifiedContainers } from '../../pod-model/pod-situation.ts';
import type { PodAction } from '../../pod-plan/pod-action.ts';
import { recordStopCause } from '../stop-cause-records.ts';
import { emitContainerEvent, emitPodEvent, failureOf, type StepContext } from './step-context.ts';

type Step<K extends PodAction['kind']> = Extract<PodAction, { kind: K }>;

/** Emits the `Killing` event and runs the preStop hook, if any, within the grace period. */
export async function beginStop(context: StepContext, step: Step<'begin-stop'>): Promise<void> {
  const { ports, workerState, pod } = context;
  const { containerId, name, graceMs, preStop, reason: message } = step;
  const { clock } = ports.world;
  const sinceMs = clock.monotonicMs();
  const container = pod === undefined ? undefined : specifiedContainers(pod).find(({ spec }) => spec.name === name);
  if (container !== undefined) emitContainerEvent(context, container, { type: 'Normal', reason: 'Killing', message });
  if (step.cause !== undefined) recordStopCause(context, containerId, step.cause, graceMs);
  const fresh = { sinceMs, graceMs, signalledAtMs: undefined, killedAtMs: undefined };
  if (preStop === undefined || pod === undefined) {
    workerState.stops.set(containerId, { ...fresh, hook: { kind: 'ended', atMs: sinceMs } });
    return;
  }
  workerState.stops.set(containerId, { ...fresh, hook: { kind: 'running' } });
  const sandbox = ports.containers.ofPod(context.uid).find(({ identity }) => identity.role === 'sandbox')?.identity;
  const podIp = sandbox?.role === 'sandbox' ? sandbox.podIp : '';
  try {
    await ports.hooks.run(preStop, { containerId, pod, container: name, podIp }, graceMs);
  } catch (error) {
    const failed = failureOf(context, error, 'FailedPreStopHook').message;
    emitPodEvent(context, { type: 'Warning', reason: 'FailedPreStopHook', message: `PreStopHook failed: ${failed}` });
  }
  workerState.changeStop(containerId, { hook: { kind: 'ended', atMs: clock.monotonicMs() } });
}

export async function sendSignal(context: StepContext, step: Step<'signal'>): Promise<void> {
  const { ports, workerState } = context;
  const { containerId, signal, final } = step;
  const atMs = ports.world.clock.monotonicMs();
  workerState.changeStop(containerId, final ? { killedAtMs: atMs } : { signalledAtMs: atMs });
  await ports.engine.signal(containerId, signal);
  // The container may have exited before the signal, so that no further event follows.
  await ports.containers.refresh(containerId);
}

/** Only the last run of a container of a deleted pod hands its data over. If that fails, the container stays and the step is tried again. */
async function handOver(context: StepContext, containerId: string): Promise<void> {
  const { pod, ports, uid } = context;
  if (pod === undefined || !isBeingDeleted(pod) || volumeHandoversOf(pod).length === 0) return;
  const runs = ports.containers
    .ofPod(uid)
    .flatMap(({ id, identity }) => (identity.role === 'sandbox' ? [] : [{ id, ...identity }]));
  const own = runs.find(({ id }) => id === containerId);
  if (own === undefined || runs.some(({ attempt, container }) => container === own.container && attempt > own.attempt))
    return;
  try {
    await ports.handOver(pod, { id: containerId, name: own.container });
  } catch (error) {
    emitPodEvent(context, { type: 'Warning', reason: 'FailedVolumeHandover', message: messageOf(error) });
    throw error;
  }
}

export async function removeContainer(context: StepContext, { containerId }: Step<'remove'>): Promise<void> {
  const { ports } = context;
  await handOver(context, containerId);
  await ports.holdLog?.(containerId);
  await ports.engine.remove(containerId);
  ports.containers.forget(containerId);
}
