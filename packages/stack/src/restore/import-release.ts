// An import into a volume of a stack as a StackRelease, so that no other release changes the data meanwhile.
import { formatTime } from '@berth/api';
import type { StackReleaseStatus } from '@berth/api/stack';
import { restoresPath } from '@berth/client';
import { stackMembers } from '../cluster/stack-kinds.ts';
import { created } from '../cluster/stack-objects.ts';
import { isWorkload } from '../records/release-content.ts';
import { concludeRecord } from '../records/release-history.ts';
import { recordRestore } from '../releases/release-recording.ts';
import type { ImportRequest } from '../releases/release-request.ts';
import { type ReleasePorts, ReleaseRun, type StatusChange } from '../releases/release-run.ts';
import { awaitCompletion, RestoreCancelled } from './restore-progress.ts';

const messageLengthMax = 2_000;

/** Each step is safe to repeat, so a new leader begins again. It rejects only if the status cannot be stored. */
export async function carryOutImport(
  ports: ReleasePorts,
  request: ImportRequest,
  status: StackReleaseStatus,
): Promise<void> {
  const run = new ReleaseRun(ports, request, status);
  await run.save({ phase: 'RestoringData', importedClaim: request.upload.name });
  const end = await replaceData(run).catch((cause: Error): StatusChange => {
    if (run.isDetached) throw cause;
    const message = cause.message.slice(0, messageLengthMax);
    return cause instanceof RestoreCancelled
      ? { phase: 'Cancelled', message }
      : { phase: 'Failed', message, error: message };
  });
  await run.save({ ...end, finishedAt: formatTime(ports.world.clock.wallMs()) });
}

async function replaceData(run: ReleaseRun<ImportRequest>): Promise<StatusChange> {
  const { context, ports, request } = run;
  const { client, namespace, terminal, world } = context;
  const restore = `import-${ports.id.slice(0, 8)}`;
  if (run.status.restore === undefined) {
    const body = { metadata: { name: restore, generateName: 'import-' }, spec: { claims: [request.upload] } };
    await created(client, { path: restoresPath(namespace), body });
    await run.save({ restore });
  }
  const follower = {
    ...{ reader: client, namespace, terminal },
    sleep: (ms: number) => world.timers.sleep(ms),
    progress: (text: string) => run.change({ message: text === '' ? undefined : text }),
    isCancelled: () => run.isCancelled,
  };
  if (!(await awaitCompletion(follower, restore))) throw new Error(run.status.output?.at(-1)?.text);
  const members = await stackMembers(context);
  // A record without services would be a release to which a rollback could return.
  const release = members.some(isWorkload)
    ? await recordRestore(context, members, request.details, ports.id)
    : undefined;
  await concludeRecord(context, release, { result: 'succeeded' }).catch((error: Error) =>
    terminal.error(`Warning: the release history of this stack cannot be updated: ${error.message}`),
  );
  return { phase: 'Succeeded', message: undefined, release };
}
