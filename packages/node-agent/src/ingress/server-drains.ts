import type { StatRow } from '@berth/proxy';
import type { World } from '@berth/world';
import type { HaproxyProcess } from './haproxy-process.ts';

/** A pod of a workload whose requests can be held gets its stop signal after this time, even with open requests. */
const drainMsMax = 2000;
const drainPollMs = 100;

/** Waits for the open requests of removed servers, which would otherwise race with the stop signal of their pods. */
export class ServerDrains {
  readonly #haproxy: Pick<HaproxyProcess, 'stats'>;
  readonly #world: Pick<World, 'clock' | 'timers'>;
  readonly #signal: AbortSignal;
  readonly #drains = new Set<Promise<void>>();

  constructor(haproxy: Pick<HaproxyProcess, 'stats'>, world: Pick<World, 'clock' | 'timers'>, signal: AbortSignal) {
    this.#haproxy = haproxy;
    this.#world = world;
    this.#signal = signal;
  }

  /** Undefined if nothing waits. Never rejects. */
  get pending(): Promise<unknown> | undefined {
    return this.#drains.size === 0 ? undefined : Promise.all(this.#drains);
  }

  /** Each server is `BACKEND/SERVER`. */
  add(servers: ReadonlySet<string>): void {
    if (servers.size === 0) return;
    const { clock, timers } = this.#world;
    const endMs = clock.monotonicMs() + drainMsMax;
    const isBusy = ({ backend, openRequests, server }: StatRow) =>
      openRequests > 0 && servers.has(`${backend}/${server}`);
    const wait = async (): Promise<void> => {
      while (clock.monotonicMs() < endMs && (await this.#haproxy.stats()).some(isBusy))
        await timers.sleep(drainPollMs, this.#signal);
    };
    const drain: Promise<void> = wait()
      .catch(() => undefined)
      .then(() => void this.#drains.delete(drain));
    this.#drains.add(drain);
  }
}
