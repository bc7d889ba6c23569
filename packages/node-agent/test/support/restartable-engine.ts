import type { FakeWorld } from '@berth/testing';
import type { ContainerRecord } from '../../src/engine/container-record.ts';
import type { ContainerSpec } from '../../src/engine/container-spec.ts';
import type { EngineWatcher } from '../../src/engine/engine.ts';
import { EngineError } from '../../src/engine/engine-error.ts';
import { FakeEngine, type FakeEngineOptions } from '../../src/engine/fake-engine.ts';

export const interruptibleCalls = ['create', 'start', 'inspect', 'signal', 'remove'] as const;
type Call = (typeof interruptibleCalls)[number];
type Options = FakeEngineOptions & { readonly world: FakeWorld };

/**
 * An engine that restarts during a call. The call takes effect, but its response and all events are lost until it is
 * back.
 */
export class RestartableEngine extends FakeEngine {
  readonly #options: Options;
  #planned: { readonly call: Call; readonly awayMs: number } | undefined;
  #session = new AbortController();

  constructor(options: Options) {
    super(options);
    this.#options = options;
  }

  /** Restarts during the next call of this kind. Containers keep running, as with `live-restore`. */
  restartDuring(call: Call, awayMs: number): void {
    this.#planned = { call, awayMs };
  }

  get isResponding(): boolean {
    return !this.#session.signal.aborted;
  }

  /** The engine's actual containers, sorted, e.g. `web/0 running`. */
  async contents(): Promise<readonly string[]> {
    const listing = super.list({});
    await this.#options.world.advance(this.#options.latencyMs ?? 0);
    return (await listing)
      .map(
        ({ labels, state }) =>
          `${labels['berth.dev/container'] ?? 'sandbox'}/${labels['berth.dev/attempt']} ${state.kind}`,
      )
      .sort();
  }

  override list(labels: Readonly<Record<string, string>>): Promise<readonly ContainerRecord[]> {
    return this.#answer('list', () => super.list(labels));
  }

  override inspect(containerId: string): Promise<ContainerRecord> {
    return this.#answer('inspect', () => super.inspect(containerId));
  }

  override create(spec: ContainerSpec): Promise<string> {
    return this.#answer('create', () => super.create(spec));
  }

  override start(containerId: string): Promise<void> {
    return this.#answer('start', () => super.start(containerId));
  }

  override signal(containerId: string, signal: string): Promise<void> {
    return this.#answer('signal', () => super.signal(containerId, signal));
  }

  override remove(containerId: string): Promise<void> {
    return this.#answer('remove', () => super.remove(containerId));
  }

  override async watch(
    labels: Readonly<Record<string, string>>,
    watcher: EngineWatcher,
    signal: AbortSignal,
  ): Promise<void> {
    if (this.#session.signal.aborted) throw away();
    await super.watch(labels, watcher, AbortSignal.any([signal, this.#session.signal]));
  }

  async #answer<T>(call: Call | 'list', run: () => Promise<T>): Promise<T> {
    const session = this.#session;
    if (session.signal.aborted) throw away();
    const answer = await run();
    if (this.#planned?.call === call && !session.signal.aborted) {
      session.abort();
      this.#options.world.timers.after(this.#planned.awayMs, () => {
        this.#session = new AbortController();
      });
      this.#planned = undefined;
    }
    if (session.signal.aborted) throw away();
    return answer;
  }
}

const away = (): EngineError => new EngineError('unreachable', 'the engine is not responding');
