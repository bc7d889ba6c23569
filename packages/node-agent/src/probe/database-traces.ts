import { lstat, opendir, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type DatabaseKind, databaseKinds } from '@berth/api/databases';

/** What shows that a container may start a database server, before it has done so. */
interface DatabaseTraces {
  /** It has the program of a server. */
  readonly hasProgram: boolean;
  /** The mount has a data directory of such a server. */
  readonly hasFiles: boolean;
}

const usualPath = ['/usr/bin', '/usr/sbin', '/usr/local/bin', '/usr/libexec'];
/** PostgreSQL's image keeps its files in `18/docker` below its volume. Larger or deeper trees are searched in part. */
const depthMax = 2;
const entriesMax = 64;

const exists = (path: string): Promise<boolean> =>
  lstat(path).then(
    () => true,
    () => false,
  );

/** `pid` is a process of the container, and `mountPath` a path in it. `wanted` replaces the markers of the kinds. */
export async function databaseTraces(
  pid: number,
  mountPath?: string,
  wanted?: readonly string[],
): Promise<DatabaseTraces> {
  const root = `/proc/${pid}/root`;
  const variables = (await readFile(`/proc/${pid}/environ`, 'utf8').catch(() => '')).split('\0');
  const own =
    variables
      .find((each) => each.startsWith('PATH='))
      ?.slice('PATH='.length)
      .split(':') ?? [];
  const kinds: DatabaseKind[] = [];
  for (const kind of databaseKinds) {
    const paths = [...own, ...usualPath, ...(await versionedDirectories(root, kind))]
      .slice(0, entriesMax)
      .flatMap((each) => kind.programs.map((name) => join('/', each, name)));
    if ((await Promise.all(paths.map((path) => exists(root + path)))).includes(true)) kinds.push(kind);
  }
  const markers = wanted ?? kinds.flatMap((kind) => kind.markers);
  const hasProgram = kinds.length > 0;
  if (!hasProgram || mountPath === undefined) return { hasProgram, hasFiles: false };
  return { hasProgram, hasFiles: await hasMarker(root + join('/', mountPath), markers, depthMax) };
}

async function versionedDirectories(root: string, { versionsDirectory }: DatabaseKind): Promise<readonly string[]> {
  if (versionsDirectory === undefined) return [];
  const versions = await readdir(join(root, versionsDirectory)).catch(() => []);
  return versions.map((each) => join(versionsDirectory, each, 'bin'));
}

async function hasMarker(directory: string, markers: readonly string[], depth: number): Promise<boolean> {
  for (const marker of markers) if (await exists(join(directory, marker))) return true;
  const entries = depth === 0 ? undefined : await opendir(directory).catch(() => undefined);
  let count = 0;
  for await (const entry of entries ?? []) {
    if (entry.isDirectory() && (await hasMarker(join(directory, entry.name), markers, depth - 1))) return true;
    count += 1;
    if (count === entriesMax) break;
  }
  return false;
}
