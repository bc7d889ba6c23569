import { generatePlan } from '../consensus/plan-generation.ts';
import { runPlan } from '../consensus/run.ts';
import { shrinkPlan } from '../consensus/shrinking.ts';
import { print, printProgress } from './output.ts';

const maxRuns = 600;

/**
 * Minimizes the plan of a failing seed while it still violates the same invariant. The plan goes to standard output,
 * everything else to standard error. Returns the exit code: 0 if there was something to shrink.
 */
export function runShrink(seed: number, safetyMs: number): number {
  const plan = generatePlan(seed, safetyMs);
  const { failure } = runPlan(plan);
  if (failure === undefined) {
    printProgress(`seed ${seed} does not fail: there is nothing to shrink`);
    return 2;
  }
  printProgress(`seed ${seed}, ${plan.faults.length} faults: ${failure.message}`);
  let tried = 0;
  const { plan: shrunk, runs } = shrinkPlan(
    plan,
    (candidate) => {
      if (++tried % 50 === 0) printProgress(`  ${tried} plans tried`);
      return runPlan(candidate).failure?.invariant === failure.invariant;
    },
    maxRuns,
  );
  printProgress(`${shrunk.faults.length} faults are left after ${runs} plans: ${runPlan(shrunk).failure?.message}`);
  printProgress('keep the plan: packages/simulation/test/regressions/<what-was-wrong>.json');
  print(JSON.stringify(shrunk, undefined, 2));
  return 0;
}
