import { type ContainerStatus, type Pod, stopCauseText } from '@berth/api';

/** Why a pod is unhealthy, as reported in its status; undefined if no reason is reported. */
export function podProblemText(pod: Pod): string | undefined {
  const { status } = pod;
  const scheduler = awaitedScheduler(pod);
  if (scheduler !== undefined)
    return `The scheduler ${scheduler} has not handled this pod. Check that it runs, or remove spec.schedulerName.`;
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const reported = containers.map(containerProblemText).find((problem) => problem !== undefined);
  if (reported !== undefined) return reported;
  const unscheduled = status?.conditions?.find(({ status: is, type }) => type === 'PodScheduled' && is === 'False');
  const pieces =
    unscheduled === undefined ? [status?.reason, status?.message] : [unscheduled.message ?? unscheduled.reason];
  const text = pieces.filter((piece) => piece !== undefined && piece !== '').join(': ');
  return text === '' ? undefined : text;
}

/** The scheduler that a pod names instead of the default one, as long as that has reported nothing. */
export function awaitedScheduler({ spec: { nodeName, schedulerName }, status }: Pod): string | undefined {
  const isHandled = nodeName !== undefined || status?.conditions?.some(({ type }) => type === 'PodScheduled') === true;
  return isHandled || schedulerName === 'default-scheduler' ? undefined : schedulerName;
}

/** Waiting reasons that are part of a normal start. */
const beginnings: ReadonlySet<string> = new Set(['ContainerCreating', 'PodInitializing']);

function containerProblemText({ lastState, name, state }: ContainerStatus): string | undefined {
  const { terminated, waiting } = state ?? {};
  if (waiting?.reason !== undefined && !beginnings.has(waiting.reason)) {
    const { message, reason } = waiting;
    const last = lastState?.terminated;
    // The back-off message only repeats the pod name, so show how the container exited instead.
    const pause = /^back-off (\S+) restarting/.exec(message ?? '')?.[1];
    if (pause !== undefined && last !== undefined)
      return (
        stopCauseText(name, last) ?? `${reason}: ${name} terminated with ${endingOf(last)} and restarts after ${pause}`
      );
    return message === undefined ? reason : `${reason}: ${message}`;
  }
  if (terminated === undefined || terminated.exitCode === 0) return undefined;
  return `${terminated.reason ?? 'Error'}: exit code ${terminated.exitCode}${terminated.message === undefined ? '' : `, ${terminated.message}`}`;
}

function endingOf({ exitCode, reason = 'Error' }: { readonly exitCode: number; readonly reason?: string }): string {
  return reason === 'Error' || reason === 'Completed' ? `exit code ${exitCode}` : `${reason}, exit code ${exitCode}`;
}
