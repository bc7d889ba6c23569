/** Grows a team's objects and requests toward the highest measured CPU time. Exits with 1 if one is over its goal. */

import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { SeededRandom } from '../../../packages/world/src/seeded-random.ts';
import { CostLab, type Costs, goalsMs } from './cost-lab.ts';
import { choices, countsMax, type TeamInput, teamObjects } from './team-input.ts';
import { worstInputs } from './worst-inputs.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '2' },
    seed: { type: 'string', default: '1' },
    /** JSON. The search begins with these inputs in place of the known ones. */
    input: { type: 'string', multiple: true },
    /** How often a new record above its goal is measured. The least time counts. */
    measurements: { type: 'string', default: '3' },
    out: { type: 'string', default: join(tmpdir(), 'berth-route-cost.json') },
  },
});
const random = new SeededRandom(Number(values.seed), 'route-cost');
const one = <T>(list: readonly T[]): T => list[random.uint32() % list.length] as T;
const stages = Object.keys(goalsMs) as (keyof Costs)[];
const starts = values.input?.map((text) => JSON.parse(text) as TeamInput) ?? worstInputs;
const measured: { readonly input: TeamInput; readonly costs: Costs }[] = [];
const ranked = (stage: keyof Costs) => measured.toSorted((left, right) => right.costs[stage] - left.costs[stage]);
const peakMs = (stage: keyof Costs): number => ranked(stage)[0]?.costs[stage] ?? 0;

function mutated(input: TeamInput): TeamInput {
  const [choice, options] = one(Object.entries(choices));
  const count = one(Object.keys(countsMax)) as keyof typeof countsMax;
  const grown = Math.min(countsMax[count], Math.ceil((input[count] ?? 1) * one([0.1, 0.5, 1.3, 2, 8, 50, 500])));
  const next = { ...input, ...(random.chance(0.4) ? { [choice]: one(options) } : { [count]: grown }) };
  return random.chance(0.2) ? next : mutated(next);
}

// Generating a key takes so long that open connections would expire.
for (const key of choices.key) teamObjects({ key }).next();
await using stack = new AsyncDisposableStack();
const lab = await CostLab.open(stack);
// The first requests load modules and schemas.
for (const kind of choices.kind) await lab.measure({ kind, path: 'regex', paths: 20, filter: 'strip', key: 'P-256' });
const endMs = performance.now() + Number(values.minutes) * 60_000;
for (let round = 0; round < starts.length || performance.now() < endMs; round += 1) {
  const parents = random.chance(0.5) ? measured : ranked(one(stages)).slice(0, 3);
  const input = starts[round] ?? mutated(one(parents).input);
  process.stdout.write(`${JSON.stringify(input)}\n`);
  const { accepted, ...costs } = await lab.measure(input);
  const isOutlier = () => stages.some((stage) => costs[stage] > Math.max(goalsMs[stage], peakMs(stage)));
  for (let count = 1; accepted > 0 && count < Number(values.measurements) && isOutlier(); count += 1) {
    const again = await lab.measure(input);
    for (const stage of stages) costs[stage] = Math.min(costs[stage], again[stage]);
  }
  process.stdout.write(
    `  ${accepted} accepted; ${stages.map((stage) => `${stage} ${costs[stage].toFixed(0)} ms`).join(', ')}\n`,
  );
  if (accepted > 0 || measured.length === 0) measured.push({ input, costs });
  writeFileSync(
    values.out,
    JSON.stringify(Object.fromEntries(stages.map((stage) => [stage, ranked(stage).slice(0, 3)])), undefined, 2),
  );
}
process.stdout.write(`\nSeed ${values.seed}, ${measured.length} accepted inputs. The worst are in ${values.out}.\n`);
for (const stage of stages)
  process.stdout.write(
    `${stage}: ${peakMs(stage).toFixed(1)} ms (goal ${goalsMs[stage]}) ${JSON.stringify(ranked(stage)[0]?.input)}\n`,
  );
process.exitCode = Number(stages.some((stage) => peakMs(stage) > goalsMs[stage]));
