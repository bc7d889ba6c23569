import { existsSync, mkdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { type Timers, type WorkOptions, WorkStatus } from '@berth/world';
import { pino } from 'pino';
import type { AuditSettings } from './audit-settings.ts';

/** The buffer limit for a slow disk. Beyond it, new events are dropped and the server reports that. */
const waitingBytesMax = 16 * 1024 * 1024;
/** Events are batched by time and size, because one write per event would cost more than creating the event. */
const batchMs = 10;
const batchLengthMax = 64 * 1024;

/**
 * A size-limited JSON Lines file that only its owner can read. It is rotated to `audit.log.1`, `audit.log.2` and so on.
 */
export class AuditFile implements Disposable {
  readonly #settings: Omit<AuditSettings, 'policy'>;
  readonly #file: ReturnType<typeof pino.destination>;
  readonly #timers: Timers;
  #bytes: number;
  #isClosed = false;
  #batch = '';
  #due: Disposable | undefined;

  constructor(settings: Omit<AuditSettings, 'policy'>, options: WorkOptions) {
    this.#timers = options.world.timers;
    this.#settings = settings;
    const { path } = settings;
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    this.#bytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    this.#file = pino.destination({ dest: path, sync: false, mode: 0o600, maxLength: waitingBytesMax });
    const status = new WorkStatus('auditLog', { ...options, subject: path });
    this.#file.on('drop', () => status.failed(status.error ?? 'events are dropped, because the disk is too slow'));
    this.#file.on('error', (error) => status.failed(error));
    this.#file.on('drain', () => status.succeeded());
  }

  write(event: object): void {
    if (this.#isClosed) return;
    this.#batch += `${JSON.stringify(event)}\n`;
    if (this.#batch.length >= batchLengthMax) this.#flushBatch();
    else this.#due ??= this.#timers.after(batchMs, () => this.#flushBatch());
  }

  [Symbol.dispose](): void {
    this.#writeBatch();
    this.#file.flushSync();
    this.#file.end();
    this.#isClosed = true;
  }

  #writeBatch(): void {
    this.#due?.[Symbol.dispose]();
    this.#due = undefined;
    if (this.#batch === '') return;
    this.#file.write(this.#batch);
    this.#bytes += Buffer.byteLength(this.#batch);
    this.#batch = '';
  }

  #flushBatch(): void {
    this.#writeBatch();
    if (this.#bytes >= this.#settings.bytesMax) this.#rotate();
  }

  #rotate(): void {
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
