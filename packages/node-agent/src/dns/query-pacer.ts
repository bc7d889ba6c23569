import type { World } from '@berth/world';

/** Further queries of a client wait, because a resolver repeats a dropped query only after seconds. */
const queriesPerSecond = 2000;
/** Further waiting queries of a client are dropped. */
const waitingMax = 4000;
const periodMs = 20;
const queriesPerPeriod = (queriesPerSecond * periodMs) / 1000;

/** Limits the rate at which each client is answered, so that the queries of others pass its backlog. */
export class QueryPacer implements Disposable {
  readonly #world: Pick<World, 'timers'>;
  /** The clients that were answered in this period. */
  readonly #clients = new Map<string, { answered: number; readonly waiting: (() => void)[] }>();
  #timer: Disposable | undefined;

  constructor(world: Pick<World, 'timers'>) {
    this.#world = world;
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    this.#clients.clear();
  }

  add(address: string, answer: () => void): void {
    const client = this.#clients.get(address) ?? { answered: 0, waiting: [] };
    this.#clients.set(address, client);
    this.#timer ??= this.#world.timers.every(periodMs, () => this.#nextPeriod());
    if (client.answered < queriesPerPeriod) {
      client.answered += 1;
      answer();
    } else if (client.waiting.length < waitingMax) client.waiting.push(answer);
  }

  #nextPeriod(): void {
    for (const [address, client] of this.#clients) {
      const due = client.waiting.splice(0, queriesPerPeriod);
      client.answered = due.length;
      if (due.length === 0) this.#clients.delete(address);
      for (const answer of due) answer();
    }
    if (this.#clients.size === 0) this[Symbol.dispose]();
  }
}
