// What Git and the file system say of the path of a bind mount. A conversion cannot wait, so all calls are synchronous.
import { spawnSync } from 'node:child_process';
import { hash, randomUUID } from 'node:crypto';
import { closeSync, existsSync, lstatSync, openSync, readdirSync, readlinkSync, readSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { absentFile, type FileVersion, versionDigits } from '@berth/api/stack';
import type { MountedFiles } from '@berth/compose';
import { fileDigest } from './directory-copies.ts';

/** After this time or this much output, Git counts as unable to answer. */
const gitLimits = { timeout: 60_000, maxBuffer: 512 * 2 ** 20 } as const;
/** An older version of a file counts as the service's own. */
const commitsMax = 200;
/** As in Git, a file is binary if it has a zero byte this near to its start. */
const headBytes = 8_000;
/** A directory with such a file belongs to PostgreSQL, MySQL, MariaDB, MongoDB, Redis, LevelDB, RocksDB or LMDB. */
const databaseFile =
  /^(?:PG_VERSION|ibdata1|aria_log_control|WiredTiger|dump\.rdb|.+\.aof(?:\.manifest)?|MANIFEST-\d+|data\.mdb)$/;
const salt = randomUUID();

const digestOf = (content: string | Uint8Array): string => hash('sha256', content).slice(0, versionDigits);

/** Undefined unless the path is a file or a directory that the user can read. */
export function mountedFiles(given: string): MountedFiles | undefined {
  const root = ifReadable(() => realpathSync(given));
  const stats = root === undefined ? undefined : lstatSync(root, { bigint: true });
  if (root === undefined || stats === undefined || !(stats.isFile() || stats.isDirectory())) return undefined;
  const [directory, file] = stats.isFile() ? [dirname(root), basename(root)] : [root, ''];
  const git = (args: readonly string[], input = ''): Buffer | undefined => {
    const { status, stdout } = spawnSync('git', ['-C', directory, '--no-optional-locks', ...args], {
      input,
      ...gitLimits,
    });
    return status === 0 ? stdout : undefined;
  };
  const spec = (name: string): string => `:(literal)${name || file || '.'}`;
  const listed = (...options: readonly string[]): readonly string[] | undefined => {
    const output = git(['ls-files', '-z', ...options, '--', spec('')]);
    return output && [...new Set(output.toString().split('\0').slice(0, -1))].map((name) => (file ? '' : name));
  };
  const known = isInRepository(directory) ? listed('--recurse-submodules') : undefined;
  const versionOf = once((name: string) => versionAt(join(root, name)));
  const modified = once(() => new Set(listed('--modified')));
  const blobVersion = (mode = '', id = ''): FileVersion => {
    const content = git(['cat-file', 'blob', id]);
    return content ? digestOf(content) + (mode === '120000' ? 'l' : mode === '100755' ? 'x' : '') : absentFile;
  };
  return {
    isInGit: known !== undefined,
    tracked: (known ?? []).filter((name) => versionOf(name) !== absentFile),
    untracked: once(() => {
      const names = known ? (listed('--others', '--exclude-standard') ?? []) : file ? [''] : namesBelow(root);
      return withoutDatabases(root, names).flatMap((name) => {
        const own = ifReadable(() => lstatSync(join(root, name)));
        return own?.isFile() || own?.isSymbolicLink() ? { name, bytes: own.size } : [];
      });
    }),
    ignored(names) {
      if (known === undefined || names.length === 0) return [];
      const input = names.map((name) => `./${name || file}\0`).join('');
      const found = new Set(git(['check-ignore', '-z', '--stdin'], input)?.toString().split('\0'));
      return names.filter((name) => found.has(`./${name || file}`));
    },
    versionOf,
    stagedVersionOf(name) {
      if (!modified(undefined).has(name)) return versionOf(name);
      return blobVersion(...(String(git(['ls-files', '--stage', '--', spec(name)])).split(' ') as [string, string]));
    },
    historyOf: once((name: string) => {
      const log = git(['log', `-${commitsMax}`, '--format=', '--raw', '--no-abbrev', '-m', '--', spec(name)]) ?? '';
      const changes = [...log.toString().matchAll(/^:\d+ (1\d+) \w+ (\w+)/gm)];
      const isWhole =
        changes.length < commitsMax && String(git(['rev-parse', '--is-shallow-repository'])) === 'false\n';
      return { versions: changes.map(([, mode, id]) => blobVersion(mode, id)), isComplete: isWhole };
    }),
    isBinary: (name) => headOf(join(root, name)).includes(0),
    inode: file && !isSqlite(root) ? String(stats.ino) : undefined,
    digestOf: (value, { isPrivate }) => digestOf(JSON.stringify([value, isPrivate && salt])),
  };
}

function isInRepository(directory: string): boolean {
  if (process.env['GIT_DIR'] || existsSync(join(directory, '.git'))) return true;
  return directory !== dirname(directory) && isInRepository(dirname(directory));
}

function versionAt(path: string): FileVersion {
  const version = ifReadable(() => {
    const stats = lstatSync(path);
    if (stats.isSymbolicLink()) return `${digestOf(readlinkSync(path))}l`;
    return stats.isFile() ? fileDigest(path, stats.size) + (stats.mode & 0o100 ? 'x' : '') : undefined;
  });
  return version ?? absentFile;
}

function namesBelow(directory: string): readonly string[] {
  const entries = ifReadable(() => readdirSync(directory, { withFileTypes: true })) ?? [];
  return entries
    .filter(({ name }) => name !== '.git')
    .flatMap((entry) =>
      entry.isDirectory() ? namesBelow(join(directory, entry.name)).map((name) => `${entry.name}/${name}`) : entry.name,
    );
}

/** A single file from another server would destroy a database, also if it replaces none. */
function withoutDatabases(root: string, names: readonly string[]): readonly string[] {
  const directories = names.flatMap((name) => (databaseFile.test(basename(name)) ? `${dirname(name)}/` : []));
  return names.filter(
    (name) =>
      !directories.some((each) => each === './' || name.startsWith(each)) &&
      !isSqlite(join(root, name.replace(/-(?:journal|shm|wal)$/, ''))),
  );
}

function isSqlite(path: string): boolean {
  return headOf(path).toString('latin1', 0, 16) === 'SQLite format 3\0';
}

function headOf(path: string): Buffer {
  const head = ifReadable(() => {
    if (!lstatSync(path).isFile()) return undefined;
    const [buffer, file] = [Buffer.alloc(headBytes), openSync(path, 'r')];
    using _file = { [Symbol.dispose]: () => closeSync(file) };
    return buffer.subarray(0, readSync(file, buffer));
  });
  return head ?? Buffer.alloc(0);
}

/** A container that has run on this machine may own the file, or may just have removed it. */
function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (['EACCES', 'EPERM', 'ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? ''))
      return undefined;
    throw error;
  }
}

export function once<K, T>(compute: (key: K) => T): (key?: K) => T {
  const known = new Map<K | undefined, T>();
  return (key) => known.getOrInsertComputed(key, () => compute(key as K));
}
