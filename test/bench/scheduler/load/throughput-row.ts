import type { Benchmark, Measured } from '../benchmark.ts';
import { type Placed, violationsOf } from '../checker.ts';
import { spreadOf } from '../measure.ts';
import { decideAll, type Run, type Scenario } from './session-run.ts';

export interface ThroughputRow {
  readonly id: string;
  readonly what: string;
  readonly gate?: number;
  readonly goal?: number;
  scenario(): Scenario;
  /** Share of the pending pods that must have found a node; default: all. */
  readonly placedShare?: number;
  /** Checks that only this workload needs. */
  violations?(scenario: Scenario, placed: readonly Placed[]): readonly string[];
}

const runs = 5;

/**
 * Pods scheduled per second of CPU time, by the scheduler alone: the median of five runs after a warm-up. All
 * placements of the last run are checked. The note has the wall-clock rate.
 */
export function throughput(row: ThroughputRow): Benchmark {
  const { id, what, gate, goal } = row;
  return {
    id,
    what,
    unit: 'pods/s',
    better: 'higher',
    ...(gate === undefined ? {} : { gate }),
    ...(goal === undefined ? {} : { goal }),
    run: async () => measure(row),
  };
}

function measure(row: ThroughputRow): Measured {
  const scenario = row.scenario();
  let last: Run = decideAll(scenario);
  const rates: number[] = [];
  const wallRates: number[] = [];
  for (let at = 0; at < runs; at += 1) {
    last = decideAll(scenario);
    rates.push((scenario.pending.length / last.decisions.threadMs) * 1000);
    wallRates.push((scenario.pending.length / last.decisions.wallMs) * 1000);
  }
  const { median, least, most } = spreadOf(rates);
  const present = (scenario.present ?? []).map((pod): Placed => ({ pod, node: pod.spec.nodeName ?? '' }));
  const all = [...present, ...last.placed];
  const expected = Math.floor(scenario.pending.length * (row.placedShare ?? 1));
  const missing = last.placed.length >= expected ? [] : [`${last.placed.length} of ${expected} pods placed`];
  return {
    value: median,
    note: `${scenario.nodes.length} nodes, ${scenario.pending.length} pods, ${ratesText(least, most, spreadOf(wallRates).median)}`,
    violations: [...missing, ...violationsOf(scenario.nodes, all), ...(row.violations?.(scenario, last.placed) ?? [])],
  };
}

export function ratesText(least: number, most: number, wall: number): string {
  return `${Math.round(least)} to ${Math.round(most)}, wall clock ${Math.round(wall)}`;
}
