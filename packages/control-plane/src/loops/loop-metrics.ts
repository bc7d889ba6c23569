import { Counter, Gauge, Histogram, type Registry } from 'prom-client';

/** The result of one reconciliation. */
export type ReconcileResult =
  | 'idle'
  | 'done'
  | 'conflict'
  | 'doubted'
  /** A write was rejected as invalid or forbidden. */
  | 'refused'
  | 'unavailable'
  | 'unknown'
  | 'moot'
  | 'faulty'
  | 'fenced';

/** The metric names are public and documented. Created once per process, and shared by all leadership terms. */
export interface LoopMetrics {
  readonly queueDepth: Gauge<'loop'>;
  readonly reconciliations: Counter<'loop' | 'result'>;
  readonly planSeconds: Histogram<'loop'>;
  readonly writes: Counter<'loop' | 'kind'>;
  readonly eventsRecorded: Counter;
  readonly eventsDropped: Counter<'cause'>;
}

const planBuckets = [0.000_1, 0.000_5, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5];

export function loopMetrics(registry: Registry): LoopMetrics {
  const registers = [registry];
  return {
    queueDepth: new Gauge({
      name: 'berth_loop_queue_depth',
      help: 'Keys waiting in the work queue of a control loop.',
      labelNames: ['loop'],
      registers,
    }),
    reconciliations: new Counter({
      name: 'berth_loop_reconciliations_total',
      help: 'Reconciliations by result: idle, done, conflict, doubted, refused, unavailable, unknown, moot, faulty, fenced.',
      labelNames: ['loop', 'result'],
      registers,
    }),
    planSeconds: new Histogram({
      name: 'berth_loop_plan_seconds',
      help: 'Time to compute the plan for one key, excluding its writes.',
      labelNames: ['loop'],
      buckets: planBuckets,
      registers,
    }),
    writes: new Counter({
      name: 'berth_loop_writes_total',
      help: 'Writes executed by control loops.',
      labelNames: ['loop', 'kind'],
      registers,
    }),
    eventsRecorded: new Counter({
      name: 'berth_events_recorded_total',
      help: 'Events written, including repetitions that incremented a count.',
      registers,
    }),
    eventsDropped: new Counter({
      name: 'berth_events_dropped_total',
      help: 'Events not written: rate limit for one object (spam), full queue (full), or write error (failed).',
      labelNames: ['cause'],
      registers,
    }),
  };
}
