import { type BackupContents, omittedHostPaths } from '@berth/api/backup';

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
