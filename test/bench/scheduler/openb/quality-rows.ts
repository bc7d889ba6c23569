import { type Profile, profile } from '@berth/scheduler';
import type { Benchmark, Measured } from '../benchmark.ts';
import { freshOrder, ranksBy, sizeOrders } from './arrival-order.ts';
import { churn } from './churn.ts';
import { policyNames, publishedPolicy } from './published-policies.ts';
import { replay, replayBatch } from './replay.ts';
import {
  type ArrivalOrder,
  type Machine,
  publishedAt,
  readLifetimes,
  readMachines,
  readPublished,
  readTrace,
  type Trace,
  traceNames,
} from './trace.ts';

/** Published figures have two digits. */
const publishedTolerance = 0.01;
const freshSeeds = 40;
const firstFreshSeed = 2_000;
const stranding: Profile = profile('default-scheduler', 'stranding');

export const qualityRows: readonly Benchmark[] = [
  {
    id: 'Q1',
    what: 'openb default: five published policies replayed, largest difference',
    unit: '% of GPUs',
    better: 'lower',
    gate: publishedTolerance,
    run: async () => replayPublished(traceNames.slice(0, 1)),
  },
  {
    id: 'Q1/others',
    what: 'the same on the other 16 traces',
    unit: '% of GPUs',
    better: 'lower',
    gate: publishedTolerance,
    run: async () => replayPublished(traceNames.slice(1)),
  },
  {
    id: 'Q2',
    what: 'openb default: GPUs allocated, one by one',
    unit: '%',
    better: 'higher',
    gate: 95.39,
    goal: 95.96,
    run: async () => onlineQuality(),
  },
  {
    id: 'Q3',
    what: 'openb, 17 traces: least lead over FGD, as published',
    unit: '% of GPUs',
    better: 'higher',
    gate: -0.05,
    goal: 0.01,
    run: async () => leadOverFgd(),
  },
  {
    id: 'Q4',
    what: 'openb default: GPUs allocated, all at once',
    unit: '%',
    better: 'higher',
    gate: 98.4,
    goal: 98.6,
    run: async () => batchQuality(),
  },
  {
    id: 'Q5',
    what: 'loss by the worst of 5 node orders by size, 40 seeds',
    unit: '% of GPUs',
    better: 'lower',
    gate: 1,
    goal: 0.3,
    run: async () => lossByOrder(),
  },
  {
    id: 'Q5/own',
    what: "the same with Berth's own order of nodes, whatever their size",
    unit: '% of GPUs',
    better: 'lower',
    gate: 1,
    goal: 0.3,
    run: async () => lossByOwnOrder(),
  },
  {
    id: 'Q6',
    what: 'churn at 95 % load: idle GPU a whole-GPU pod can use, against FGD',
    unit: 'times',
    better: 'higher',
    goal: 1,
    run: async () => churnAgainstFgd(),
  },
];

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function ordersOf({ orders }: Trace): readonly (readonly [number, ArrivalOrder])[] {
  return [...orders].sort(([left], [right]) => left - right);
}

function replayPublished(traces: readonly string[]): Measured {
  const machines = readMachines();
  const published = readPublished();
  const violations: string[] = [];
  let worst = { difference: 0, where: '' };
  let runs = 0;
  for (const name of traces) {
    const trace = readTrace(name);
    for (const policy of policyNames) {
      const rules = publishedPolicy(policy, trace.classes);
      for (const [seed, order] of ordersOf(trace)) {
        const wanted = published.get(`${name} ${policy} ${seed}`);
        if (wanted === undefined) throw new Error(`no published result of ${policy} on ${name}, seed ${seed}`);
        const run = replay(machines, trace, order, rules);
        runs += 1;
        violations.push(...run.violations);
        for (const [at, value] of run.allocated.entries()) {
          const difference = Math.abs(value - (wanted[at] as number));
          if (difference <= worst.difference) continue;
          worst = { difference, where: `${policy} on ${name}, seed ${seed}, at ${publishedAt[at]} %` };
        }
      }
    }
  }
  return { value: worst.difference, note: `${runs} runs; ${worst.where}`, violations };
}

function onlineQuality(): Measured {
  const trace = readTrace('default');
  const machines = readMachines();
  const runs = ordersOf(trace).map(([, order]) => replay(machines, trace, order, stranding));
  const values = runs.map(({ atEnd }) => atEnd);
  return {
    // Rounded to two decimals, like the published figures.
    value: Math.round(mean(values) * 100) / 100,
    note: `${runs.length} published orders, mean ${mean(values).toFixed(3)}, ${Math.min(...values).toFixed(2)} to ${Math.max(...values).toFixed(2)}`,
    violations: runs.flatMap(({ violations }) => violations),
  };
}

