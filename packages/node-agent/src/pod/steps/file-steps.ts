import { messageOf } from '../../engine/engine-error.ts';
import { isMember, type ObservedMember } from '../../pod-model/observed-container.ts';
import { PodStepError } from '../../pod-model/pod-ports.ts';
import { lastRunOf } from '../../pod-model/restart-record.ts';
import type { PodAction } from '../../pod-plan/pod-action.ts';
import { podCgroupLimits } from '../../pod-spec/resource-settings.ts';
import { restoreStopCause } from '../stop-cause-records.ts';
import { emitPodEvent, failureOf, knownPod, type StepContext } from './step-context.ts';

type Step<K extends PodAction['kind']> = Extract<PodAction, { kind: K }>;

/** Kubernetes' limits for a termination message that is taken from the log. */
const terminationLogBytes = 2048;
const terminationLogLines = 80;

export async function prepareFiles(context: StepContext): Promise<void> {
  const { ports, workerState } = context;
  const before = workerState.files;
  try {
    const problem = await ports.files.prepare(knownPod(context));
    // A refresh was requested in the meantime, so the volumes are not ready yet.
    if (workerState.files !== before) return;
    if (problem === undefined) workerState.files = { kind: 'ready' };
    else recordVolumeFailure(context, 'outdated', problem);
  } catch (error) {
    // The missing object may have arrived in the meantime.
    if (workerState.files !== before) return;
    recordVolumeFailure(context, 'failed', error);
    if (!(error instanceof PodStepError)) ports.log.error({ error, uid: context.uid }, 'volumes could not be prepared');
  }
}

function recordVolumeFailure(context: StepContext, kind: 'failed' | 'outdated', error: unknown): void {
  const failure = failureOf(context, error, 'FailedMount');
  context.workerState.filesFailed(kind, failure);
  emitPodEvent(context, { type: 'Warning', reason: failure.reason, message: failure.message });
}

export async function collectTermination(context: StepContext, step: Step<'collect-termination'>): Promise<void> {
  const { ports, workerState, uid } = context;
  const { container, attempt, containerId } = step;
  let message = await ports.files.readTermination(uid, container.spec.name, attempt).catch(() => '');
  const ended = ports.containers.get(containerId);
  const failed = ended?.state.kind === 'exited' && isMember(ended) && ended.state.exitCode !== 0;
  if (
    message === '' &&
    failed &&
    !ended.removed &&
    container.spec.terminationMessagePolicy === 'FallbackToLogsOnError'
  ) {
    message = await lastLogLines(context, ended);
  }
  await restoreStopCause(context, containerId);
  workerState.changeRun(containerId, { terminationMessage: message });
}

async function lastLogLines({ ports }: StepContext, member: ObservedMember): Promise<string> {
  const chunks: Uint8Array[] = [];
  const request = {
    follow: false,
    timestamps: false,
    tailLines: terminationLogLines,
    sinceMs: lastRunOf(member).sinceMs,
  };
  try {
    for await (const { bytes } of ports.engine.logs(member.id, request, new AbortController().signal))
      chunks.push(bytes);
  } catch {
    return '';
  }
  return Buffer.concat(chunks).subarray(-terminationLogBytes).toString('utf8');
}

export async function unmountVolumes(context: StepContext): Promise<void> {
  const { workerState, ports, uid } = context;
  await ports.files.unmount(uid).catch((error: unknown) => failUnmount(context, error));
  workerState.files = { kind: 'unmounted' };
}

export async function releasePod(context: StepContext): Promise<void> {
  const { pod, ports, uid } = context;
  await ports.files.release(uid).catch((error: unknown) => failUnmount(context, error));
  if (pod === undefined || podCgroupLimits(pod) !== undefined) await ports.groups.remove(uid);
}

/** The step is retried every second, but each distinct error is reported only once. */
function failUnmount(context: StepContext, error: unknown): never {
  const message = `cannot unmount the pod's volumes yet: ${messageOf(error)}`;
  if (context.workerState.unmountError !== message)
    emitPodEvent(context, { type: 'Warning', reason: 'FailedUnmount', message });
  context.workerState.unmountError = message;
  throw error;
}
