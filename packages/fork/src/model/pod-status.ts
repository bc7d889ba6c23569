import {
  type Container,
  type ContainerState,
  type ContainerStatus,
  type Pod,
  type PodCondition,
  type PodStatus,
  podClaims,
  type Stored,
  volumesUnmountedCondition,
} from '@berth/api';

export type PodStage =
  | { readonly kind: 'waiting'; readonly reason: string; readonly message?: string }
  | { readonly kind: 'initializing' }
  | { readonly kind: 'running'; readonly isReady: boolean }
  | { readonly kind: 'finished'; readonly exitCode: number };

export interface PodFacts {
  readonly stage: PodStage;
  readonly restarts: number;
  readonly hostIp: string | undefined;
  readonly podIp: string | undefined;
  /** RFC 3339: the present, and when the containers started. */
  readonly now: string;
  readonly startedAt: string;
}

/** The status that an agent would report. `previous` supplies the times of conditions that have not changed. */
export function podStatusOf(pod: Stored<Pod>, facts: PodFacts, previous: PodStatus): PodStatus {
  const { hostIp, now, podIp, stage } = facts;
  const { containers, initContainers = [] } = pod.spec;
  const { generation } = pod.metadata;
  const observed = generation === undefined ? {} : { observedGeneration: generation };
  const conditions = conditionsOf(pod, stage).map((condition) => {
    const before = previous.conditions?.find(
      ({ status, type }) => type === condition.type && status === condition.status,
    );
    return { ...condition, ...observed, lastTransitionTime: before?.lastTransitionTime ?? now };
  });
  const initStatuses = initContainers.map((container) => containerStatus(pod, container, facts, 'init'));
  return {
    ...observed,
    phase: phaseOf(stage, facts.restarts),
    conditions,
    ...(hostIp === undefined ? {} : { hostIP: hostIp, hostIPs: [{ ip: hostIp }] }),
    ...(podIp === undefined ? {} : { podIP: podIp, podIPs: [{ ip: podIp }] }),
    startTime: previous.startTime ?? now,
    ...(initStatuses.length === 0 ? {} : { initContainerStatuses: initStatuses }),
    containerStatuses: containers.map((container) => containerStatus(pod, container, facts, 'main')),
  };
}

function phaseOf(stage: PodStage, restarts: number): string {
  if (stage.kind === 'finished') return stage.exitCode === 0 ? 'Succeeded' : 'Failed';
  return stage.kind === 'running' || restarts > 0 ? 'Running' : 'Pending';
}

function conditionsOf(pod: Stored<Pod>, stage: PodStage): readonly PodCondition[] {
  const condition = (type: string, isTrue: boolean, why: object = {}): PodCondition =>
    isTrue ? { type, status: 'True' } : { type, status: 'False', ...why };
  const { containers, initContainers = [], readinessGates = [] } = pod.spec;
  const isReady = stage.kind === 'running' && stage.isReady;
  const isFinished = stage.kind === 'finished';
  const unready = isFinished
    ? { reason: stage.exitCode === 0 ? 'PodCompleted' : 'PodFailed' }
    : {
        reason: 'ContainersNotReady',
        message: `containers with unready status: [${containers.map(({ name }) => name).join(' ')}]`,
      };
  const closed = readinessGates.find(
    ({ conditionType }) =>
      !pod.status?.conditions?.some(({ status, type }) => type === conditionType && status === 'True'),
  );
  const gated = {
    reason: 'ReadinessGatesNotReady',
    message: `the readiness gate ${closed?.conditionType} is not True`,
  };
  return [
    condition('PodReadyToStartContainers', stage.kind === 'running' || stage.kind === 'initializing'),
    condition('Initialized', initContainers.length === 0 || stage.kind === 'running' || isFinished, {
      reason: 'ContainersNotInitialized',
    }),
    condition('Ready', isReady && closed === undefined, isReady ? gated : unready),
    condition('ContainersReady', isReady, unready),
    ...(isFinished && podClaims(pod).length > 0 ? [condition(volumesUnmountedCondition, true)] : []),
  ];
}

function containerStatus(pod: Pod, container: Container, facts: PodFacts, role: 'init' | 'main'): ContainerStatus {
  const { image = '', name, resources = {}, restartPolicy } = container;
  const { stage } = facts;
  const runsOnce = role === 'init' && restartPolicy !== 'Always';
  const state = stateOf(facts, role, runsOnce);
  return {
    ...(resources.requests === undefined ? {} : { allocatedResources: resources.requests }),
    resources,
    name,
    state,
    lastState: {},
    ready: runsOnce ? state.terminated !== undefined : stage.kind === 'running' && stage.isReady,
    restartCount: facts.restarts,
    image,
    imageID: '',
    ...(state.waiting === undefined ? { containerID: `simulated://${pod.metadata.uid}-${name}` } : {}),
    started: !runsOnce && state.running !== undefined,
  };
}

function stateOf({ now, stage, startedAt }: PodFacts, role: 'init' | 'main', runsOnce: boolean): ContainerState {
  if (stage.kind === 'waiting') {
    const { kind: _kind, ...waiting } = stage;
    return { waiting };
  }
  if (stage.kind === 'initializing')
    return role === 'init' ? { running: { startedAt } } : { waiting: { reason: 'PodInitializing' } };
  if (runsOnce) return { terminated: { exitCode: 0, reason: 'Completed', startedAt, finishedAt: startedAt } };
  if (stage.kind === 'running') return { running: { startedAt } };
  const { exitCode } = stage;
  return { terminated: { exitCode, reason: exitCode === 0 ? 'Completed' : 'Error', startedAt, finishedAt: now } };
}
