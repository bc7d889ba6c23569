// Returns a stack whose release breaks requests to the earlier release, if that is known to be safe.
import { restoreCommandOf } from '@berth/api/backup';
import type { StackRelease, TrafficWatch } from '@berth/api/stack';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { nodeAccess, settledRelease } from '../planning/repeated-release.ts';
import { planRollback } from '../planning/rollback-plan.ts';
import { awaitTurn, StackBusy, submitRelease } from '../releases/release-submission.ts';
import type { ChangeOf } from '../releases/status-run.ts';
import { acceptFlags, decide } from '../review/findings.ts';
import { reviewPlan } from '../review/plan-review.ts';

const timeoutSeconds = 600;

export function rollbackCommand({ namespace, stack }: DeployContext, { earlierRelease }: TrafficWatch): string {
  return `berth stack rollback ${stack} ${earlierRelease} -n ${namespace}`;
}

/** `doubt` says why the release may not be the cause. The change is empty if another release has taken the turn. */
export async function withdraw(
  context: DeployContext,
  { metadata, status: { release, snapshots } = {} }: StackRelease,
  traffic: TrafficWatch,
  doubt: string | undefined,
): Promise<ChangeOf<TrafficWatch>> {
  const command = rollbackCommand(context, traffic);
  const known = traffic.obstacle ?? doubt;
  try {
    const turn = await awaitTurn(context, 0);
    const settled = await settledRelease(context);
    if (turn.replaces !== undefined) return {};
    if (typeof settled !== 'string' && settled.number !== release) return { state: 'Superseded', paths: undefined };
    const request = { ...(await nodeAccess(context)), number: traffic.earlierRelease };
    const pulls = known === undefined && { pullTimeoutMs: timeoutSeconds * 1_000 };
    const { plan } = await planRollback(context, { ...request, ...pulls });
    const { checked, findings } = await reviewPlan(context, plan);
    const { obstacles, open } = decide({ findings });
    const [finding] = [...obstacles, ...open];
    const needsData = snapshots !== undefined && open.some(({ code }) => code === 'migrated-data');
    const unsettled = typeof settled === 'string' ? settled : undefined;
    const obstacle = known ?? unsettled ?? (finding && `its rollback needs a decision: ${finding.message}`);
    if (obstacle !== undefined || checked === undefined) {
      const accepting = `${command} ${acceptFlags(open)}`.trim();
      const { namespace, stack } = context;
      return { state: 'Failing', obstacle, command: needsData ? restoreCommandOf({ stack }, namespace) : accepting };
    }
    const rollback = { ...checked, wait: true, details: { withdraws: release } };
    const started = await submitRelease(context, rollback, { ...turn, timeoutSeconds, startedBy: metadata.uid ?? '' });
    return started === 'outdated' ? {} : { state: 'Withdrawing', withdrawal: started.metadata.name };
  } catch (error) {
    if (error instanceof StackBusy) return {};
    return { state: 'Failing', obstacle: known ?? `its rollback cannot begin: ${(error as Error).message}`, command };
  }
}
