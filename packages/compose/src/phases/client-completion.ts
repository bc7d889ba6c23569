// For servers of 0.4.0, and for the programs that were written against that release.
import type { ApiObject } from '@berth/api';
import { pruneWaitSeconds, type RolloutOutcome } from '@berth/client';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { liveServices } from '../cluster/stack-view.ts';
import type { StackPlan } from '../planning/stack-plan.ts';
import { concludeRecord } from '../records/release-history.ts';
import { givenUp, RolloutProgress, verdictOf } from './rollout-progress.ts';
import { completeDeploy } from './stack-completion.ts';

const pollIntervalMs = 500;

/** Completes a deploy in the client. If the caller has not waited for the `outcome`, this may wait for a short time. */
export async function finishDeploy(
  context: DeployContext,
  plan: StackPlan,
  deferred: readonly ApiObject[],
  outcome?: RolloutOutcome,
): Promise<void> {
  if ((await completeDeploy(context, plan, deferred, outcome)) === 'open')
    return await finishDeploy(context, plan, deferred, await awaitOutcome(context, plan));
  if (outcome === 'succeeded' || outcome === 'failed') await concludeRecord(context, plan.release, { result: outcome });
}

async function awaitOutcome(context: DeployContext, plan: StackPlan): Promise<RolloutOutcome> {
  const services = plan.services.filter(({ workload }) => workload.kind !== 'CronJob');
  const progress = new RolloutProgress(services.map((each) => ({ ...each, steadyMs: 0 })));
  context.terminal.line(`waiting up to ${pruneWaitSeconds} s for the rollout, to complete the deploy`);
  for (let waitedMs = 0; waitedMs < pruneWaitSeconds * 1_000; waitedMs += pollIntervalMs) {
    await context.world.timers.sleep(pollIntervalMs);
    const live = await liveServices(context, services);
    progress.advance(({ workload }) => live.get(workload.metadata.name ?? ''), waitedMs);
    const { reports } = progress;
    if (reports.some(({ step }) => givenUp.has(step))) return 'failed';
    if (reports.some(({ step }) => step === 'manual')) break;
    if (verdictOf(reports) === 'ready') return 'succeeded';
  }
  return 'unknown';
}
