import type { Profile } from '@berth/scheduler';
import { type Placed, violationsOf } from '../checker.ts';
import { machineNode, sessionFor, taskPod, totalUnits, unitsOf } from './replay.ts';
import type { Machine, TaskClass, TaskLifetime } from './trace.ts';

/** Tasks arrive until they request this share of the GPUs. */
const load = 0.95;
/** The number of departures between samples. Sampling starts with the second pass through the list. */
const sampleInterval = 100;

export interface Churn {
  /** Share of the idle GPU units on devices that a task for one whole GPU could get, mean over the samples, in %. */
  readonly usable: number;
  /** The percentage of arriving tasks that were unschedulable. */
  readonly dropped: number;
  readonly violations: readonly string[];
}

interface Running {
  readonly uid: string;
  readonly units: number;
  readonly end: number;
}

/**
 * Tasks arrive in the order of the trace and run as long as they did there. The next one arrives whenever the running
 * tasks request less than the target load. An unschedulable task counts as running elsewhere, so that every policy gets
 * the same tasks at the same times.
 */
export function churn(
  machines: readonly Machine[],
  classes: readonly TaskClass[],
  lifetimes: readonly TaskLifetime[],
  profile: Profile,
): Churn {
  const session = sessionFor(machines, profile);
  const capacity = totalUnits(machines);
  const running: Running[] = [];
  const placed = new Map<string, Placed>();
  const samples: number[] = [];
  const whole = typicalWhole(classes);
  let units = 0;
  let now = 0;
  let dropped = 0;
  let departures = 0;
  let violations: readonly string[] = [];
  for (let next = 0; next < 2 * lifetimes.length;) {
    const lifetime = lifetimes[next % lifetimes.length] as TaskLifetime;
    const taskClass = classes[lifetime.taskClass] as TaskClass;
    if (units + unitsOf(taskClass) <= load * capacity) {
      const uid = `task-${next++}`;
      const pod = taskPod(uid, taskClass);
      session.upsertPod(pod);
      session.schedule(1, {
        placed: (_uid, node, _score, devices) => void placed.set(uid, { pod, node, devices }),
        preempting: () => undefined,
        unschedulable: () => undefined,
      });
      units += unitsOf(taskClass);
      push(running, { uid, units: unitsOf(taskClass), end: now + lifetime.deleted - lifetime.created });
      if (placed.has(uid)) continue;
      session.removePod(uid);
      if (next > lifetimes.length) dropped += 1;
      continue;
    }
    const gone = pop(running);
    now = gone.end;
    units -= gone.units;
    session.removePod(gone.uid);
    placed.delete(gone.uid);
    departures += 1;
    if (next > lifetimes.length && departures % sampleInterval === 0) {
      samples.push(usableShare(machines, [...placed.values()], whole));
      if (violations.length === 0) violations = violationsOf(machines.map(machineNode), [...placed.values()]);
    }
  }
  const usable = (100 * samples.reduce((sum, share) => sum + share, 0)) / samples.length;
  return { usable, dropped: (100 * dropped) / lifetimes.length, violations };
}

/** The most frequent task that asks for one whole GPU. */
function typicalWhole(classes: readonly TaskClass[]): TaskClass {
  const whole = classes.filter(({ gpus, gpuMilli, models }) => gpus === 1 && gpuMilli === 1000 && models.length === 0);
  return whole.reduce((most, each) => (each.count > most.count ? each : most));
}

/** Counted from the placements alone. */
function usableShare(machines: readonly Machine[], placed: readonly Placed[], task: TaskClass): number {
  const freeByNode = new Map(
    machines.map(({ name, cpuMillis, memoryMiB, gpus }) => [
      name,
      { cpu: cpuMillis, memory: memoryMiB, rests: new Array<number>(gpus).fill(1000) },
    ]),
  );
  for (const { pod, node, devices } of placed) {
    const free = freeByNode.get(node);
    const requests = pod.spec.containers[0]?.resources?.requests ?? {};
    if (free === undefined) continue;
    free.cpu -= Number.parseInt(requests['cpu'] ?? '0', 10);
    free.memory -= Number.parseInt(requests['memory'] ?? '0', 10);
    const numbers = (JSON.parse(devices ?? '{}') as Record<string, readonly number[]>)['berth.dev/gpu'] ?? [];
    for (const number of numbers)
      free.rests[number] = (free.rests[number] ?? 0) - Number(requests['berth.dev/gpu-milli'] ?? 1000);
  }
  let idle = 0;
  let usable = 0;
  for (const { cpu, memory, rests } of freeByNode.values()) {
    idle += rests.reduce((sum, rest) => sum + rest, 0);
    const fits = Math.min(Math.floor(cpu / task.cpuMillis), Math.floor(memory / task.memoryMiB));
    usable += 1000 * Math.min(fits, rests.filter((rest) => rest === 1000).length);
  }
  return usable / idle;
}

/** A binary heap by time of departure. */
function push(heap: Running[], task: Running): void {
  let at = heap.length;
  heap.push(task);
  while (at > 0) {
    const parent = (at - 1) >> 1;
    const above = heap[parent] as Running;
    if (above.end <= task.end) break;
    heap[at] = above;
    at = parent;
  }
  heap[at] = task;
}

function pop(heap: Running[]): Running {
  const first = heap[0];
  const last = heap.pop();
  if (first === undefined || last === undefined) throw new RangeError('nothing runs, and the next task does not fit');
  let at = 0;
  for (let child = 1; child < heap.length; child = at * 2 + 1) {
    if (child + 1 < heap.length && (heap[child + 1] as Running).end < (heap[child] as Running).end) child += 1;
    if ((heap[child] as Running).end >= last.end) break;
    heap[at] = heap[child] as Running;
    at = child;
  }
  if (heap.length > 0) heap[at] = last;
  return first;
}
