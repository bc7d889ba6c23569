import type { Container } from '../core/v1/container.ts';
import type { ContainerStatus } from '../core/v1/container-status.ts';
import type { Pod } from '../core/v1/pod.ts';
import type { PodCondition } from '../core/v1/pod-status.ts';
import { parseTime } from '../text/time.ts';
import { behavesAsDocker } from './docker-behavior.ts';

/** `NAME=COUNT,…`: each named container is restarted once if its `restartCount` is below the count. */
export const restartRequestAnnotation = 'docker.berth.dev/restart-to';

/** On a workload: the names of the workloads after whose update or restart it is restarted, separated by commas. */
export const restartWithAnnotation = 'docker.berth.dev/restart-with';
/** On that workload, `NAME=HASH,…`: the pod templates of those for which it was last restarted. */
export const restartedForAnnotation = 'docker.berth.dev/restarted-for';

/** `CONTAINER=PORT,…`: the startup probe of each named container passes only if the pod's address also accepts connections. */
export const routedPortsAnnotation = 'docker.berth.dev/routed-ports';
/** On a workload: the `start_period` of its service, in seconds. */
export const startPeriodAnnotation = 'docker.berth.dev/start-period';
/** On a Deployment: an old pod stops first after all if the new one needs its capacity. */
export const optionalSurgeAnnotation = 'docker.berth.dev/optional-surge';

/**
 * True from the second of a series of crashes, and `lastProbeTime` is the latest. An agent reports it for exactly those
 * pods that it restarts in place.
 */
export const repeatedCrashesCondition = 'docker.berth.dev/RepeatedCrashes';

/**
 * Whether the containers have passed their health checks since they started. It is `Unknown` during a check's start
 * period and retries, and `False` after them. The message has the check's last output.
 */
export const healthCheckCondition = 'docker.berth.dev/HealthCheckPassed';

/**
 * True while a container that has been healthy fails its check and keeps running. The message has the check's output. The
 * reason says why it is not restarted, unless it is `restartPendingReason`.
 */
export const unhealthyCondition = 'docker.berth.dev/Unhealthy';
export const restartPendingReason = 'RestartPending';

/** A replica that still crashes after this time, or has still not been healthy, is not expected to recover. */
export const startLimitMs = 60_000;
/** The reason of either condition from then on. */
export const startLimitReason = 'StartLimitExceeded';

/** The reason of a termination that `restartRequestAnnotation` has caused. */
export const restartRequestedReason = 'RestartRequested';

/** Kubernetes' first restart delay. Each further one is twice as long. */
export const kubernetesBackoffMs = 10_000;

export function podCondition({ status }: Pick<Pod, 'status'>, wanted: string): PodCondition | undefined {
  return status?.conditions?.find(({ type }) => type === wanted);
}

export function restartsInPlace(pod: Pod): boolean {
  return behavesAsDocker(pod.metadata) && podCondition(pod, repeatedCrashesCondition) !== undefined;
}

/** The restart count that the container is asked to reach, or 0. */
export function requestedRestartCount({ metadata }: Pick<Pod, 'metadata'>, container: string): number {
  const request = metadata.annotations?.[restartRequestAnnotation];
  if (request === undefined || !behavesAsDocker(metadata)) return 0;
  const count = request.split(',').find((entry) => entry.startsWith(`${container}=`));
  return Number(/=(\d{1,9})$/.exec(count ?? '')?.[1] ?? 0);
}

export function routedPort({ metadata }: Pick<Pod, 'metadata'>, container: string): number | undefined {
  const entry = metadata.annotations?.[routedPortsAnnotation]
    ?.split(',')
    .find((each) => each.startsWith(`${container}=`));
  return Number(entry?.slice(container.length + 1)) || undefined;
}

export function hasPendingRestart(pod: Pod): boolean {
  const statuses = pod.status?.containerStatuses ?? [];
  return statuses.some(({ name, restartCount }) => restartCount < requestedRestartCount(pod, name));
}

/**
 * The restart count for thresholds that assume Kubernetes' back-off. For a pod with Docker's much shorter delays, it is
 * the count that this back-off would have reached during the present series of crashes.
 */
export function pacedRestartCount(pod: Pod, { lastState, restartCount = 0 }: ContainerStatus): number {
  const crashes = restartCount === 0 ? undefined : podCondition(pod, repeatedCrashesCondition);
  if (crashes === undefined) return restartCount;
  if (crashes.status !== 'True') return 0;
  const { finishedAt, startedAt } = lastState?.terminated ?? {};
  // The series begins at the second crash, so its times alone would miss two crashes that were far apart.
  const spanMs = Math.max(
    msBetween(crashes.lastTransitionTime, crashes.lastProbeTime),
    msBetween(startedAt, finishedAt),
  );
  return Math.min(restartCount, 1 + Math.floor(Math.log2(1 + spanMs / kubernetesBackoffMs)));
}

/** 0 if a time is unknown, or is the Unix epoch as for a container that never ran. */
function msBetween(from = '', to = ''): number {
  const [fromMs, toMs] = [parseTime(from), parseTime(to)];
  return fromMs && toMs ? Math.max(0, toMs - fromMs) : 0;
}

/** How long a container may take to pass its startup probe: a health check's start period and retries. */
export function startupWindowMs({ startupProbe: probe }: Container): number {
  if (probe === undefined) return 0;
  return 1_000 * ((probe.initialDelaySeconds ?? 0) + (probe.periodSeconds || 10) * (probe.failureThreshold || 3));
}
