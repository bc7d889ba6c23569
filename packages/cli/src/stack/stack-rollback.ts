import { prepareRollback, releaseCells, rollbackNotes } from '@berth/compose';
import { confirmed } from '../terminal/confirmation.ts';
import { release } from './deploy.ts';
import { knownNodes, localProgram } from './local-plan.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import { printChanges } from './stack-changes.ts';
import type { StackContext } from './stack-context.ts';

export interface RollbackOptions extends WaitOptions {
  readonly number?: number | undefined;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

/** `berth stack rollback`: shows the difference to a release that has served, and deploys that release. */
export async function rollBackStack(given: StackContext, options: RollbackOptions): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { stack, terminal } = context;
  const { dryRun, number, timeoutSeconds, yes } = options;
  const nodes = (await knownNodes(context)) ?? [];
  const prepared = await prepareRollback(context, {
    number,
    nodes,
    program: localProgram(context, nodes),
    ...(!dryRun && { pullTimeoutMs: timeoutSeconds * 1_000 }),
  });
  const { checked, target } = prepared;
  const source = `release ${target.number}`;
  await printChanges(context, checked.plan, { label: source, source });
  for (const line of rollbackNotes(prepared)) terminal.line(line);
  const commit = target.commit === undefined ? '' : ` (commit ${releaseCells(target).commit})`;
  const summary = `The stack ${stack} returns to ${source}${commit}. The data in its volumes stays as it is.`;
  if (dryRun) {
    terminal.line(`${summary} (dry run)`);
    return exitCodes.ready;
  }
  // A rollback of code destroys nothing, so a pipeline needs no --yes.
  const asks = !yes && terminal.isInteractive && process.stdin.isTTY === true;
  if (!(await confirmed(terminal, summary, !asks))) return exitCodes.failed;
  return await release(given, checked, options);
}
