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
  readonly word: string;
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
  const { ready, status: word, total } = podSummary(pod);
  if (word === 'Unknown') return { health: 'unknown', word };
  if (word === 'Completed' || word === 'Succeeded') return { health: 'ended', word };
  if (word === 'Running')
    return { health: ready < total ? 'waiting' : 'good', word: ready < total ? 'NotReady' : word };
  if (word === 'Pending' && isUnschedulable(pod)) return { health: 'bad', word: 'Unschedulable' };
  return { health: waitingWords.has(word) || /^Init:\d/.test(word) ? 'waiting' : 'bad', word };
}

/** Whether the scheduler has marked the pod as unschedulable. */
function isUnschedulable({ status }: Pod): boolean {
  return status?.conditions?.some(({ reason, type }) => type === 'PodScheduled' && reason === 'Unschedulable') === true;
}

export function nodeCondition({ spec, status }: Node): Condition {
  const conditions = status?.conditions ?? [];
  const ready = conditions.find(({ type }) => type === 'Ready')?.status ?? 'Unknown';
  if (ready === 'Unknown') return { health: 'unknown', word: 'Unknown' };
  if (ready !== 'True') return { health: 'bad', word: 'NotReady' };
  const pressure = conditions.find(({ status: is, type }) => type.endsWith('Pressure') && is === 'True');
  if (pressure !== undefined) return { health: 'waiting', word: pressure.type };
  return { health: 'good', word: spec?.unschedulable === true ? 'Cordoned' : 'Ready' };
}
