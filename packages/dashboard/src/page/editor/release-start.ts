import type { StackRelease, StackReleaseStatus } from '@berth/api/internal';
import { type CheckedPlan, type DeployContext, notPrepared, type StackPlan } from '@berth/compose';
import {
  acceptanceOf,
  awaitTurn,
  decide,
  findingText,
  releaseFromClient,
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
    const request = { ...checked, details, wait: false };
    const started = turn && (await submitRelease(context, request, { ...turn, timeoutSeconds }));
    if (started === undefined || started === 'refused') {
      // Another server is still of 0.4.0, or the user's role lacks the kind.
      await releaseFromClient(context, request, async (status) => outcomeOf(context, status));
      return 'finished';
    }
    if (started !== 'outdated' && (await isWritten(context, started))) return 'finished';
  }
}

async function isWritten(context: DeployContext, { metadata }: StackRelease): Promise<boolean> {
  for (; ; await context.world.timers.sleep(pollMs)) {
    const { status = {} } = await context.client.json<StackRelease>({ path: stackReleasePath(context, metadata.name) });
    const outcome = outcomeOf(context, status);
    if (outcome !== undefined) return outcome;
  }
}

/**
 * Whether the objects are written, or undefined while that is open. False if the release was planned for an earlier
 * state. Throws if it has ended before its rollout.
 */
function outcomeOf({ terminal }: DeployContext, status: StackReleaseStatus): boolean | undefined {
  const { finishedAt, message, output = [], phase, rolloutStartedAt } = status;
  if ((finishedAt ?? rolloutStartedAt) === undefined) return undefined;
  for (const { isWarning, text } of output) (isWarning ? terminal.error : terminal.line)(text);
  if (rolloutStartedAt === undefined && phase !== 'Outdated') throw new Error(message);
  return rolloutStartedAt !== undefined;
}
