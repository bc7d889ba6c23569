import type { PersistentVolumeClaim } from '@berth/api';
import {
  type BackupContents,
  omittedHostPaths,
  type Restore,
  restoredDataLines,
  restoresPath,
} from '@berth/api/backup';
import type { ApiClient } from '../client/api-client.ts';

/** The host directories of these claims, which have their names in the backup. */
export function directoriesOf({ hostPaths = {} }: BackupContents, claims: readonly string[]): readonly string[] {
  return [...new Set(Object.entries(hostPaths).flatMap(([claim, own]) => (claims.includes(claim) ? own : [])))];
}

/** What the user confirms for the host directories of these claims. */
export function plannedDirectories(contents: BackupContents, claims: readonly string[]): readonly string[] {
  return directoriesOf(contents, claims).map(
    (path) =>
      `the directory ${path} will be restored: files that it has now move to ${path}.before-restore-ID. Add "**/*.before-restore-*" to .dockerignore and .gitignore`,
  );
}

/** Names each host path that the saved workloads write to, and that a restore in the namespace `into` leaves as it is. */
export function omittedPathWarnings({ namespace, objects }: BackupContents, into: string): readonly string[] {
  const effect =
    into === namespace.metadata.name
      ? 'its data will not be restored'
      : 'pods of the copy can write to the files of the source';
  return omittedHostPaths(objects).map((path) => `the host path ${path} is not in the backup, so ${effect}`);
}

/** The results for claims that have got their data. A directory is named once, and only if its node has reported it. */
export async function restoredLines(
  client: ApiClient,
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
    const claim = await client.json<PersistentVolumeClaim>({
      path: `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`,
    });
    const directories = items
      .filter(({ spec }) => spec.claims.some((each) => each.source === source))
      .flatMap(({ status }) => status?.claims?.find((each) => each.name === name)?.hostDirectories ?? []);
    lines.push(...restoredDataLines(claim, directories));
  }
  return [...new Set(lines)];
}
