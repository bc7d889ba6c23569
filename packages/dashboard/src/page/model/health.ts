import { type Node, type Pod, podSummary } from '@berth/api';

/**
 * The health states that the colours show throughout the page:
 * - `good`: healthy
 * - `waiting`: starting or terminating
 * - `bad`: failing and needs attention
 * - `unknown`: no recent status
 * - `ended`: completed
 */
export type Health = 'good' | 'waiting' | 'bad' | 'unknown' | 'ended';

/** The worst first. */
export const healths: readonly Health[] = ['bad', 'unknown', 'waiting', 'good', 'ended'];

export interface Condition {
  readonly health: Health;
  /** The status as kubectl prints it. */
  readonly label: string;
}

const waitingWords: ReadonlySet<string> = new Set([
  'ContainerCreating',
  'Pending',
  'PodInitializing',
  'SchedulingGated',
  'Terminating',
  'NotReady',
]);

const known = new WeakMap<Pod, Condition>();

/** The condition of a pod. It is cached, because objects are immutable. */
export function podCondition(pod: Pod): Condition {
  const before = known.get(pod);
  if (before !== undefined) return before;
  const condition = judgedPod(pod);
  known.set(pod, condition);
  return condition;
}

function judgedPod(pod: Pod): Condition {
  const { ready, status: label, total } = podSummary(pod);
  if (label === 'Unknown') return { health: 'unknown', label };
  if (label === 'Completed' || label === 'Succeeded') return { health: 'ended', label };
  if (label === 'Running')
    return { health: ready < total ? 'waiting' : 'good', label: ready < total ? 'NotReady' : label };
  if (label === 'Pending' && isUnschedulable(pod)) return { health: 'bad', label: 'Unschedulable' };
  return { health: waitingWords.has(label) || /^Init:\d/.test(label) ? 'waiting' : 'bad', label };
}

/** Whether the scheduler has marked the pod as unschedulable. */
function isUnschedulable({ status }: Pod): boolean {
  return status?.conditions?.some(({ reason, type }) => type === 'PodScheduled' && reason === 'Unschedulable') === true;
}

export function nodeCondition({ spec, status }: Node): Condition {
  const conditions = status?.conditions ?? [];
  const ready = conditions.find(({ type }) => type === 'Ready')?.status ?? 'Unknown';
  if (ready === 'Unknown') return { health: 'unknown', label: 'Unknown' };
  if (ready !== 'True') return { health: 'bad', label: 'NotReady' };
  const pressure = conditions.find(({ status: is, type }) => type.endsWith('Pressure') && is === 'True');
  if (pressure !== undefined) return { health: 'waiting', label: pressure.type };
  return { health: 'good', label: spec?.unschedulable === true ? 'Cordoned' : 'Ready' };
}
