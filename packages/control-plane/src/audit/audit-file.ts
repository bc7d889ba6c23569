import { existsSync, mkdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Timers } from '@berth/world';
import { type Logger, pino } from 'pino';
import type { AuditSettings } from './audit-settings.ts';

/** Lines that wait for a slow disk; beyond it new ones are lost, and the log of the server says so. */
const waitingBytesMax = 16 * 1024 * 1024;
/** Lines go to the disk together, after so long or when they are so many: a write for each would cost more than making it. */
const gatherMs = 10;
const gatheredLengthMax = 64 * 1024;

/** JSON lines in a file of bounded size; `audit.log.1` is the one before, and so on. For the owner alone to read. */
export class AuditFile implements Disposable {
  readonly #settings: Omit<AuditSettings, 'policy'>;
  readonly #file: ReturnType<typeof pino.destination>;
  readonly #timers: Timers;
  #bytes: number;
  #isClosed = false;
  #gathered = '';
  #due: Disposable | undefined;

  constructor(settings: Omit<AuditSettings, 'policy'>, timers: Timers, log: Pick<Logger, 'error'>) {
    this.#timers = timers;
    this.#settings = settings;
    const { path } = settings;
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    this.#bytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    this.#file = pino.destination({ dest: path, sync: false, mode: 0o600, maxLength: waitingBytesMax });
    let isTold = false;
    const tell = (err: unknown, what: string): void => {
      if (!isTold) log.error({ err, path }, what);
      isTold = true;
    };
    this.#file.on('drop', () => tell(undefined, 'the disk of the audit log is too slow: lines of it are lost'));
    this.#file.on('error', (error) => tell(error, 'the audit log cannot be written'));
  }

  write(event: object): void {
    if (this.#isClosed) return;
    this.#gathered += `${JSON.stringify(event)}\n`;
    if (this.#gathered.length >= gatheredLengthMax) this.#writeGathered();
    else this.#due ??= this.#timers.after(gatherMs, () => this.#writeGathered());
  }

  [Symbol.dispose](): void {
    this.#handOver();
    this.#file.flushSync();
    this.#file.end();
    this.#isClosed = true;
  }

  #handOver(): void {
    this.#due?.[Symbol.dispose]();
    this.#due = undefined;
    if (this.#gathered === '') return;
    this.#file.write(this.#gathered);
    this.#bytes += Buffer.byteLength(this.#gathered);
    this.#gathered = '';
  }

  #writeGathered(): void {
    this.#handOver();
    if (this.#bytes >= this.#settings.bytesMax) this.#putAside();
  }

  #putAside(): void {
    const { keep, path } = this.#settings;
    this.#file.flushSync();
    rmSync(`${path}.${keep}`, { force: true });
    for (let at = keep - 1; at >= 0; at -= 1) {
      const older = at === 0 ? path : `${path}.${at}`;
      // Even the present one may have been taken away.
      if (existsSync(older)) renameSync(older, `${path}.${at + 1}`);
    }
    this.#file.reopen();
    this.#bytes = 0;
  }
}
