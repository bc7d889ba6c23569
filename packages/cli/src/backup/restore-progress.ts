import type { PersistentVolumeClaim } from '@berth/api';
import {
  annotationsOf,
  findObject,
  isRestoreFinished,
  isRestoreRetrying,
  isRestoreSwitched,
  type Restore,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreProgressAnnotation,
  restoresPath,
} from '@berth/api/backup';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { objectPath, type TargetRestoration } from '../restore/restoration.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { pollMs, progressLines } from './backups.ts';
import { restoredLines } from './restored-directories.ts';

/** Short, because the application is down from the switch until the objects are written. */
const restorePollMs = 100;

/** Resolves with false if the Restore has failed, is retrying after a failure, or was deleted. */
async function follow(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  started: Restore,
  isReached: (restore: Restore) => boolean,
): Promise<boolean> {
  const { name, namespace = '' } = started.metadata;
  const progress = progressLines(terminal, world);
  for (;;) {
    const path = `${restoresPath(namespace)}/${name}`;
    const restore = (await findObject(client.withRetries(world), path)) as Restore | undefined;
    const hasSucceeded = restore !== undefined && (restore.status?.phase === 'Completed' || isReached(restore));
    if (hasSucceeded || restore === undefined || isRestoreFinished(restore) || isRestoreRetrying(restore)) {
      terminal.status('');
      if (!hasSucceeded)
        terminal.error(`restore/${name}: ${restore?.status?.message ?? 'it was deleted before its result was read'}`);
      return hasSucceeded;
    }
    progress(restore.status?.message ?? 'waiting for the leader, which must run this release');
    await world.timers.sleep(restorePollMs);
  }
}

export async function awaitRestore(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  started: Restore,
): Promise<boolean> {
  if (!(await follow(client, terminal, world, started, () => false))) return false;
  for (const line of await restoredLines(client, started.metadata.namespace ?? '', started.spec.claims))
    terminal.line(line);
  return true;
}

/** Resolves with true when the objects are due. A Restore that does not wait for them gets them as soon as it is irreversible. */
export function awaitSwitch(client: ApiClient, terminal: Terminal, world: World, started: Restore): Promise<boolean> {
  const isDue = started.spec.objects ? isRestoreSwitched : ({ status }: Restore) => status?.phase === 'Committing';
  return follow(client, terminal, world, started, isDue);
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
  const restored = new Set<TargetRestoration['target']>();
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
      if (error === undefined) restored.add(target);
      else terminal.error(`claim ${target.name}: ${error}`);
    }
    progress(texts.join(' | '));
  }
  terminal.status('');
  const claims = filled
    .filter(({ target }) => restored.has(target))
    .map(({ desired, target }) => ({ name: target.name, source: annotationsOf(desired)[restoreFromAnnotation] ?? '' }));
  for (const line of await restoredLines(client, filled[0]?.target.namespace ?? '', claims)) terminal.line(line);
  for (const { name } of waiting)
    terminal.line(`claim ${name} has no pod yet: its data is restored before its first pod starts`);
  return isIntact;
}
