// A server is read with the client in its own container, because only that container has a matching one and the password.
import { text } from 'node:stream/consumers';
import type { TableLock } from '@berth/api/databases';
import type { Database, DatabaseSource, Table } from '../rows/catalog.ts';
import { type ClientLimits, type ClientProcess, clientOutput } from './client-run.ts';

type Variables = Readonly<Record<string, string>>;

/** The container of a running server. */
export interface ServerContainer {
  /** The data directory, as a path in the container. */
  readonly directory: string;
  /** The words of the container's command. */
  readonly command: readonly string[];
  /** Starts a script with any POSIX shell. */
  start(script: string, variables: Variables): Promise<ClientProcess>;
}

/** Runs scripts after `prelude` and the `connect` of a reader. */
export interface ServerShell {
  start(script: string, variables?: Variables): Promise<ClientProcess>;
  output(script: string, input?: string, variables?: Variables): AsyncIterable<Uint8Array>;
  lines(script: string, input?: string, variables?: Variables): Promise<readonly string[]>;
}

/** A table that cannot be used at present. The lock has lasted as long as its `holder` has stayed the same. */
export interface HeldLock extends Pick<TableLock, 'blocks'> {
  readonly database: string;
  readonly table?: string;
  readonly holder: string;
}

export interface LockProbe {
  /** The function `client` gets these for each sample. */
  readonly statements: string;
  /** Further arguments of `client`. */
  readonly options: string;
  locksIn(lines: readonly string[]): readonly HeldLock[];
}

/** What shows that a table, and a row of it, have existed throughout the time between two listings. */
export interface TableSign {
  readonly name: string;
  /** Changes when the table is created again, as far as the database shows that. */
  readonly id: string;
  /** Identifies one row. Absent if none was found in time, or if the rows do not survive a crash. */
  readonly row?: string | undefined;
}

export interface DatabaseListing {
  readonly name: string;
  readonly tables: readonly TableSign[];
  /** Why its tables are not known. */
  readonly problem?: string;
}

export interface ServerReader {
  /** Defines the shell function `client`. It gets `$directory`, the function `setting`, and `variables`. */
  readonly connect: string;
  variables?(command: readonly string[]): Variables;
  /** A script that succeeds once the server accepts queries. */
  readonly ping: string;
  /** Matches the error of a login that will not succeed later either. */
  readonly refusal: RegExp;
  catalog(shell: ServerShell): Promise<readonly Database[]>;
  /** For a server in production: it writes nothing, reads one row of each table, and waits only briefly for a lock. */
  listing(shell: ServerShell): Promise<readonly DatabaseListing[]>;
  rows(shell: ServerShell, database: string, tables: readonly Table[]): AsyncIterable<Uint8Array>;
  lockProbe?(databases: readonly Database[]): LockProbe;
}

export const missingClient = 'the image has no client';

const prelude = `
# Prints the first of the variables that has a value, or whose twin NAME_FILE names a file with one.
setting() {
  for name; do
    eval "value=\\\${$name-} file=\\\${\${name}_FILE-}"
    [ -n "$value" ] || [ -z "$file" ] || value=$(cat "$file")
    [ -z "$value" ] || { printf %s "$value"; return; }
  done
}
# Prints the first of the programs that exists.
program() {
  for name; do command -v "$name" && return; done
  echo "${missingClient}: expected $*" >&2
  return 1
}
`;

export function serverShell(container: ServerContainer, reader: ServerReader, limits: ClientLimits): ServerShell {
  const own = { directory: container.directory, ...reader.variables?.(container.command) };
  const start: ServerShell['start'] = (script, variables) =>
    container.start([prelude, reader.connect, script].join('\n'), { ...own, ...variables });
  async function* output(script: string, input = '', variables?: Variables): AsyncGenerator<Uint8Array> {
    yield* clientOutput(await start(script, variables), input, limits);
  }
  return { start, output, lines: async (...args) => (await text(output(...args))).split('\n').filter(Boolean) };
}

export function serverSource(shell: ServerShell, reader: ServerReader): DatabaseSource {
  return { catalog: () => reader.catalog(shell), rows: (database, tables) => reader.rows(shell, database, tables) };
}

/** The value of `--NAME` in a command, also within the script of a shell. */
export function optionIn(command: readonly string[], name: string): string {
  const at = command.indexOf(`--${name}`);
  if (at >= 0) return command[at + 1] ?? '';
  const [, rest = ''] = command.join(' ').split(`--${name}`, 2);
  const [, ...values] = /^[= ]+(?:"([^"]*)"|'([^']*)'|(\S+))/.exec(rest) ?? [];
  return values.find((each) => each !== undefined) ?? '';
}

/**
 * Has the server write its changed pages, and gives the state of each file in its directory. `groupOf` names the table
 * that a file belongs to. Without the permission to flush, the files prove nothing, so the result is empty.
 */
export async function flushedFiles(
  shell: ServerShell,
  flush: string,
  groupOf: (path: string) => string,
): Promise<ReadonlyMap<string, string>> {
  const script = `client >/dev/null 2>&1 && cd "$directory" && find . -type f -exec stat -c '%i %s %y|%n' {} + 2>/dev/null; :`;
  const files = (await shell.lines(script, flush)).map((line) => line.split('|./'));
  const groups = Map.groupBy(files, ([, path = '']) => groupOf(path));
  const stateOf = (own: readonly string[][]): string =>
    own
      .map(([state]) => state)
      .toSorted()
      .join();
  return new Map([...groups].map(([group, own]) => [group, stateOf(own)]));
}
