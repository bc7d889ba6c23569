import type { JsonClient } from '@berth/api';
import { hasVerdict, type StackCopy, type StackRelease } from '@berth/api/stack';
import {
  acceptanceOf,
  acceptancesOf,
  awaitTurn,
  type CurrentSettings,
  type DeployContext,
  decide,
  findingText,
  haveSettingsChanged,
  keepVersion,
  notPrepared,
  type ReleaseDetails,
  type ReleaseRequest,
  type ReviewedPlan,
  type ReviewRequest,
  reviewPlan,
  type StackPlan,
  type StackReview,
  settingsStamp,
  stackCommandLine,
  stackCopyPath,
  stackReleasePath,
  submitCopy,
  submitRelease,
  type Turn,
} from '@berth/stack';
import { messageOf } from '../cluster/api-request.ts';
import { pause } from '../cluster/use-task.ts';
import { isUnanswered, UnknownResult } from '../cluster/write-result.ts';
import { isReviewedPlan, type ShownPlan } from '../model/reviewed-plan.ts';

/** As in the command, for the wait for another release and for the rollout. */
const timeoutSeconds = 600;
const pollMs = 200;
/** After this time, a request without a reply fails. */
const repeatMs = 30_000;

export type ValidPlan = StackReview & { readonly checked: NonNullable<ReviewedPlan['checked']> };

/** Reviews a plan, and throws if it has an obstacle. */
export async function validPlan(context: DeployContext, plan: StackPlan, request?: ReviewRequest): Promise<ValidPlan> {
  const { checked, ...review } = await reviewPlan(context, plan, request);
  if (checked === undefined) throw notPrepared(decide(review).obstacles.map(findingText));
  return { ...review, checked };
}

/** Repeats a request without a reply, as the command does. The shared code expects that a request may arrive twice. */
export function patientClient(client: JsonClient): JsonClient {
  return {
    async json(request) {
      for (const endMs = Date.now() + repeatMs; ; await pause(pollMs))
        try {
          return await client.json(request);
        } catch (error) {
          if (!isUnanswered(error) || Date.now() >= endMs) throw error;
        }
    },
  };
}

interface Reviewed {
  readonly shown: ShownPlan;
  /** The settings with which the file was read. A rollback does not depend on them. */
  readonly stored?: CurrentSettings | undefined;
}

/**
 * What a deploy or rollback with `--no-wait` does, after the user has accepted `shown`. Resolves when the cluster has
 * written the objects. `outdated`: nothing was written, because the plan is no longer the one that was shown. Throws
 * `UnknownResult` if the release may have begun.
 */
export async function startRelease(
  context: DeployContext,
  reviewed: Reviewed,
  prepare: () => Promise<ValidPlan>,
): Promise<'finished' | 'outdated'> {
  const { request, turn } = await prepared(context, reviewed, prepare).catch((error: unknown) => {
    throw isUnanswered(error) ? notPrepared([messageOf(error)]) : error;
  });
  if (request === undefined) return 'outdated';
  const started = await submitRelease(context, request, { ...turn, timeoutSeconds });
  return started !== 'outdated' && (await isWritten(context, started)) ? 'finished' : 'outdated';
}

/** There is no request if the user has to review again. */
async function prepared(
  context: DeployContext,
  { shown, stored }: Reviewed,
  prepare: () => Promise<ValidPlan>,
): Promise<{ readonly turn: Turn; readonly request?: ReleaseRequest }> {
  const turn = await awaitTurn(context, timeoutSeconds);
  const planned = await prepare();
  const { checked } = planned;
  const stamp = checked.plan.returnsTo ? undefined : settingsStamp(stored?.secret);
  const { accepted, open } = decide(planned, { accepted: shown.findings.map(acceptanceOf) });
  if (open.length > 0 || !isReviewedPlan(shown, planned) || (await haveSettingsChanged(context, stamp)))
    return { turn };
  const rehearsal = stored?.settings.rehearses ? await rehearse(context, { ...checked, wait: true }) : undefined;
  if (stored !== undefined) await keepVersion(context, stored);
  const details = {
    rehearsal,
    settingsVersion: stored?.version,
    ...(accepted.length > 0 && { accepted: acceptancesOf(accepted) }),
  };
  return { turn, request: { ...checked, details, wait: false, settingsStamp: stamp } };
}

/** Throws unless the release passes. */
async function rehearse(context: DeployContext, request: ReleaseRequest): Promise<ReleaseDetails['rehearsal']> {
  const { client, stack, terminal, world } = context;
  let copy = await submitCopy(context, request, { timeoutSeconds });
  if (typeof copy === 'string') throw notPrepared([`the release was not rehearsed: ${copy}`]);
  const { name = '' } = copy.metadata;
  terminal.line(`Rehearsing on ${name}, a sealed copy of ${stack} and its data, as its stored settings require`);
  for (; !hasVerdict(copy); copy = await client.json<StackCopy>({ path: stackCopyPath(context, name) }))
    await world.timers.sleep(pollMs);
  const { message, phase, report = [], rollback } = copy.status ?? {};
  if (phase !== 'Passed')
    throw notPrepared([
      `${phase === 'Failed' ? 'the rehearsal has failed' : 'the release was not rehearsed'}: ${message}`,
      ...report.map((line) => `${line.subject} (${line.result}): ${line.text}`),
      `To see the logs, run "${stackCommandLine('rehearse', context)} --keep" in a checkout. To accept an intended loss, deploy from there with --accept-loss TABLE`,
    ]);
  terminal.line('The rehearsal has passed');
  return { copy: name, ...(rollback && { rollback }) };
}

/** False if the release was planned for an earlier state. Throws if it has ended before its rollout. */
async function isWritten(context: DeployContext, { metadata }: StackRelease): Promise<boolean> {
  const { client, terminal, world } = context;
  for (; ; await world.timers.sleep(pollMs)) {
    const { status = {} } = await client
      .json<StackRelease>({ path: stackReleasePath(context, metadata.name) })
      .catch((cause: unknown) => {
        throw new UnknownResult(
          `The cluster has the release and carries it out, but its state cannot be read: ${messageOf(cause)}. The stack's page shows its result.`,
          { cause },
        );
      });
    const { finishedAt, message, output = [], phase, rolloutStartedAt } = status;
    if ((finishedAt ?? rolloutStartedAt) === undefined) continue;
    for (const { isWarning, text } of output) (isWarning ? terminal.error : terminal.line)(text);
    if (rolloutStartedAt === undefined && phase !== 'Outdated') throw new Error(message);
    return rolloutStartedAt !== undefined;
  }
}
