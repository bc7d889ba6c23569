// Counts the rows of the SQLite files in a directory, which application images rarely have a client for. The files are
// a user's, so it reads them without privileges, without a network, and with only that directory in sight.
// It must start in mount and network namespaces of its own.
import { execFileSync } from 'node:child_process';
import { closeSync, constants, existsSync, lstatSync, opendirSync, openSync, readSync, writeSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { tableLine } from '@berth/api';
import { countedKinds } from '@berth/api/databases';

interface Found {
  /** Relative to the directory. */
  readonly name: string;
  readonly uid: number;
}

/** The search goes level by level, and ends after this many entries. Databases are rarely deep among uploads. */
const entriesMax = 20_000;
const databasesMax = 50;
const header = 'SQLite format 3\0';
const nobody = 65_534;
const root = '/files';
const serverMarkers = countedKinds().flatMap(({ markers }) => markers);

/** The machine's files end up below a directory that only root can enter. */
const confinement = `exec 3<"$0"; mount -t tmpfs -o mode=755,size=1m tmpfs /mnt; cd /mnt
mkdir files; mkdir -m 700 machine machine/root
mount --no-canonicalize --bind /proc/self/fd/3 files; mount -o remount,bind,ro,nodev,nosuid files
pivot_root . machine/root`;

const print = (...fields: Parameters<typeof tableLine>): void => void writeSync(1, tableLine(...fields));

function isDatabase(path: string): boolean {
  const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const start = Buffer.alloc(header.length);
    return start.subarray(0, readSync(file, start)).toString('latin1') === header;
  } finally {
    closeSync(file);
  }
}

function findDatabases(): readonly Found[] {
  const [found, directories]: [Found[], string[]] = [[], ['']];
  let left = entriesMax;
  for (const directory of directories)
    try {
      // The files of these servers are many, and none is of SQLite.
      if (serverMarkers.some((name) => existsSync(`${root}/${directory}${name}`))) continue;
      using entries = opendirSync(`${root}/${directory}`);
      for (let entry = entries.readSync(); entry !== null && left-- > 0; entry = entries.readSync()) {
        const name = directory + entry.name;
        if (entry.isDirectory() && entry.name !== 'node_modules') directories.push(`${name}/`);
        const facts = entry.isFile() ? lstatSync(`${root}/${name}`, { throwIfNoEntry: false }) : undefined;
        if (facts?.size && facts.size % 512 === 0 && isDatabase(`${root}/${name}`))
          found.push({ name, uid: facts.uid });
      }
      if (left <= 0) break;
    } catch (error) {
      // The services of the copy keep changing its files.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  return found.slice(0, databasesMax);
}

/** A database without a journal is not in use, and SQLite could not create the files that it would need to lock it. */
function open({ name }: Found): DatabaseSync {
  const url = pathToFileURL(`${root}/${name}`);
  if (!['wal', 'journal'].some((suffix) => existsSync(`${root}/${name}-${suffix}`))) url.search = 'immutable=1';
  return new DatabaseSync(url, { readOnly: true, timeout: 1_000 });
}

function attempt<T>(name: string, work: () => T): readonly T[] {
  try {
    return [work()];
  } catch (error) {
    writeSync(2, `${name}: ${(error as Error).message}\n`);
    return [];
  }
}

/** Virtual tables need modules that only the application has, and their shadow tables are no user's data. */
const tablesQuery = `select name from pragma_table_list where schema = 'main' and type = 'table' and name not like 'sqlite\\_%' escape '\\'`;

print('S');
execFileSync('sh', ['-ec', confinement, process.argv[2] ?? '']);
process.chdir('/');
const files = findDatabases();
for (const { name } of files) print('D', name);
print('E');
const user = files.find(({ uid }) => uid !== 0)?.uid ?? nobody;
process.setgroups?.([]);
process.setgid?.(nobody);
process.setuid?.(user);
const tables = files.flatMap((file) =>
  attempt(file.name, () => {
    const database = open(file);
    const names = database
      .prepare(tablesQuery)
      .all()
      .map((row) => String(row['name']));
    for (const name of names) print('T', file.name, name);
    print('L', file.name);
    return names.map((name) => ({ database, file: file.name, name }));
  }).flat(),
);
for (const query of ['select -count(*) as n from (select 1 from TABLE limit 1)', 'select count(*) as n from TABLE'])
  for (const { database, file, name } of tables)
    attempt(file, () => {
      const row = database.prepare(query.replace('TABLE', () => `"${name.replaceAll('"', '""')}"`)).get();
      print('C', file, name, Number(row?.['n']));
    });
