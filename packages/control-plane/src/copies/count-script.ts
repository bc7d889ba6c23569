// Joins the scripts of the database kinds into the one that counts rows in the container of a server.
import { globSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { manyRows, shellWord } from '@berth/api';
import { countedKinds, type DatabaseKind, databaseScriptBase } from '@berth/api/databases';

/** Linux cuts the name of a process after this many bytes. */
const processNameLength = 15;

const read = (path: string): string => readFileSync(new URL(path, databaseScriptBase), 'utf8');

function branchOf({ name, programs }: DatabaseKind): string {
  const statements = globSync('*.sql', { cwd: new URL(name, databaseScriptBase) }).map(
    (file) => `${basename(file, '.sql').replaceAll('-', '_')}_sql=${shellWord(read(`${name}/${file}`))}`,
  );
  const names = programs.map((program) => shellWord(program.slice(0, processNameLength)));
  return [`if runs ${names.join(' ')}; then`, 'echo S', ...statements, read(`${name}/count.sh`), 'exit', 'fi'].join(
    '\n',
  );
}

/**
 * Its argument is the time limit in seconds. It prints the lines of `parseTableCounts`, or nothing in a container without
 * such a server.
 */
export const countScript: string = [
  `many_rows=${manyRows}`,
  read('count-prelude.sh'),
  ...countedKinds().map(branchOf),
].join('\n');
