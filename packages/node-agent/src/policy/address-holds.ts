import { mkdir, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isIpv4 } from '@berth/api';
import { type World, writeFileAtomically } from '@berth/world';

/** Several times as long as a node can miss updates before the servers declare it lost. */
export const addressHoldMs = 30_000;

/**
 * Keeps the addresses of former pods from being reused while the rules of other nodes may still allow them. An address
 * is held for as long as the servers list it, and for `addressHoldMs` after that.
 */
export class AddressHolds {
  readonly #file: string;
  readonly #clock: World['clock'];
  /** When each hold expires; never while the address is in use. */
  readonly #untilMs = new Map<string, number>();
  #saved = '';
  #saving: Promise<void> = Promise.resolve();

  /** `file` carries the holds over a restart of the agent. */
  constructor(file: string, clock: World['clock']) {
    this.#file = file;
    this.#clock = clock;
  }

  async load(): Promise<void> {
    this.#saved = await readFile(this.#file, 'utf8').catch(() => '');
    const untilMs = this.#clock.monotonicMs() + addressHoldMs;
    for (const address of this.#saved.split('\n').filter(isIpv4))
      if (!this.#untilMs.has(address)) this.#untilMs.set(address, untilMs);
  }

  get held(): readonly string[] {
    const nowMs = this.#clock.monotonicMs();
    for (const [address, untilMs] of this.#untilMs) if (untilMs <= nowMs) this.#untilMs.delete(address);
    return [...this.#untilMs.keys()];
  }

  /** `inUse`: the addresses that pods have now, according to this node or the servers. */
  update(inUse: readonly string[]): void {
    const expiryMs = this.#clock.monotonicMs() + addressHoldMs;
    for (const [address, untilMs] of this.#untilMs) this.#untilMs.set(address, Math.min(untilMs, expiryMs));
    for (const address of inUse.filter(isIpv4)) this.#untilMs.set(address, Number.POSITIVE_INFINITY);
    const text = this.held.toSorted().join('\n');
    if (text === this.#saved) return;
    this.#saved = text;
    // A failed write only shortens the holds of an agent that restarts right now.
    this.#saving = this.#saving
      .then(() => mkdir(dirname(this.#file), { recursive: true }))
      .then(() => writeFileAtomically(this.#file, Buffer.from(text)))
      .catch(() => undefined);
  }

  /** Resolves when the file is up to date. */
  saved(): Promise<void> {
    return this.#saving;
  }
}
