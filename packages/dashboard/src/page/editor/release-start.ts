import type { StackRelease } from '@berth/api/internal';
import { beginDeploy, type CheckedPlan, type DeployContext, finishDeploy } from '@berth/compose';
import { awaitTurn, stackReleasePath, submitRelease } from '@berth/compose/internal';

/** As in the command, for the wait for another release and for the rollout. */
const timeoutSeconds = 600;
const pollMs = 200;

/** What a deploy or rollback with `--no-wait` does. Resolves when the cluster has written the objects. */
export async function startRelease(context: DeployContext, prepare: () => Promise<CheckedPlan>): Promise<void> {
  for (;;) {
    const turn = await awaitTurn(context, timeoutSeconds);
    const checked = await prepare();
    const started = turn && (await submitRelease(context, { ...checked, wait: false }, { ...turn, timeoutSeconds }));
    if (started === undefined || started === 'refused') {
      // Another server is still of 0.4.0, or the user's role lacks the kind.
      const { deferred, plan } = await beginDeploy(context, checked, { wait: false });
      return await finishDeploy(context, plan, deferred);
    }
    if (started !== 'outdated' && (await isWritten(context, started))) return;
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
