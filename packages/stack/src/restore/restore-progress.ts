// Waits for the data of a restore.

import type { JsonClient, PersistentVolumeClaim } from '@berth/api';
import {
  isRestoreFinished,
  isRestoreRetrying,
  isRestoreSwitched,
  type Restore,
  restoredDataLines,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreProgressAnnotation,
} from '@berth/api/backup';
import { found, restoresPath } from '@berth/client';
import { beginRemoval } from '../cluster/stack-objects.ts';
import type { RestoreWriter } from './restoration.ts';

export interface RestoreFollower extends Pick<RestoreWriter, 'terminal'> {
  /** It repeats a request during a restart of the servers. */
  readonly reader: JsonClient;
  readonly namespace: string;
  sleep(ms: number): Promise<void>;
  /** Shows what the restore waits for. An empty text ends that. */
  progress(text: string): void;
  isCancelled(): boolean;
}

export type FilledClaim = Restore['spec']['claims'][number];

/** A user has cancelled the release of a restore, and its data is as before. */
export class RestoreCancelled extends Error {}

/** Short, because the application is down from the switch until the objects are written. */
const restorePollMs = 100;
const claimPollMs = 250;

/** Resolves with false if the Restore has failed, is retrying after a failure, or was deleted. */
async function follow(
  { namespace, progress, reader, sleep, terminal }: RestoreFollower,
  name: string,
  isReached: (restore: Restore) => Promise<boolean> | boolean,
): Promise<boolean> {
  for (;;) {
    const restore = await found<Restore>(reader, `${restoresPath(namespace)}/${name}`);
    const hasSucceeded = restore !== undefined && (restore.status?.phase === 'Completed' || (await isReached(restore)));
    if (hasSucceeded || restore === undefined || isRestoreFinished(restore) || isRestoreRetrying(restore)) {
      progress('');
      if (!hasSucceeded)
        terminal.error(`restore/${name}: ${restore?.status?.message ?? 'it was deleted before its result was read'}`);
      return hasSucceeded;
    }
    progress(restore.status?.message ?? 'waiting for the leader, which must run this release');
    await sleep(restorePollMs);
  }
}

/** Deletes a Restore that has changed no data yet, if the user has cancelled it. Only then does it reject. */
async function checkCancelled({ isCancelled, namespace, reader }: RestoreFollower, restore: Restore): Promise<false> {
  const { name, resourceVersion } = restore.metadata;
  if (!isCancelled() || restore.status?.phase === 'Committing' || isRestoreFinished(restore)) return false;
  const path = `${restoresPath(namespace)}/${name}`;
  await beginRemoval(reader, path, { preconditions: { resourceVersion } });
  const left = await found<Restore>(reader, path);
  if (left !== undefined && left.metadata.deletionTimestamp === undefined) return false;
  throw new RestoreCancelled('it was cancelled before the data was replaced');
}

export async function awaitRestore(follower: RestoreFollower, name: string): Promise<boolean> {
  const { namespace, reader, terminal } = follower;
  if (!(await follow(follower, name, () => false))) return false;
  const restore = await found<Restore>(reader, `${restoresPath(namespace)}/${name}`);
  for (const line of await restoredLines(reader, namespace, restore?.spec.claims ?? [])) terminal.line(line);
  return true;
}

/** Resolves with true when a Restore without objects has completed. */
export function awaitCompletion(follower: RestoreFollower, name: string): Promise<boolean> {
  return follow(follower, name, (each) => checkCancelled(follower, each));
}

/** Resolves with true when the objects are due. A Restore that does not wait for them gets them as soon as it is irreversible. */
export function awaitSwitch(follower: RestoreFollower, name: string): Promise<boolean> {
  const isDue = (each: Restore) => (each.spec.objects ? isRestoreSwitched(each) : each.status?.phase === 'Committing');
  return follow(follower, name, async (each) => (await checkCancelled(follower, each)) || isDue(each));
}

/** Resolves with false if a claim could not be filled. */
export async function awaitData(
  { namespace, progress, reader, sleep, terminal }: RestoreFollower,
  filled: readonly FilledClaim[],
  podWaitMs: number,
): Promise<boolean> {
  const waiting = new Set(filled);
  const restored: FilledClaim[] = [];
  let isIntact = true;
  for (let idleMs = 0; waiting.size > 0 && idleMs < podWaitMs; idleMs += claimPollMs) {
    await sleep(claimPollMs);
    const texts: string[] = [];
    for (const claim of waiting) {
      const { metadata, spec } = await reader.json<PersistentVolumeClaim>({ path: claimPath(namespace, claim.name) });
      const {
        [restoreErrorAnnotation]: error,
        [restoreFromAnnotation]: source,
        [restoreProgressAnnotation]: text,
      } = metadata.annotations ?? {};
      if (spec?.volumeName !== undefined) idleMs = -claimPollMs;
      if (error === undefined && source !== undefined) {
        texts.push(
          `${claim.name}: ${text ?? (spec?.volumeName === undefined ? 'waiting for its first pod' : 'waiting')}`,
        );
        continue;
      }
      waiting.delete(claim);
      isIntact &&= error === undefined;
      if (error === undefined) restored.push(claim);
      else terminal.error(`claim ${claim.name}: ${error}`);
    }
    progress(texts.join(' | '));
  }
  progress('');
  for (const line of await restoredLines(
    reader,
    namespace,
    filled.filter((each) => restored.includes(each)),
  ))
    terminal.line(line);
  for (const { name } of waiting)
    terminal.line(`claim ${name} has no pod yet: its data is restored before its first pod starts`);
  return isIntact;
}

function claimPath(namespace: string, name: string): string {
  return `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`;
}

/** The results for claims that have got their data. A directory is named once, and only if its node has reported it. */
async function restoredLines(
  client: JsonClient,
  namespace: string,
  restored: Restore['spec']['claims'],
): Promise<readonly string[]> {
  if (restored.length === 0) return [];
  const lines: string[] = [];
  // A role may allow restores by annotation alone.
  const { items } = await client
    .json<{ readonly items: readonly Restore[] }>({ path: restoresPath(namespace) })
    .catch(() => ({ items: [] }));
  for (const { name, source } of restored) {
    const claim = await client.json<PersistentVolumeClaim>({ path: claimPath(namespace, name) });
    const states = items
      .filter(({ spec }) => spec.claims.some((each) => each.source === source))
      .flatMap(({ status }) => status?.claims?.find((each) => each.name === name) ?? []);
    lines.push(...(states.length === 0 ? [undefined] : states).flatMap((state) => restoredDataLines(claim, state)));
  }
  return [...new Set(lines)];
}
