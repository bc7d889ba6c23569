import type { World } from '@berth/world';

/** Docker does not report when a command has started, and a pause before that fails it. So a pause waits this long. */
const commandStartMs = 500;

/** Keeps probes and commands from failing because their container is suspended. */
export class PauseGate {
  readonly #world: Pick<World, 'clock' | 'timers'>;
  readonly #closed = new Map<string, Promise<void>>();
  readonly #enteredAtMs = new Map<string, number>();
  readonly #suspended = new Set<readonly string[]>();
  readonly #observers = new Set<{ readonly containerId: string; wasSuspended: boolean }>();

  constructor(world: Pick<World, 'clock' | 'timers'>) {
    this.#world = world;
  }

  /** Resolves when a command can start in the container. The deadline of the pause limits the wait. */
  async enter(containerId: string): Promise<void> {
    while (this.#closed.has(containerId)) await this.#closed.get(containerId);
    const nowMs = this.#world.clock.monotonicMs();
    for (const [id, atMs] of this.#enteredAtMs) if (nowMs - atMs > commandStartMs) this.#enteredAtMs.delete(id);
    this.#enteredAtMs.set(containerId, nowMs);
  }

  /** Tells whether the container is suspended at any time until the result is disposed of. */
  observe(containerId: string): Disposable & { readonly wasSuspended: boolean } {
    const observer = {
      containerId,
      wasSuspended: [...this.#suspended].some((ids) => ids.includes(containerId)),
      [Symbol.dispose]: (): void => void this.#observers.delete(observer),
    };
    this.#observers.add(observer);
    return observer;
  }

  /** Marks containers that may not respond, because of a hook or a pause. */
  suspend(containerIds: readonly string[]): Disposable {
    this.#suspended.add(containerIds);
    for (const observer of this.#observers) observer.wasSuspended ||= containerIds.includes(observer.containerId);
    return { [Symbol.dispose]: () => void this.#suspended.delete(containerIds) };
  }

  /** Makes new commands wait until the result is disposed of. */
  async close(containerIds: readonly string[]): Promise<Disposable> {
    const { promise, resolve } = Promise.withResolvers<void>();
    for (const id of containerIds) this.#closed.set(id, promise);
    const latestMs = Math.max(...containerIds.flatMap((id) => this.#enteredAtMs.get(id) ?? []));
    const waitMs = latestMs + commandStartMs - this.#world.clock.monotonicMs();
    if (waitMs > 0) await this.#world.timers.sleep(waitMs);
    return {
      [Symbol.dispose]: () => {
        for (const id of containerIds) this.#closed.delete(id);
        resolve();
      },
    };
  }
}
