import type { StackRelease } from '@berth/api/internal';
import {
  beginDeploy,
  type CheckedPlan,
  type DeployContext,
  finishDeploy,
  notPrepared,
  type StackPlan,
} from '@berth/compose';
import {
  acceptanceOf,
  awaitTurn,
  decide,
  findingText,
  reviewPlan,
  type StackReview,
  stackReleasePath,
  submitRelease,
} from '@berth/compose/internal';

/** As in the command, for the wait for another release and for the rollout. */
const timeoutSeconds = 600;
const pollMs = 200;

export type ValidPlan = StackReview & { readonly checked: CheckedPlan };

/** Reviews a plan, and throws if it has an obstacle. */
export async function validPlan(context: DeployContext, plan: StackPlan): Promise<ValidPlan> {
  const { checked, ...review } = await reviewPlan(context, plan);
  if (checked === undefined) throw notPrepared(decide(review.findings, { canAsk: true }).refuse.map(findingText));
  return { ...review, checked };
}

/**
 * What a deploy or rollback with `--no-wait` does, after the user has accepted `shown`. Resolves when the cluster has
 * written the objects. `outdated`: nothing was written, because a pull or another release has led to a new question.
 */
export async function startRelease(
  context: DeployContext,
  shown: StackReview,
  prepare: () => Promise<ValidPlan>,
): Promise<'finished' | 'outdated'> {
  for (;;) {
    const turn = await awaitTurn(context, timeoutSeconds);
    const { checked, findings } = await prepare();
    const { accept, ask } = decide(findings, { canAsk: true, accepted: shown.findings.map(acceptanceOf) });
    if (ask.length > 0) return 'outdated';
    const details = accept.length > 0 ? { accepted: accept.map(acceptanceOf) } : {};
    const started =
      turn && (await submitRelease(context, { ...checked, details, wait: false }, { ...turn, timeoutSeconds }));
    if (started === undefined || started === 'refused') {
      // Another server is still of 0.4.0, or the user's role lacks the kind.
      const { deferred, plan } = await beginDeploy(context, checked, { details, wait: false });
      await finishDeploy(context, plan, deferred);
      return 'finished';
    }
    if (started !== 'outdated' && (await isWritten(context, started))) return 'finished';
  }
}

/** False if the release was planned for an earlier state. Rejects if it ends before its rollout. */
async function isWritten(context: DeployContext, { metadata }: StackRelease): Promise<boolean> {
  const { client, terminal, world } = context;
  for (; ; await world.timers.sleep(pollMs)) {
    const { status = {} } = await client.json<StackRelease>({ path: stackReleasePath(context, metadata.name) });
    const { finishedAt, message, output = [], phase, rolloutStartedAt } = status;
    if ((finishedAt ?? rolloutStartedAt) === undefined) continue;
    for (const { isWarning, text } of output) (isWarning ? terminal.error : terminal.line)(text);
    if (rolloutStartedAt === undefined && phase !== 'Outdated') throw new Error(message);
    return rolloutStartedAt !== undefined;
  }
}
