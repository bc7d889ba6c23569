import { type CheckedPlan, prepareRollback, releaseCells, rollbackNotes } from '@berth/compose';
import { changesOfPlan, openedPlaces } from '@berth/compose/internal';
import { canAsk, confirmed } from '../terminal/confirmation.ts';
import { printStackChanges } from './change-display.ts';
import { knownNodes, localProgram } from './local-plan.ts';
import { release } from './release.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import { printChanges } from './stack-changes.ts';
import type { StackContext } from './stack-context.ts';
import { StackWarnings } from './stack-warnings.ts';

export interface RollbackOptions extends WaitOptions {
  readonly number?: number | undefined;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

/** `berth stack rollback`: shows the difference to a release that has served, and deploys that release. */
export async function rollBackStack(given: StackContext, options: RollbackOptions): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { terminal } = context;
  const { dryRun, yes } = options;
  const planner = async (): Promise<CheckedPlan | number> => {
    const { checked, summary: target } = await showRollback(context, options);
    const summary = `${target} The data in its volumes stays as it is.`;
    if (dryRun) terminal.line(`${summary} (dry run)`);
    if (dryRun) return exitCodes.ready;
    // A rollback of code destroys nothing, so a pipeline needs no --yes.
    const asks = !yes && canAsk(terminal);
    return (await confirmed(terminal, summary, !asks)) ? checked : exitCodes.failed;
  };
  return dryRun ? Number(await planner()) : await release(given, options, planner);
}

/** Plans a rollback and prints its difference. It changes nothing. */
export async function showRollback(
  context: StackContext,
  options: RollbackOptions & { readonly withData?: boolean },
): Promise<{ readonly checked: CheckedPlan; readonly summary: string }> {
  const { stack, terminal } = context;
  const { dryRun, number, timeoutSeconds, withData } = options;
  const nodes = (await knownNodes(context)) ?? [];
  const prepared = await prepareRollback(context, {
    number,
    withData,
    nodes,
    program: localProgram(context, nodes),
    ...(!dryRun && { pullTimeoutMs: timeoutSeconds * 1_000 }),
  });
  const { checked, target } = prepared;
  const source = `release ${target.number}`;
  if (terminal.isInteractive) printStackChanges(context, await changesOfPlan(context, checked));
  if (!options.isBrief) await printChanges(context, checked.plan, { label: source, source });
  for (const line of rollbackNotes(prepared)) terminal.line(line);
  const warnings = new StackWarnings(terminal);
  for (const place of openedPlaces(context, checked.plan))
    warnings.holdDanger(
      `${place} will no longer ask for a password, because ${source} has none. To keep it, deploy the earlier code with the present x-berth-host instead`,
    );
  warnings.flush();
  const commit = target.commit === undefined ? '' : ` (commit ${releaseCells(target).commit})`;
  const origin = target.rollbackOf === undefined ? '' : `, which was a rollback to release ${target.rollbackOf}`;
  return { checked, summary: `The stack ${stack} returns to ${source}${commit}${origin}.` };
}
