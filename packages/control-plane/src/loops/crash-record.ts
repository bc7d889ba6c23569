import { closeSync, constants, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomicallySync } from '@berth/world';

/** How often in a row the server died during one reconciliation. */
export interface Crashes {
  readonly count: number;
  /** Identifies the content of the object at the last attempt. It is empty for the first. */
  readonly version: string;
}

/**
 * Tells the next process in which reconciliation this one died. The files are not synced, because the page cache
 * survives a process. A full disk or a damaged file only loses the record.
 */
export class CrashRecord implements Disposable {
  readonly #path: string;
  readonly #crashes: Map<string, Crashes>;
  #file: number | undefined;

  constructor(dataDir: string) {
    const current = join(dataDir, 'reconciling');
    this.#path = join(dataDir, 'reconciliation-crashes.json');
    this.#crashes = attempt(() => new Map<string, Crashes>(JSON.parse(readFileSync(this.#path, 'utf8')))) ?? new Map();
    const [id, version = ''] = attempt(() => readFileSync(current, 'utf8').split('\n')) ?? [];
    if (id) {
      this.#crashes.set(id, { count: (this.of(id)?.count ?? 0) + 1, version });
      this.#save();
    }
    this.#file = attempt(() => openSync(current, constants.O_WRONLY | constants.O_CREAT, 0o600));
    this.leave();
  }

  [Symbol.dispose](): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  of(id: string): Crashes | undefined {
    return this.#crashes.get(id);
  }

  enter(id: string, version: string): void {
    const file = this.#file;
    if (file !== undefined) attempt(() => writeSync(file, `${id}\n${version}\n`, 0));
  }

  leave(): void {
    this.enter('', '');
  }

  forget(id: string): void {
    if (this.#crashes.delete(id)) this.#save();
  }

  #save(): void {
    attempt(() => writeFileAtomicallySync(this.#path, JSON.stringify([...this.#crashes])));
  }
}

function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
