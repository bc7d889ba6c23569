import { Counter, Gauge, Histogram, type Registry } from 'prom-client';
import type { PriorityLevels } from './priority-levels.ts';

export interface FlowLabels {
  readonly flow_schema: string;
  readonly priority_level: string;
}

/** Counts of one flow schema. They are plain numbers that are read at a scrape, so that a request costs no label lookup. */
export interface FlowCounts {
  readonly labels: FlowLabels;
  dispatched: number;
  executing: number;
  waiting: number;
}

export interface FlowMetrics {
  rejected(labels: FlowLabels, reason: string): void;
  waited(labels: FlowLabels, seconds: number, isExecuted: boolean): void;
}

interface FlowState {
  readonly counts: Iterable<FlowCounts>;
  readonly levels: PriorityLevels;
}

const labelNames = ['flow_schema', 'priority_level'] as const;

/** The metrics of API Priority and Fairness, under the names that Kubernetes gives them. */
export function flowMetrics(registry: Registry, state: () => FlowState): FlowMetrics {
  const registers = [registry];
  const prefix = 'apiserver_flowcontrol_';
  new Counter({
    name: `${prefix}dispatched_requests_total`,
    help: 'Requests that were given a seat, or were exempt.',
    labelNames,
    registers,
    collect() {
      this.reset();
      for (const { dispatched, labels } of state().counts) this.inc(labels, dispatched);
    },
  });
  for (const [name, help, field] of [
    ['current_executing_requests', 'Requests that are being served.', 'executing'],
    ['current_executing_seats', 'Seats in use; every request takes one.', 'executing'],
    ['current_inqueue_requests', 'Requests that wait for a seat.', 'waiting'],
  ] as const)
    new Gauge({
      name: prefix + name,
      help,
      labelNames,
      registers,
      collect() {
        this.reset();
        for (const counts of state().counts) this.set(counts.labels, counts[field]);
      },
    });
  for (const [name, help] of [
    ['nominal_limit_seats', 'Seats that belong to a priority level.'],
    ['current_limit_seats', 'Seats that a priority level can use now, borrowed ones included.'],
  ] as const)
    new Gauge({
      name: prefix + name,
      help,
      labelNames: ['priority_level'],
      registers,
      collect() {
        this.reset();
        const { levels } = state();
        for (const level of levels.byName.values())
          this.set(
            { priority_level: level.name },
            name === 'nominal_limit_seats' ? level.own.capacity : levels.currentLimitOf(level),
          );
      },
    });
  const rejected = new Counter({
    name: `${prefix}rejected_requests_total`,
    help: 'Requests that got no seat: queue-full, concurrency-limit, time-out, cancelled.',
    labelNames: [...labelNames, 'reason'],
    registers,
  });
  const waited = new Histogram({
    name: `${prefix}request_wait_duration_seconds`,
    help: 'Time in the queue, of requests that did not get a seat at once.',
    labelNames: [...labelNames, 'execute'],
    buckets: [0.005, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30],
    registers,
  });
  return {
    rejected: (labels, reason) => rejected.inc({ ...labels, reason }),
    waited: (labels, seconds, isExecuted) => waited.observe({ ...labels, execute: String(isExecuted) }, seconds),
  };
}
