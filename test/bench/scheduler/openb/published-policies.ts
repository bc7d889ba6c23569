import { type Profile, standardFilters, type UsageScore } from '@berth/scheduler';
import { fragmentation } from './fragmentation.ts';
import { keyOf, kindOf, type PolicyView, sum, viewOf } from './policy-view.ts';
import type { TaskClass } from './trace.ts';

/**
 * The placement policies with published results for the trace, implemented as scores from the paper's description. They
 * verify that this replay matches the published one. Scores are truncated to integers, as in the paper.
 */

/** The size of the largest node, by which scores are normalised. */
const cpuMax = 128_000;
const unitsMax = 8_000;

export const policyNames: readonly string[] = ['DotProd', 'BestFit', 'Clustering', 'Packing', 'FGD'];

/** `classes` are the tasks that FGD expects. */
export function publishedPolicy(name: string, classes: readonly TaskClass[]): Profile {
  const base = { schedulerName: 'default-scheduler', defaultSpread: [] };
  const { score, deviceChoice } =
    name === 'FGD' ? fragmentation(classes) : { score: simple(name), deviceChoice: undefined };
  const scores = [{ rule: score, weight: 1 }];
  return {
    ...base,
    rules: { filters: standardFilters, scores, ...(deviceChoice === undefined ? {} : { deviceChoice }) },
  };
}

const formulas: Readonly<Record<string, (view: PolicyView, slot: number) => number>> = {
  DotProd: dotProduct,
  BestFit: bestFit,
  Clustering: clustering,
  Packing: packing,
};

function simple(name: string): UsageScore {
  const formula = formulas[name];
  if (formula === undefined) throw new RangeError(`${name} is none of the policies ${policyNames.join()}`);
  return {
    name,
    scope: 'usage',
    key: keyOf,
    prepare: (context) => {
      const view = viewOf(context);
      return { score: (slot) => Math.trunc(formula(view, slot)) };
    },
  };
}

function dotProduct(view: PolicyView, slot: number): number {
  const cpu = (view.freeCpu(slot) / cpuMax) * (view.cpu / cpuMax);
  const units = (sum(view.rests(slot)) / unitsMax) * (view.units / unitsMax);
  return 100 * (1 - (cpu + units) / 2);
}

/** The published policy scales scores over the feasible nodes. That preserves order and ties, so it is omitted. */
function bestFit(view: PolicyView, slot: number): number {
  const cpu = (view.freeCpu(slot) - view.cpu) / cpuMax;
  const units = (sum(view.rests(slot)) - view.units) / unitsMax;
  return 100 * (1 - (cpu + units) / 2);
}

function clustering(view: PolicyView, slot: number): number {
  if (view.devices === 0) return 0;
  const kinds = view.kinds(slot);
  const fullness = Math.trunc((25 * (unitsMax - sum(view.rests(slot)))) / unitsMax);
  if (kinds.size === 0) return 25 + fullness;
  if (!kinds.has(kindOf(view.devices, view.unitsPerDevice))) return 0 + fullness;
  return (kinds.size === 1 ? 75 : 50) + fullness;
}

function packing(view: PolicyView, slot: number): number {
  if (view.devices === 0) return 0;
  const rests = view.rests(slot);
  const free = rests.filter((rest) => rest === 1000).length;
  if (free === rests.length) return Math.max(33 - free, free);
  const shared = rests.filter((rest) => rest < 1000 && rest >= view.unitsPerDevice);
  const taken = Math.max(0, view.devices - shared.length);
  if (taken > 0) return Math.max(50 - taken, 33);
  return Math.max(100 - Math.trunc(Math.min(...shared) / 100), 50);
}
