import type { World } from '@berth/world';
import type { Engine } from '../engine/engine.ts';

/** If a command has not started after this time, the pause is given up. New commands wait meanwhile. */
export const commandWaitMs = 30_000;

/**
 * Keeps probes and commands from failing because their container is suspended, and keeps a pause from freezing a command
 * that is starting: the engine would then answer no request for that container until the pause ends.
 */
export class PauseGate {
  readonly #world: Pick<World, 'timers'>;
  readonly #closed = new Map<string, Promise<void>>();
  readonly #starting = new Set<{ readonly containerId: string; readonly started: Promise<void> }>();
  readonly #suspended = new Set<readonly string[]>();
  readonly #observers = new Set<{ readonly containerId: string; wasSuspended: boolean }>();

  constructor(world: Pick<World, 'timers'>) {
    this.#world = world;
  }

  /** Resolves when the container is not being paused. The limit of the pause limits the wait. */
  async untilOpen(containerId: string): Promise<void> {
    while (this.#closed.has(containerId)) await this.#closed.get(containerId);
  }

  /** An engine whose `exec` starts commands only between pauses. */
  around(engine: Pick<Engine, 'exec'>): Pick<Engine, 'exec'> {
    return { exec: (id, request) => this.admit(id, (onStart) => engine.exec(id, { ...request, onStart })) };
  }

  /** Starts a command between pauses. The next pause waits until `start` has called `onStart` or has rejected. */
  async admit<T>(containerId: string, start: (onStart: () => void) => Promise<T>): Promise<T> {
    // No pause may begin between the last test and the registration.
    while (this.#closed.has(containerId)) await this.#closed.get(containerId);
    const { promise: started, resolve } = Promise.withResolvers<void>();
    const command = { containerId, started };
    const onStart = (): void => {
      this.#starting.delete(command);
      resolve();
    };
    this.#starting.add(command);
    return await start(onStart).catch((error: unknown) => {
      onStart();
      throw error;
    });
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

  /**
   * Makes new commands wait until the result is disposed of, and resolves when all earlier ones have started or ended.
   * If that takes too long, the result is undefined and nothing waits.
   */
  async close(containerIds: readonly string[]): Promise<Disposable | undefined> {
    using closed = new DisposableStack();
    const { promise, resolve } = Promise.withResolvers<void>();
    for (const id of containerIds) this.#closed.set(id, promise);
    closed.defer(() => {
      for (const id of containerIds) this.#closed.delete(id);
      resolve();
    });
    const starting = [...this.#starting].filter(({ containerId }) => containerIds.includes(containerId));
    const late = Promise.withResolvers<'late'>();
    using _timer = this.#world.timers.after(commandWaitMs, () => late.resolve('late'));
    const outcome = await Promise.race([late.promise, Promise.all(starting.map(({ started }) => started))]);
    return outcome === 'late' ? undefined : closed.move();
  }
}
