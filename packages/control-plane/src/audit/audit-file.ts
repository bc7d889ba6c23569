import { existsSync, mkdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Timers } from '@berth/world';
import { type Logger, pino } from 'pino';
import type { AuditSettings } from './audit-settings.ts';

/** The buffer limit for a slow disk. Beyond it, new events are dropped and the server logs an error. */
const waitingBytesMax = 16 * 1024 * 1024;
/** Events are batched by time and size, because one write per event would cost more than creating the event. */
const gatherMs = 10;
const gatheredLengthMax = 64 * 1024;

/**
 * A size-limited JSON Lines file that only its owner can read. It is rotated to `audit.log.1`, `audit.log.2` and so on.
 */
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
    this.#file.on('drop', () => tell(undefined, 'dropping audit events because the disk is too slow'));
    this.#file.on('error', (error) => tell(error, 'failed to write the audit log'));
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
      // Even the current file may have been removed.
      if (existsSync(older)) renameSync(older, `${path}.${at + 1}`);
    }
    this.#file.reopen();
    this.#bytes = 0;
  }
}
