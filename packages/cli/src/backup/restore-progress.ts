import {
  findObject,
  isRestoreFinished,
  isRestoreRetrying,
  type PersistentVolumeClaim,
  type Restore,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreProgressAnnotation,
  restoresPath,
} from '@berth/api';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { objectPath, type TargetRestoration } from '../restore/restoration.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { pollMs, progressLines } from './backups.ts';

/** Resolves with false if the Restore has failed, is retrying after a failure, or was deleted. */
export async function awaitRestore(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  started: Restore,
): Promise<boolean> {
  const { name, namespace = '' } = started.metadata;
  const progress = progressLines(terminal, world);
  let restore: Restore | undefined = started;
  while (restore !== undefined && !isRestoreFinished(restore) && !isRestoreRetrying(restore)) {
    progress(restore.status?.message ?? 'waiting for the leader, which must run this release');
    await world.timers.sleep(pollMs);
    restore = (await findObject(client.withRetries(world), `${restoresPath(namespace)}/${name}`)) as
      | Restore
      | undefined;
  }
  terminal.status('');
  if (restore?.status?.phase !== 'Completed') {
    terminal.error(`restore/${name}: ${restore?.status?.message ?? 'it was deleted before its result was read'}`);
    return false;
  }
  for (const claim of restore.spec.claims) terminal.line(`the data of claim ${claim.name} is restored`);
  return true;
}

/** Short, because pods start again soon after the commit. */
const commitPollMs = 100;

/** Resolves with true once the Restore can no longer be aborted, and with false if the claims keep their data. */
export async function awaitCommit(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  { metadata: { name, namespace = '' } }: Restore,
): Promise<boolean> {
  terminal.line('Custom resources are restored together with the data. If you stop this command, run it again.');
  const progress = progressLines(terminal, world);
  for (;;) {
    const restore = (await findObject(client.withRetries(world), `${restoresPath(namespace)}/${name}`)) as
      | Restore
      | undefined;
    const { message, phase } = restore?.status ?? {};
    if (phase === 'Committing' || phase === 'Completed') return true;
    if (restore === undefined || isRestoreFinished(restore)) {
      terminal.error(`restore/${name}: ${message ?? 'it was deleted'}`);
      return false;
    }
    progress(message ?? 'waiting for the leader');
    await world.timers.sleep(commitPollMs);
  }
}

/** Resolves with false if a claim could not be filled. */
export async function awaitData(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  filled: readonly TargetRestoration[],
  podWaitMs: number,
): Promise<boolean> {
  const progress = progressLines(terminal, world);
  const waiting = new Set(filled.map(({ target }) => target));
  let isIntact = true;
  let activeMs = world.clock.monotonicMs();
  while (waiting.size > 0 && world.clock.monotonicMs() - activeMs < podWaitMs) {
    await world.timers.sleep(pollMs);
    const texts: string[] = [];
    for (const target of waiting) {
      const { metadata, spec } = await client
        .withRetries(world)
        .json<PersistentVolumeClaim>({ path: objectPath(target) });
      const {
        [restoreErrorAnnotation]: error,
        [restoreFromAnnotation]: source,
        [restoreProgressAnnotation]: text,
      } = metadata.annotations ?? {};
      if (spec?.volumeName !== undefined) activeMs = world.clock.monotonicMs();
      if (error === undefined && source !== undefined) {
        texts.push(
          `${target.name}: ${text ?? (spec?.volumeName === undefined ? 'waiting for its first pod' : 'waiting')}`,
        );
        continue;
      }
      waiting.delete(target);
      isIntact &&= error === undefined;
      if (error === undefined) terminal.line(`the data of claim ${target.name} is restored`);
      else terminal.error(`claim ${target.name}: ${error}`);
    }
    progress(texts.join(' | '));
  }
  terminal.status('');
  for (const { name } of waiting)
    terminal.line(`claim ${name} has no pod yet: its data is restored before its first pod starts`);
  return isIntact;
}
