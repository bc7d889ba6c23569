// Reads clones of SQLite files, for which application images rarely have a client. Their content is a user's, so it reads
// them without privileges, without a network, and with only their directory in sight.
// It must start in mount and network namespaces of its own. Its argument is that directory, and its input a `SqliteRequest`.
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { DatabaseSync, type SQLOutputValue } from 'node:sqlite';
import { type Database, type Table, valueLengthMax } from '../rows/catalog.ts';

/** Without `tables`, it prints the `Database` of each file. With them, it prints their rows in the first file. */
export interface SqliteRequest {
  readonly files: readonly string[];
  readonly tables?: readonly Table[];
  /** A file has a problem unless all its pages are intact. */
  readonly isChecked?: boolean;
}

const nobody = 65_534;
const corruptCode = 11;
const printedLength = 2 ** 16;

/** The machine's files end up below a directory that only root can enter. */
const confinement = `exec 3<"$0"; chown -hR ${nobody} "$0"; chmod -R u+rwX "$0"
mount -t tmpfs -o mode=755,size=1m tmpfs /mnt; cd /mnt
mkdir files; mkdir -m 700 machine machine/root
mount --no-canonicalize --bind /proc/self/fd/3 files; mount -o remount,bind,nodev,nosuid,noexec files
pivot_root . machine/root`;

/** A virtual table needs a module that only the application has. Of the tables behind it, only one has the user's text. */
const tablesQuery = `select name from pragma_table_list where schema = 'main' and name not glob 'sqlite_*'
  and (type = 'table' or type = 'shadow' and name glob '*_content') order by name`;

const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;
/** It is opened for writing, because SQLite must first recover a file that was captured during a write. */
const open = (file: string): DatabaseSync => new DatabaseSync(`/files/${file}`);

/** Reading the rows passes over the pages of indexes, and the free ones. */
function checkPages(database: DatabaseSync): void {
  let result = 'ok';
  try {
    database.exec('pragma ignore_check_constraints = on');
    result = String(database.prepare('pragma quick_check(1)').get()?.['quick_check']);
  } catch (error) {
    // The check can need a collation or a function that only the application has.
    if ((error as { errcode?: number }).errcode === corruptCode) throw error;
  }
  if (result !== 'ok') throw new Error(`database disk image is malformed: ${result.split('\n').at(-1)}`);
}

function catalogOf(file: string): Database {
  try {
    using database = open(file);
    if (isChecked) checkPages(database);
    const tables = database
      .prepare(tablesQuery)
      .all()
      .map((row): Table => {
        const name = String(row['name']);
        const columns = database.prepare('select name, type, pk from pragma_table_info(?)').all(name);
        return {
          ...{ name, reference: quoted(name) },
          columns: columns.map((each) => ({ name: `${each['name']}`, id: `${each['name']}`, type: `${each['type']}` })),
          key: columns.flatMap((each) => (each['pk'] === 0 ? [] : String(each['name']))),
        };
      });
    return { name: file, tables };
  } catch (error) {
    return { name: file, tables: [], problem: (error as Error).message };
  }
}

function fieldOf(value: SQLOutputValue): string {
  if (value === null) return 'NULL';
  const content = value instanceof Uint8Array ? value : String(value);
  const isPlain = typeof content === 'string' && content.length <= valueLengthMax && !/[\t\n]/.test(content);
  return isPlain ? `v${content}` : `h${hash('sha256', content, 'base64')}`;
}

function printRows(file: string, tables: readonly Table[]): void {
  using database = open(file);
  for (const { columns, reference } of tables) {
    writeFileSync(1, 'T\n');
    const query = `select ${columns.map(({ name }) => quoted(name))} from ${reference} not indexed`;
    let text = '';
    for (const row of database.prepare(query, { readBigInts: true, returnArrays: true }).iterate()) {
      text += `${(row as unknown as SQLOutputValue[]).map(fieldOf).join('\t')}\n`;
      if (text.length < printedLength) continue;
      writeFileSync(1, text);
      text = '';
    }
    writeFileSync(1, text);
  }
  writeFileSync(1, 'E\n');
}

const { files, isChecked, tables } = JSON.parse(readFileSync(0, 'utf8')) as SqliteRequest;
execFileSync('sh', ['-ec', confinement, process.argv[2] ?? '']);
process.chdir('/');
process.setgroups?.([]);
process.setgid?.(nobody);
process.setuid?.(nobody);
try {
  if (tables === undefined) writeFileSync(1, JSON.stringify(files.map(catalogOf)));
  else printRows(files[0] ?? '', tables);
} catch (error) {
  writeFileSync(2, (error as Error).message);
  process.exitCode = 1;
}
