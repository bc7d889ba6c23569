import type { Clock } from '@berth/world';
import type { Log } from '../logging/log.ts';

const repeatMs = 300_000;

/** Logs why sessions cannot be opened: each address at once, and then every five minutes. */
export class ConnectionLog {
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #loggedMs = new Map<string, number>();

  constructor(log: Log, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  failed(server: string, reason: string, { isAboutEpoch = false }: { readonly isAboutEpoch?: boolean } = {}): void {
    // With a large clock skew no session can be established, so the server cannot measure and report the skew.
    const isOutOfDate = /certificate (has expired|is not yet valid)/.test(reason);
    // A refusal has a remedy, which an earlier connection error must not hide.
    const key = `${server} ${isOutOfDate} ${isAboutEpoch}`;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#loggedMs.get(key) ?? Number.NEGATIVE_INFINITY) < repeatMs) return;
    this.#loggedMs.set(key, nowMs);
    if (isOutOfDate)
      this.#log.error(
        { server, reason },
        'a certificate is not valid at this time: check the clocks of this node and of the server',
      );
    else this.#log.warn({ server, reason }, 'cannot open a session with this server');
  }

  /** Call when a session has opened, so that the next outage is logged at once. */
  reset(): void {
    this.#loggedMs.clear();
  }
}
