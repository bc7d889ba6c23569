import { isClientError } from '@berth/api';
import { WorkStatus, type World } from '@berth/world';
import type { Logger } from 'pino';
import type { Reporter } from './pod-status-writer.ts';
import { mayRetry, retryPause } from './retry-pause.ts';

/** Retries until the write succeeds or the session ends; the next session reports again. `about` is for the log. */
export async function writeReport(
  { log, world }: { readonly log: Logger; readonly world: Pick<World, 'failures' | 'timers'> },
  { nodeName, signal }: Reporter,
  about: string,
  write: () => Promise<unknown>,
): Promise<void> {
  using status = new WorkStatus('nodeReports', { world, subject: `${nodeName}, ${about}` });
  for (let attempt = 0; !signal.aborted; attempt += 1) {
    try {
      await write();
      return;
    } catch (error) {
      log.warn({ node: nodeName, about, err: error }, "failed to write a node's report");
      if (!mayRetry(error)) return;
      if (!isClientError(error)) status.failed(error);
      await retryPause(world.timers, attempt, signal).catch(() => undefined);
    }
  }
}
