// A restore of a stack's data as a StackRelease. A new leader repeats the phase in the status.
import { type ApiObject, formatTime, type JsonClient } from '@berth/api';
import { isReleaseFinished, type ReleasePhase, type StackReleaseStatus } from '@berth/api/stack';
import type { RestoreClient } from '@berth/client';
import { contentKey } from '../cluster/content-versions.ts';
import { stackMembers } from '../cluster/stack-kinds.ts';
import { concludeRecord } from '../records/release-history.ts';
import { stackNameOf } from '../releases/later-workloads.ts';
import { refusalFor } from '../releases/release-gate.ts';
import { recordRestore } from '../releases/release-recording.ts';
import type { RestoreRequest } from '../releases/release-request.ts';
import { type ReleasePorts, ReleaseRun, type StatusChange } from '../releases/release-run.ts';
import { restoredData, reviewRestore } from '../review/plan-review.ts';
import {
  type RestoreOrder,
  type RestorePorts,
  replaceData,
  unlockRestored,
  writeRestored,
} from './restore-execution.ts';
import { planRestore } from './restore-plan.ts';
import { awaitSwitch, RestoreCancelled } from './restore-progress.ts';

type Run = ReleaseRun<RestoreRequest<RestoreOrder>>;

const messageLengthMax = 2_000;

/** Continues from `status` until the release has ended. It rejects only if the status cannot be stored. */
export async function carryOutRestore(
  ports: ReleasePorts & Pick<RestorePorts, 'sha256'>,
  stored: RestoreRequest,
  status: StackReleaseStatus,
): Promise<void> {
  const request = stored as RestoreRequest<RestoreOrder>;
  const run = new ReleaseRun(ports, request, status);
  const { client, namespace, terminal, world } = run.context;
  const steps: RestorePorts = {
    ...{ client: withHistory(client), reader: client, namespace, terminal, isManaged: true, sha256: ports.sha256 },
    uuid: () => world.random.uuid(),
    sleep: (ms) => world.timers.sleep(ms),
    progress: (text) => run.change({ message: text === '' ? undefined : text }),
    isCancelled: () => run.isCancelled,
  };
  while (!isReleaseFinished(run)) {
    const change = await nextStep(run, steps).catch((cause: Error): StatusChange => {
      if (run.isDetached) throw cause;
      const message = cause.message.slice(0, messageLengthMax);
      return cause instanceof RestoreCancelled
        ? { phase: 'Cancelled', message }
        : { phase: 'Failed', message, error: message };
    });
    const isEnd = isReleaseFinished({ status: { phase: change.phase as ReleasePhase } });
    if (isEnd && run.status.release !== undefined)
      await concludeRecord(run.context, run.status.release, {
        result: change.phase === 'Succeeded' ? 'succeeded' : 'failed',
      }).catch((error: Error) =>
        terminal.error(`Warning: the release history of this stack cannot be updated: ${error.message}`),
      );
    await run.save({ ...change, ...(isEnd && { finishedAt: formatTime(world.clock.wallMs()) }) });
  }
}

/** The leader's own review. It precedes the first phase, because a restore that has begun changes its own findings. */
async function begin({ context, request: { details, restore } }: Run, ports: RestorePorts): Promise<StatusChange> {
  const { restorations } = await planRestore(ports.client, restore.content);
  const review = await reviewRestore(
    context,
    restorations.map(({ past }) => past as unknown as ApiObject),
  );
  const findings = [...review.findings, restoredData(details.restoreOf ?? '', context.stack)];
  const refusal = refusalFor({ findings }, details);
  if (refusal !== undefined) throw new Error(refusal);
  return { phase: 'RestoringData', backup: details.restoreOf };
}

async function nextStep(run: Run, ports: RestorePorts): Promise<StatusChange> {
  const { details, restore: order } = run.request;
  // The step has printed the cause.
  const after = (hasSucceeded: boolean, phase: ReleasePhase): StatusChange =>
    hasSucceeded
      ? { phase, message: undefined }
      : { phase: 'Failed', message: run.status.output?.findLast(({ isWarning }) => isWarning)?.text };
  if (run.status.phase === undefined) return await begin(run, ports);
  if (run.status.phase === 'Unlocking')
    return after(await unlockRestored(ports, order, run.status.restore), 'Succeeded');
  if (run.status.phase === 'RestoringData') {
    const restore = run.status.restore ?? (await replaceData(ports, order));
    await run.save({ restore });
    return after(restore === undefined || (await awaitSwitch(ports, restore)), 'Applying');
  }
  const planned = await planRestore(ports.client, order.content);
  const isWritten = await writeRestored(ports, order, planned, run.status.restore);
  // The backup has records too, so this one is written after them.
  const saved = new Set(order.content.objects.map(({ past }) => contentKey(past as unknown as ApiObject)));
  const isWhole = order.content.objects.some(
    ({ past }) => past['kind'] !== 'PersistentVolumeClaim' && stackNameOf(past),
  );
  const members = (await stackMembers(run.context)).filter((each) => !isWhole || saved.has(contentKey(each)));
  run.change({ release: await recordRestore(run.context, members, details, run.ports.id) });
  return after(isWritten, 'Unlocking');
}

function withHistory(client: JsonClient, at?: string): RestoreClient {
  return {
    json: (request) => client.json(at === undefined ? request : { ...request, query: { ...request.query, at } }),
    asOf: (moment) => withHistory(client, moment),
  };
}
