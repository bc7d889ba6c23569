import type { Clock } from '@berth/world';

const hourMs = 3_600_000;

/** An amount that each holder may spend in an hour. It is refilled evenly, and may be spent all at once. */
export class HourlyBudget {
  readonly #perHour: number;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** When each holder's budget will be full again; the least recently charged holder comes first. */
  readonly #fullAtMs = new Map<string, number>();

  constructor(perHour: number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#perHour = perHour;
    this.#clock = clock;
  }

  /** Seconds until the holder has something to spend again; 0 if it has now. */
  waitSeconds(holder: string): number {
    const overdrawnMs = (this.#fullAtMs.get(holder) ?? Number.NEGATIVE_INFINITY) - this.#clock.monotonicMs() - hourMs;
    return overdrawnMs < 0 ? 0 : Math.floor(overdrawnMs / 1000) + 1;
  }

  /** May overdraw the budget. */
  spend(holder: string, amount: number): void {
    const nowMs = this.#clock.monotonicMs();
    const fromMs = Math.max(nowMs, this.#fullAtMs.get(holder) ?? nowMs);
    this.#fullAtMs.delete(holder);
    this.#fullAtMs.set(holder, fromMs + (amount / this.#perHour) * hourMs);
    for (const [oldest, fullAtMs] of this.#fullAtMs) {
      if (fullAtMs > nowMs) break;
      this.#fullAtMs.delete(oldest);
    }
  }
}
