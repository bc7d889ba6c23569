import { type ContainerStatus, formatTime, type Pod, type PodStatus, qosClass } from '@berth/api';
import { isBeingDeleted, liveSandbox, type PodSituation, type SpecifiedContainer } from '../pod-model/pod-situation.ts';
import { type PodProgress, podProgress } from '../pod-plan/pod-progress.ts';
import { isSized } from '../pod-plan/resize-plan.ts';
import { containerStatus, enforcedResources } from './container-status.ts';
import { dockerConditions } from './docker-conditions.ts';
import { podConditions } from './pod-conditions.ts';
import { podPhase } from './pod-phase.ts';

/** The addresses of this node, the most important one first. */
export type HostIps = readonly string[];

/**
 * Computes the status that the node reports for a pod. `previous` is the last reported status, or initially the
 * server's. It supplies the start time, transition times, and terminations of containers that the engine no longer has.
 */
export function podStatus(situation: PodSituation, pod: Pod, previous: PodStatus, hostIps: HostIps): PodStatus {
  const progress = podProgress(situation, pod);
  const statuses = new Map(
    progress.containers.map((container) => {
      const reported = [
        ...(previous.initContainerStatuses ?? []),
        ...(previous.containerStatuses ?? []),
        ...(previous.ephemeralContainerStatuses ?? []),
      ];
      const before = reported.find(({ name }) => name === container.spec.name);
      return [container.spec.name, containerStatus(situation, pod, container, before, progress.outcome)];
    }),
  );
  const initStatuses = statusesOf(progress, statuses, 'init');
  const mainStatuses = statusesOf(progress, statuses, 'container');
  const debugStatuses = statusesOf(progress, statuses, 'debug');
  const running = [...statuses.values()].some(({ state }) => state?.running !== undefined);
  const phase = podPhase(progress, mainStatuses, {
    ended: isBeingDeleted(pod) && !running,
    idle: situation.workerState.busy.size === 0,
  });
  const sandboxReady = isSandboxReady(situation, pod, previous);
  const { outcome } = progress;
  const { generation } = pod.metadata;
  const isInForce = isSized(situation, pod, progress);
  return {
    ...(generation === undefined ? {} : { observedGeneration: generation }),
    phase,
    ...podResourceStatus(situation, pod, isInForce, previous),
    conditions: [
      ...podConditions({
        isSized: isInForce,
        workerState: situation.workerState,
        pod,
        progress,
        phase,
        sandboxReady,
        initStatuses,
        mainStatuses,
        previous: previous.conditions ?? [],
        wallMs: situation.wallMs,
      }),
      ...dockerConditions(situation, pod, progress, previous).conditions,
    ],
    ...(outcome.kind === 'failed' && outcome.message !== undefined ? { message: outcome.message } : {}),
    ...(outcome.kind === 'failed' && outcome.reason !== undefined ? { reason: outcome.reason } : {}),
    ...addresses(situation, pod, previous, hostIps),
    startTime: previous.startTime ?? formatTime(situation.wallMs),
    ...(initStatuses.length === 0 ? {} : { initContainerStatuses: initStatuses }),
    containerStatuses: mainStatuses,
    ...(debugStatuses.length === 0 ? {} : { ephemeralContainerStatuses: debugStatuses }),
    // Prefer the server's value, which never changes.
    qosClass: pod.status?.qosClass ?? qosClass(pod.spec),
  };
}

/** The status of pod-level resources. */
function podResourceStatus(
  situation: PodSituation,
  { spec: { resources } }: Pod,
  isInForce: boolean,
  previous: PodStatus,
): Pick<PodStatus, 'allocatedResources' | 'resources'> {
  if (resources === undefined) return {};
  return {
    ...(resources.requests === undefined ? {} : { allocatedResources: resources.requests }),
    resources: enforcedResources(situation, isInForce ? resources : (previous.resources ?? resources)),
  };
}

function statusesOf(
  progress: PodProgress,
  statuses: ReadonlyMap<string, ContainerStatus>,
  wanted: SpecifiedContainer['role'],
): readonly ContainerStatus[] {
  return progress.containers.flatMap(({ role, spec }) => {
    const status = statuses.get(spec.name);
    return role === wanted && status !== undefined ? [status] : [];
  });
}

/** A sandbox that was reported ready stays ready while a restarted agent verifies its network. */
function isSandboxReady(situation: PodSituation, pod: Pod, previous: PodStatus): boolean {
  const live = liveSandbox(situation);
  if (live === undefined) return false;
  if (pod.spec.hostNetwork === true || situation.workerState.attachedSandboxes.has(live.id)) return true;
  const reported = previous.conditions?.find(({ type }) => type === 'PodReadyToStartContainers');
  return reported?.status === 'True' && previous.podIP === live.identity.podIp;
}

/** The pod IP stays in the status after the sandbox is gone, as a record of which pod had it. */
function addresses(
  situation: PodSituation,
  pod: Pod,
  previous: PodStatus,
  hostIps: HostIps,
): Pick<PodStatus, 'hostIP' | 'hostIPs' | 'podIP' | 'podIPs'> {
  const [hostIp] = hostIps;
  const own = situation.sandboxes[0]?.identity.podIp ?? previous.podIP;
  const podIp = pod.spec.hostNetwork === true ? hostIp : own === '' ? undefined : own;
  return {
    ...(hostIp === undefined ? {} : { hostIP: hostIp, hostIPs: hostIps.map((ip) => ({ ip })) }),
    ...(podIp === undefined ? {} : { podIP: podIp, podIPs: [{ ip: podIp }] }),
  };
}
