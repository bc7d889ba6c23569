// What the changes of a pod mean in the words of a Compose file.
import type { ContainerStateTerminated, ContainerStatus } from '../core/v1/container-status.ts';
import type { Event } from '../core/v1/event.ts';
import type { Pod } from '../core/v1/pod.ts';
import { isPodReady, memoryKillReason } from '../health/pod-health.ts';
import {
  healthCheckCondition,
  podCondition,
  restartRequestedReason,
  unhealthyCondition,
} from '../stack/docker-restarts.ts';
import { isOneOff } from '../stack/one-off-pods.ts';
import { stackServiceOf } from '../stack/stack-names.ts';
import { killedReason, stopCauseText } from '../stack/stop-causes.ts';
import { resumeFailedCondition } from '../volume/backup-annotations.ts';
import type { Occurrence } from './occurrence.ts';

/** The reason of the event that an agent records after it has paused a pod for a noticeable time. */
export const pauseEventReason = 'Paused';

/** Undefined for a pod of `berth stack run`, whose user has seen its result. */
function serviceOf(pod: Pod): string | undefined {
  return isOneOff(pod) ? undefined : stackServiceOf(pod.metadata.labels)?.service;
}

export function replicaOccurrences(before: Pod, after: Pod): readonly Occurrence[] {
  const service = serviceOf(after);
  if (service === undefined) return [];
  return [...exits(before, after, service), ...conditionChanges(before, after, service)].map((each) => ({
    ...each,
    service,
    node: after.spec.nodeName,
  }));
}

export function pauseOccurrences({ lastTimestamp: time, message }: Event, pod: Pod): readonly Occurrence[] {
  const service = serviceOf(pod);
  if (service === undefined) return [];
  return [{ reason: 'ServicePaused', text: `${service}: ${message}`, cause: '', service, time }];
}

function statusesOf({ status }: Pod): readonly ContainerStatus[] {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

function exits(before: Pod, after: Pod, service: string): readonly Occurrence[] {
  // The eviction is the cause of the exits that follow.
  if (after.status?.reason === 'Evicted') return [];
  // A kill for memory may be recognized after the exit.
  const keyOf = (ended: ContainerStateTerminated | undefined): string | undefined =>
    ended && `${ended.startedAt} ${ended.finishedAt} ${ended.reason === memoryKillReason}`;
  return statusesOf(after).flatMap(({ lastState, name, restartCount = 0, state }) => {
    const earlier = statusesOf(before).find((each) => each.name === name);
    const [last, present] = [lastState?.terminated, state?.terminated];
    const known = [earlier?.lastState?.terminated, earlier?.state?.terminated].map(keyOf);
    const container = { name, title: name === service ? name : `${name} of ${service}` };
    const failures = [last, keyOf(present) === keyOf(last) ? undefined : present].flatMap((ended) =>
      ended === undefined || known.includes(keyOf(ended)) ? [] : (exitOf(after, container, ended) ?? []),
    );
    // The code 0 is a fault only for a container that then has to be started again.
    if (restartCount <= (earlier?.restartCount ?? 0) || last?.reason !== 'Completed') return failures;
    const text = `${container.title} exited with code 0, and was started again`;
    return [...failures, { reason: 'ReplicaCrashed', text, time: last.finishedAt } as const];
  });
}

function exitOf(
  pod: Pod,
  { name, title }: { readonly name: string; readonly title: string },
  ended: ContainerStateTerminated,
): Occurrence | undefined {
  const { exitCode, finishedAt: time, message, reason } = ended;
  if (reason === memoryKillReason)
    return { reason: 'ReplicaKilled', text: `${title} was killed for lack of memory: ${limitOf(pod, name)}`, time };
  const stop = stopCauseText(title, ended);
  // The output of a health check follows the colon, and may differ each time.
  if (stop !== undefined) {
    const [cause = ''] = stop.split(':');
    return { reason: reason === killedReason ? 'ReplicaKilled' : 'ReplicaStopped', text: stop, cause, time };
  }
  if (reason === restartRequestedReason)
    return { reason: 'ReplicaStopped', text: `${title} was restarted on request`, time };
  // Many programs exit with an error code when they are asked to stop.
  if (exitCode === 0 || pod.metadata.deletionTimestamp !== undefined) return undefined;
  const how = reason === 'StartError' ? `could not be started: ${message}` : `exited with code ${exitCode}`;
  return { reason: 'ReplicaCrashed', text: `${title} ${how}`, cause: `${name} ${exitCode}`, time };
}

function limitOf({ spec }: Pod, container: string): string {
  const own = [...spec.containers, ...(spec.initContainers ?? [])].find(({ name }) => name === container);
  const limit = own?.resources?.limits?.['memory'] ?? spec.resources?.limits?.['memory'];
  return limit === undefined
    ? `it has no limit, so server ${spec.nodeName} ran out of memory`
    : `its limit is ${limit}, which mem_limit or deploy.resources.limits.memory raises`;
}

function evictionOf(pod: Pod): { readonly reason: Occurrence['reason']; readonly why: string } | undefined {
  const { message = '', reason = '', status } = podCondition(pod, 'DisruptionTarget') ?? {};
  if (pod.status?.reason === 'Evicted') return { reason: 'ReplicaKilled', why: pod.status.message ?? message };
  if (status !== 'True') return undefined;
  const why = disruptions[reason] ?? (message || reason);
  return { reason: reason === 'PreemptionByScheduler' ? 'ReplicaKilled' : 'ReplicaStopped', why };
}

/** These replace messages in the words of Kubernetes. */
const disruptions: Readonly<Record<string, string | undefined>> = {
  EvictionByEvictionAPI: 'it was asked to leave, as in a drain',
  DeletionByTaintManager: 'the server no longer takes it',
  DeletionByPodGC: 'the server is gone',
};

function conditionChanges(before: Pod, after: Pod, service: string): readonly Occurrence[] {
  const turned = (type: string, status: string) => {
    const condition = podCondition(after, type);
    return condition?.status === status && podCondition(before, type)?.status !== status ? condition : undefined;
  };
  const ended = (type: string): boolean => podCondition(before, type)?.status === 'True' && !!turned(type, 'False');
  const found: Occurrence[] = [];
  const failing = turned(unhealthyCondition, 'True') ?? turned(healthCheckCondition, 'False');
  if (failing !== undefined) {
    const text = failing.message ?? `the health check of ${service} fails`;
    found.push({ reason: 'HealthCheckFailed', text, cause: '', time: failing.lastTransitionTime });
  }
  const wasLate =
    podCondition(before, healthCheckCondition)?.status === 'False' && turned(healthCheckCondition, 'True');
  // The condition also ends when the container is stopped.
  if (wasLate || (ended(unhealthyCondition) && isPodReady(after)))
    found.push({ reason: 'HealthCheckPassed', text: `${service} passes its health check` });
  const frozen = turned(resumeFailedCondition, 'True');
  if (frozen !== undefined)
    found.push({ reason: 'ServiceFrozen', text: `${service} stays paused: ${frozen.message}`, cause: '' });
  if (ended(resumeFailedCondition)) found.push({ reason: 'ServiceResumed', text: `${service} is no longer paused` });
  const eviction = evictionOf(before) === undefined ? evictionOf(after) : undefined;
  if (eviction !== undefined) {
    const text = `Berth evicted a replica of ${service} from server ${after.spec.nodeName}: ${eviction.why}`;
    found.push({ reason: eviction.reason, text, cause: `eviction ${podCondition(after, 'DisruptionTarget')?.reason}` });
  }
  return found;
}
