// A connection to PostgreSQL that stays open, through the psql of its own container.
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { Timers } from '@berth/world';
import { type ClientProcess, clientOutput } from '../copy-data/readers/client-run.ts';
import { postgresqlReader } from '../copy-data/readers/postgresql-reader.ts';
import { type ServerContainer, serverShell } from '../copy-data/readers/server-reader.ts';

/**
 * A replication connection takes none of the application's connections, and delays no shutdown. The physical kind also
 * holds no database, but pg_hba.conf needs a line for it. psql replaces the shell: as the first process of its container,
 * PostgreSQL would take the death of an orphan for a crash.
 */
const scripts = {
  log: `mode=replication=true
case $(client -d "$mode" -c IDENTIFY_SYSTEM 2>&1) in *pg_hba.conf*) mode='replication=database dbname=postgres' ;; esac`,
  sql: "mode='replication=database dbname=postgres'",
} as const;

/** A checkpoint of a busy server can take minutes, and so can a pause. The connection is closed after this time. */
const patienceMs = 15 * 60_000;

export class ServerSession implements AsyncDisposable {
  readonly #client: ClientProcess;
  readonly #lines: AsyncIterator<string>;
  readonly #closing: AbortController;
  readonly #timers: Timers;

  private constructor(client: ClientProcess, timers: Timers, signal: AbortSignal) {
    this.#client = client;
    this.#timers = timers;
    this.#closing = new AbortController();
    // Silence between two questions is normal, so `ask` has the limit.
    const limits = { patienceMs: 2 ** 31 - 1, timers, signal: AbortSignal.any([signal, this.#closing.signal]) };
    const input = Readable.from(clientOutput(client, undefined, limits));
    this.#lines = createInterface({ input })
      .on('error', () => undefined)
      [Symbol.asyncIterator]();
  }

  static async open(
    container: ServerContainer,
    kind: keyof typeof scripts,
    { signal, timers }: { readonly signal: AbortSignal; readonly timers: Timers },
  ): Promise<ServerSession> {
    const shell = serverShell(container, postgresqlReader, { patienceMs, signal, timers });
    const script = `export PGAPPNAME=berth-archive\n${scripts[kind]}\nexec "$psql" -XAtqw -v ON_ERROR_STOP=1 -d "$mode"`;
    return new ServerSession(await shell.start(script), timers, signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('the connection was closed'));
    this.#client.endInput();
  }

  /** The statements must give exactly one line. One call at a time. */
  async ask(statements: string): Promise<string> {
    using _limit = this.#timers.after(patienceMs, () =>
      this.#closing.abort(new Error(`the server has not answered for ${patienceMs / 60_000} minutes`)),
    );
    void this.#client.write(Buffer.from(`${statements};\n`))?.catch(() => undefined);
    const { done, value } = await this.#lines.next();
    if (done === true) throw new Error('the connection has ended');
    return value;
  }
}
