import { type BackupContents, omittedHostPaths } from '@berth/api/backup';

/** The host directories of these claims, which have their names in the backup. */
export function directoriesOf({ hostPaths = {} }: BackupContents, claims: readonly string[]): readonly string[] {
  return [...new Set(Object.entries(hostPaths).flatMap(([claim, own]) => (claims.includes(claim) ? own : [])))];
}

/** What the user confirms for the host directories of these claims. */
export function plannedDirectories(contents: BackupContents, claims: readonly string[]): readonly string[] {
  return directoriesOf(contents, claims).map(
    (path) =>
      `${path} will be restored: all that it contains now moves to ${path}.before-restore-ID. Add "**/*.before-restore-*" to .dockerignore and .gitignore`,
  );
}

/** Names each mount that the saved workloads write to, and that a restore in the namespace `into` leaves as it is. */
export function omittedPathWarnings(
  { namespace, objects, omissions = [] }: BackupContents,
  into: string,
): readonly string[] {
  return [...new Set([...omittedHostPaths(objects), ...omissions.map(({ source }) => source)])].map((source) => {
    if (!source.startsWith('/')) return `${source} is not in the backup, so its data will not be restored`;
    const effect = into === namespace.metadata.name ? 'its data will not be restored' : 'the copy cannot write to it';
    return `the host path ${source} is not in the backup, so ${effect}`;
  });
}
