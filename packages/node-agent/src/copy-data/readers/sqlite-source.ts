import { mkdtempDisposable } from 'node:fs/promises';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { Database, DatabaseSource } from '../rows/catalog.ts';
import { onFiles, type WorkPlace } from '../work-place.ts';
import { type ClientLimits, clientOutput, startClient } from './client-run.ts';
import type { SqliteRequest } from './sqlite-program.ts';

/** The directory of a volume, as a path of the agent. */
export interface VolumeRoot {
  readonly path: string;
  /** Runs `work` while no pod writes to the volume. */
  whileStill<T>(work: () => Promise<T>): Promise<T>;
}

const program = fileURLToPath(new URL('./sqlite-program.ts', import.meta.url));
const isolated = ['--mount', '--net', '--ipc', '--pid', '--fork', '--kill-child', '--propagation', 'private'];

/** Clones the files at one instant, so that no lock, owner or unfinished write keeps them from being read. */
export async function openSqliteFiles(
  place: WorkPlace,
  root: VolumeRoot,
  paths: readonly string[],
  limits: ClientLimits,
  checks: Pick<SqliteRequest, 'isChecked'> = {},
): Promise<DatabaseSource & AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const { path: to } = stack.use(await mkdtempDisposable(`${place.directory}/sqlite-`));
  const clone = () => onFiles(place, '', 'clone', { root: root.path, paths, to });
  const present = paths.length === 0 ? [] : await root.whileStill(clone);
  const fileOf = (path: string): string => String(paths.indexOf(path));
  const ask = (request: SqliteRequest): AsyncIterable<Uint8Array> => {
    const command = ['unshare', ...isolated, 'nice', process.execPath, '--no-warnings', program, to];
    const client = startClient(command, { PATH: `${process.env['PATH']}:/usr/sbin:/sbin` });
    return clientOutput(client, JSON.stringify({ ...request, ...checks }), limits);
  };
  const kept = stack.move();
  return {
    async catalog() {
      const databases = present.length === 0 ? [] : ((await json(ask({ files: present.map(fileOf) }))) as Database[]);
      return databases.map((database, index) => ({ ...database, name: present[index] ?? '' }));
    },
    rows: (database, tables) => ask({ files: [fileOf(database)], tables }),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
