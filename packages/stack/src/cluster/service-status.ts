// What `berth stack ps` and the stack's page say about the services of a stack.
import { type HealthProblem, isPodReady, overdueSchedule, standalonePodProblems } from '@berth/api/health';
import type { StackRelease } from '@berth/api/stack';
import type { FailingContainer } from './pod-problem.ts';
import { isStoppedService, type ServiceState, serviceState } from './service-state.ts';
import type { LiveService } from './stack-view.ts';

interface ReplicaState extends Pick<ServiceState, 'failingContainer' | 'note'> {
  readonly phase: ServiceState['phase'] | 'stopped';
}

export interface ServiceStatus {
  readonly state: ReplicaState['phase'] | 'overdue' | 'paused' | 'unhealthy';
  /** Its ready replicas, with the cause of a delay or a failure. */
  readonly note: string;
  readonly failingContainer: FailingContainer | undefined;
  /** Those that its readiness does not explain. */
  readonly problems: readonly HealthProblem[];
}

/** The problems that the readiness of a service does not explain, with the state that its row gets, if another. */
const problemStates: Readonly<Record<string, ServiceStatus['state'] | undefined>> = {
  ContainerPaused: 'paused',
  ContainerUnhealthy: 'unhealthy',
  ContainerKilled: undefined,
};

export function serviceStatus(live: LiveService, nowMs: number): ServiceStatus {
  const { failingContainer, note, phase } = replicaState(live);
  const problems = standalonePodProblems(live.allPods, nowMs).filter(({ code }) => code in problemStates);
  const isOverdue = live.workload.kind === 'CronJob' && overdueSchedule(live.workload, nowMs) !== undefined;
  const [state = phase] = problems.flatMap(({ code }) => problemStates[code] ?? []);
  return { state: isOverdue ? 'overdue' : state, note, failingContainer, problems };
}

export function replicaState({ autoscaler, pods, serving, workload }: LiveService): ReplicaState {
  if (isStoppedService(workload)) return { phase: 'stopped', note: '0' };
  const state = serviceState(workload, pods, autoscaler);
  const earlier = (serving?.pods ?? []).filter((pod) => isPodReady(pod) && !pods.includes(pod)).length;
  return earlier > 0 && state.phase !== 'ready'
    ? { ...state, note: `${state.note}; the previous version serves with ${earlier}` }
    : state;
}

/** `release` is the current one. The replicas behind a host that gives only errors are ready. */
export function isWorking(
  services: readonly Pick<ServiceStatus, 'state'>[],
  release: StackRelease | undefined,
): boolean {
  return (release?.status?.failedHosts ?? []).length === 0 && services.every(({ state }) => state === 'ready');
}
