import { planRollback, type ReviewedPlan, releaseCells, reviewPlan, type StackPlan } from '@berth/stack';
import { knownNodes, localProgram } from './local-plan.ts';
import { release } from './release.ts';
import { suggestRollbacks } from './release-report.ts';
import { ReviewDialogue, type ReviewFlags } from './review-dialogue.ts';
import type { WaitOptions } from './rollout-report.ts';
import { printChanges } from './stack-changes.ts';
import type { StackContext } from './stack-context.ts';

export interface RollbackOptions extends WaitOptions, ReviewFlags {
  readonly number?: number | undefined;
  readonly dryRun: boolean;
}

/** `berth stack rollback`: shows the difference to a release that has served, and deploys that release. */
export async function rollBackStack(given: StackContext, options: RollbackOptions): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const dialogue = new ReviewDialogue(context, options);
  let isPlanned = false;
  const planner = async () => {
    const { reviewed, summary } = await reviewRollback(context, options);
    const data = reviewed.findings.some(({ code }) => code === 'other-data')
      ? ''
      : ' The data in its volumes stays as it is.';
    isPlanned = await dialogue.confirm(reviewed, summary + data);
    return isPlanned && reviewed.checked ? { ...reviewed.checked, details: dialogue.details } : Number(!options.dryRun);
  };
  const code = options.dryRun ? Number(await planner()) : await release(given, options, planner);
  if (isPlanned) await suggestRollbacks(context, code);
  return code;
}

/** Plans and reviews a rollback, and prints the difference of its objects. It changes nothing. */
export async function reviewRollback(
  context: StackContext,
  options: RollbackOptions & { readonly withData?: boolean },
): Promise<{ readonly plan: StackPlan; readonly reviewed: ReviewedPlan; readonly summary: string }> {
  const { dryRun, number, timeoutSeconds, withData } = options;
  const nodes = (await knownNodes(context)) ?? [];
  const { plan, target } = await planRollback(context, {
    number,
    withData,
    nodes,
    program: localProgram(context, nodes),
    ...(!dryRun && { pullTimeoutMs: timeoutSeconds * 1_000 }),
  });
  const reviewed = await reviewPlan(context, plan);
  const source = `release ${target.number}`;
  if (reviewed.checked && !options.isBrief) await printChanges(context, plan, { label: source, source });
  const commit = target.commit === undefined ? '' : ` (commit ${releaseCells(target).commit})`;
  const origin = target.rollbackOf === undefined ? '' : `, which was a rollback to release ${target.rollbackOf}`;
  return { plan, reviewed, summary: `The stack ${context.stack} returns to ${source}${commit}${origin}.` };
}
