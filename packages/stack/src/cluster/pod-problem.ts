import { type ContainerStatus, type Pod, type PodCondition, stopCauseText, waitsForWorkloads } from '@berth/api';
import { memoryKillReason } from '@berth/api/health';
import {
  healthCheckCondition,
  podCondition,
  repeatedCrashesCondition,
  restartRequestedReason,
  startLimitReason,
} from '@berth/api/stack';

/** After this many restarts with Kubernetes' back-off, the container is not expected to recover. */
const restartsMax = 4;
/** Reasons and messages of permanent failures. */
const permanentReasons: ReadonlySet<string> = new Set(['ErrImageNeverPull', 'InvalidImageName', 'SysctlForbidden']);
const permanentMessage = /not found|manifest unknown|denied|unauthorized|no basic auth|invalid reference/i;

export interface FailingContainer {
  readonly pod: string;
  readonly container: string;
  /** The last failure of its health check, with the output. */
  readonly checkFailure?: string;
  /** The routed port, if the check only connects to that. */
  readonly closedPort?: number | string;
}

/** Why a replica is not ready. */
export interface PodProblem {
  readonly note: string;
  readonly isPermanent: boolean;
  /** It runs and has not been healthy yet, so it may only be slow. */
  readonly isStarting?: true;
  readonly failingContainer?: FailingContainer;
}

export function isDoneContainer({ ready, state }: ContainerStatus): boolean {
  return ready && state?.terminated?.exitCode === 0;
}

export function podProblem(pod: Pod): PodProblem | undefined {
  const { metadata, spec, status } = pod;
  const unplaced = status?.conditions?.find((each) => each.type === 'PodScheduled' && each.status === 'False');
  const held = status?.conditions?.find(({ type }) => type === 'berth.dev/DependenciesReady');
  if (unplaced?.reason === 'SchedulingGated' && (held?.message !== undefined || waitsForWorkloads(pod)))
    return { note: held?.message ?? 'waits for its dependencies', isPermanent: false };
  // The condition outlasts the last gate until the scheduler has seen the pod.
  if (unplaced?.reason === 'SchedulingGated' && !spec.schedulingGates?.length) return undefined;
  if (unplaced?.message !== undefined) return { note: unplacedNote(unplaced.message), isPermanent: false };
  // The node rejected the pod.
  if (status?.phase === 'Failed' && status.message !== undefined)
    return { note: status.message, isPermanent: permanentReasons.has(status.reason ?? '') };
  const check = checkProblem(pod);
  if (check?.isPermanent === true) return check;
  const crashes = podCondition(pod, repeatedCrashesCondition);
  const checked = new Set(spec.containers.flatMap(({ livenessProbe, name }) => (livenessProbe ? [name] : [])));
  for (const container of [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]) {
    const problem = containerProblem(container, { isChecked: checked.has(container.name), crashes });
    if (problem !== undefined)
      return { ...problem, failingContainer: { pod: metadata.name ?? '', container: container.name } };
  }
  return check;
}

/** The scheduler lists its reasons by node. If only unreachable nodes could have the data, they have one cause. */
function unplacedNote(message: string): string {
  const reasons =
    message
      .split('. preemption:')[0]
      ?.split(/[:,] \d+ /)
      .slice(1) ?? [];
  const node = /is stored on node ([\w.-]*\w)/.exec(message)?.[1];
  const isLost = (reason: string): boolean => /node\.kubernetes\.io\/(?:unreachable|not-ready)/.test(reason);
  const isOnlyCause =
    reasons.some(isLost) && reasons.every((each) => isLost(each) || each.includes('is stored on node'));
  return node !== undefined && isOnlyCause ? `waits for node ${node}, which has its data and is not ready` : message;
}

/** The note is a part of one line, and a check's output usually ends with the cause. */
const outputLengthMax = 100;

function checkProblem(pod: Pod): PodProblem | undefined {
  const { message, reason, status } = podCondition(pod, healthCheckCondition) ?? {};
  const waiting = pod.status?.containerStatuses?.find(({ started, state }) => !started && state?.running !== undefined);
  if (message === undefined || waiting === undefined) return undefined;
  const outputAt = message.indexOf(': ') + 2;
  const isLong = message.length - outputAt > outputLengthMax;
  const output = isLong ? `${message.slice(0, outputAt)}…${message.slice(-outputLengthMax)}` : message;
  const closedPort = pod.spec.containers.find(({ name }) => name === waiting.name)?.startupProbe?.tcpSocket?.port;
  return {
    note: closedPort && status === 'Unknown' ? `waiting for ${waiting.name} to listen on port ${closedPort}` : output,
    isPermanent: reason === startLimitReason,
    isStarting: true,
    failingContainer: {
      pod: pod.metadata.name ?? '',
      container: waiting.name,
      checkFailure: message,
      ...(closedPort && { closedPort }),
    },
  };
}

function containerProblem(
  container: ContainerStatus,
  { crashes, isChecked }: { readonly isChecked: boolean; readonly crashes: PodCondition | undefined },
): PodProblem | undefined {
  if (isDoneContainer(container)) return undefined;
  const { lastState, name, ready, restartCount = 0, state } = container;
  const waiting = state?.waiting;
  const ended = state?.terminated ?? lastState?.terminated;
  // Once it runs again, a container that restarts in place has a problem only during a series of crashes.
  const isOver =
    ended?.reason === restartRequestedReason || (crashes?.status === 'False' && state?.running !== undefined);
  if (ended !== undefined && restartCount > 0 && !isOver) {
    // Agents up to 0.6.0 do not say that they have stopped a server for its check, and it may have exited with code 0.
    const how = isChecked && ended.exitCode === 0 ? 'was unhealthy or exited' : terminationText(ended);
    const hint = !isChecked && ended.exitCode === 0 ? ' (a job has `restart: "no"`)' : '';
    const isLasting = crashes === undefined ? restartCount >= restartsMax : crashes.reason === startLimitReason;
    const cause = stopCauseText(name, ended);
    const note = cause ? `${cause} (restarts: ${restartCount})` : `${name} ${how}, ${restartCount + 1} times${hint}`;
    return { note, isPermanent: isLasting && !ready };
  }
  const { reason = '' } = waiting ?? {};
  // Strip the back-off prefix, so that the message stays the same between retries.
  const message = (waiting?.message ?? '').replace(/^Back-off pulling image "[^"]*": (?:\w+: )?/, '');
  if (waiting === undefined || ['', 'ContainerCreating', 'PodInitializing'].includes(reason)) return undefined;
  const isImage = /Image/.test(reason);
  const isPermanent = permanentReasons.has(reason) || (isImage && permanentMessage.test(message));
  return { note: message === '' ? reason : `${isImage ? 'no image' : reason}: ${message}`, isPermanent };
}

type Termination = NonNullable<NonNullable<ContainerStatus['state']>['terminated']>;

function terminationText({ exitCode, message = '', reason }: Termination): string {
  if (reason === 'StartError') return `cannot be started: ${message}`;
  if (reason === memoryKillReason) return 'was killed for lack of memory (`berth status` shows its limit)';
  return `exited with code ${exitCode}`;
}