function leadOverFgd(): Measured {
  const machines = readMachines();
  const published = readPublished();
  const violations: string[] = [];
  const means: number[] = [];
  const leads = traceNames.map((name) => {
    const trace = readTrace(name);
    const pairs = ordersOf(trace).map(([seed, order]) => {
      const run = replay(machines, trace, order, stranding);
      violations.push(...run.violations);
      return { own: run.atEnd, fgd: published.get(`${name} FGD ${seed}`)?.at(-1) ?? Number.NaN };
    });
    means.push(mean(pairs.map(({ own }) => own)));
    return { name, lead: mean(pairs.map(({ own, fgd }) => own - fgd)) };
  });
  const least = leads.reduce((worst, each) => (each.lead < worst.lead ? each : worst));
  const ahead = leads.filter(({ lead }) => lead > 0).length;
  const note = `ahead on ${ahead} of ${leads.length}, least on ${least.name}; mean ${mean(means).toFixed(2)} %`;
  return { value: least.lead, note, violations };
}

function batchQuality(): Measured {
  const trace = readTrace('default');
  const machines = readMachines();
  const runs = ordersOf(trace).map(([, order]) => replayBatch(machines, trace, order, stranding));
  const values = runs.map(({ atEnd }) => atEnd);
  return {
    value: mean(values),
    note: `${runs.length} published sets, ${Math.min(...values).toFixed(2)} to ${Math.max(...values).toFixed(2)}`,
    violations: runs.flatMap(({ violations }) => violations),
  };
}

/** Each node order gets an equal share of the seeds, and is compared with the random order of the same seed. */
function lossByOrder(): Measured {
  const trace = readTrace('default');
  const machines = readMachines();
  const names = Object.keys(sizeOrders);
  const violations: string[] = [];
  const losses = new Map(names.map((name) => [name, [] as number[]]));
  for (let at = 0; at < freshSeeds; at += 1) {
    const order = freshOrder(trace.classes, machines, firstFreshSeed + at);
    const name = names[at % names.length] ?? '';
    const ranks = ranksBy(machines, sizeOrders[name] as (machine: Machine) => number, order.ranks);
    const random = replay(machines, trace, order, stranding);
    const sorted = replay(machines, trace, { arrivals: order.arrivals, ranks }, stranding);
    violations.push(...random.violations, ...sorted.violations);
    losses.get(name)?.push(random.atEnd - sorted.atEnd);
  }
  const means = [...losses].map(([name, values]) => ({ name, loss: mean(values) }));
  const note = means.map(({ name, loss }) => `${name} ${loss.toFixed(2)}`).join(', ');
  return { value: Math.max(...means.map(({ loss }) => loss)), note, violations };
}

/** Nodes are added and named in order of size, which must not affect how the session breaks ties. */
function lossByOwnOrder(): Measured {
  const trace = readTrace('default');
  const machines = readMachines();
  const violations: string[] = [];
  const losses = Object.values(sizeOrders).map((size, at) => {
    const order = freshOrder(trace.classes, machines, firstFreshSeed + freshSeeds + at);
    const sorted = [...machines]
      .sort((left, right) => size(left) - size(right))
      .map((machine, place) => ({ ...machine, name: `node-${String(place).padStart(4, '0')}` }));
    const random = replay(machines, trace, order, stranding);
    const own = replay(sorted, trace, { arrivals: order.arrivals }, stranding);
    violations.push(...random.violations, ...own.violations);
    return random.atEnd - own.atEnd;
  });
  const note = losses.map((loss) => loss.toFixed(2)).join(', ');
  return { value: Math.max(...losses), note: `per order: ${note}`, violations };
}

function churnAgainstFgd(): Measured {
  const { classes } = readTrace('default');
  const machines = readMachines();
  const lifetimes = readLifetimes();
  const own = churn(machines, classes, lifetimes, stranding);
  const fgd = churn(machines, classes, lifetimes, publishedPolicy('FGD', classes));
  const text = (run: typeof own): string => `${run.usable.toFixed(1)} % (dropped ${run.dropped.toFixed(1)} %)`;
  return {
    value: own.usable / fgd.usable,
    note: `Berth ${text(own)}, FGD ${text(fgd)}`,
    violations: [...own.violations, ...fgd.violations],
  };
}
