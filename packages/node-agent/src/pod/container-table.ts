import type { World } from '@berth/world';
import type { ContainerRunState } from '../engine/container-record.ts';
import type { Engine, EngineEvent } from '../engine/engine.ts';
import { isNotFound, isUnreachable, messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import { type NodeScope, scopeLabels } from './container-identity.ts';
import { type ObservedContainer, observe, vanished } from './observed-container.ts';

/** Lists everything anew this often, in case an event was lost on the way. */
const relistMs = 60_000;
/** The engine tells of a start at most so long after the time it notes for it. */
const ownStartMs = 200;
const reconnectMsMin = 50;
const reconnectMsMax = 2000;

export interface ContainerTableOptions {
  readonly engine: Engine;
  readonly world: World;
  readonly scope: NodeScope;
  readonly log: Log;
  /** Something of this pod has changed. */
  readonly onChange: (uid: string) => void;
  /** The engine answers, or does so no longer. */
  readonly onHealth: (healthy: boolean) => void;
  /** The engine is back, and knows nothing of these containers any more. Their programs may run on all the same. */
  readonly onLost?: (containerIds: readonly string[]) => void;
}

/**
 * What the engine has of this node, kept up to date by its events. Containers that somebody else removed stay as `removed` until a newer
 * attempt takes their place, so that nobody mistakes them for never started.
 */
export class ContainerTable implements AsyncDisposable {
  readonly #options: ContainerTableOptions;
  readonly #byId = new Map<string, ObservedContainer>();
  readonly #byUid = new Map<string, Set<string>>();
  /** Per container, when the newest of its records was asked for: an answer that was overtaken is dropped. */
  readonly #askedAt = new Map<string, number>();
  #questions = 0;
  readonly #stop = new AbortController();
  readonly #listed = Promise.withResolvers<void>();
  #healthy: boolean | undefined;
  #watching: Promise<void> = Promise.resolve();

  private constructor(options: ContainerTableOptions) {
    this.#options = options;
  }

  /** Resolves when the first listing is complete; waits as long as the engine takes to answer. */
  static async open(options: ContainerTableOptions): Promise<ContainerTable> {
    const table = new ContainerTable(options);
    table.#watching = table.#watch();
    await table.#listed.promise;
    return table;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#watching;
  }

  /** All containers of a pod, in no order. */
  ofPod(uid: string): readonly ObservedContainer[] {
    return [...(this.#byUid.get(uid) ?? [])].flatMap((id) => this.#byId.get(id) ?? []);
  }

  /** Every pod that has a container here. */
  uids(): readonly string[] {
    return [...this.#byUid.keys()];
  }

  get(containerId: string): ObservedContainer | undefined {
    return this.#byId.get(containerId);
  }

  /** Every container that exists; those that somebody removed are left out. */
  existing(): readonly ObservedContainer[] {
    return [...this.#byId.values()].filter(({ removed }) => !removed);
  }

  /** Looks at one container now, after we have changed it. Throws when the engine does not answer. */
  async refresh(containerId: string, exitCode?: number): Promise<void> {
    const question = ++this.#questions;
    try {
      const observed = observe(await this.#options.engine.inspect(containerId));
      if (observed !== undefined) this.#put(observed, question);
    } catch (error) {
      if (!isNotFound(error)) throw error;
      this.#vanish(containerId, exitCode);
    }
  }

  /** We removed it ourselves: nothing is left to tell of it. */
  forget(containerId: string): void {
    const known = this.#byId.get(containerId);
    this.#askedAt.set(containerId, ++this.#questions);
    if (known === undefined) return;
    this.#byId.delete(containerId);
    const siblings = this.#byUid.get(known.identity.uid);
    siblings?.delete(containerId);
    if (siblings?.size === 0) this.#byUid.delete(known.identity.uid);
    this.#options.onChange(known.identity.uid);
  }

  #put(container: ObservedContainer, question: number): void {
    if (question < (this.#askedAt.get(container.id) ?? 0)) return;
    this.#askedAt.set(container.id, question);
    const { uid } = container.identity;
    const known = this.#byId.get(container.id);
    const isStopped = known?.isStopped === true && container.state.kind === 'exited';
    this.#byId.set(container.id, { ...container, isStopped });
    const siblings = this.#byUid.get(uid) ?? new Set();
    this.#byUid.set(uid, siblings.add(container.id));
    if (known === undefined) this.#forgetReplaced(container);
    if (known === undefined || runOf(known.state) !== runOf(container.state)) this.#options.onChange(uid);
  }

  #forgetReplaced(container: ObservedContainer): void {
    for (const other of this.ofPod(container.identity.uid)) {
      if (other.removed && roleName(other) === roleName(container)) this.forget(other.id);
    }
  }

  #vanish(containerId: string, exitCode?: number): void {
    const known = this.#byId.get(containerId);
    if (known === undefined || known.removed) return;
    this.#byId.set(containerId, vanished(known, this.#options.world.clock.wallMs(), exitCode));
    this.#options.onChange(known.identity.uid);
  }

  async #watch(): Promise<void> {
    const { engine, world, scope, log } = this.#options;
    const { signal } = this.#stop;
    let pauseMs = reconnectMsMin;
    while (!signal.aborted) {
      try {
        const watcher = {
          opened: () => {
            pauseMs = reconnectMsMin;
            this.#follow(this.#relist());
          },
          event: (event: EngineEvent) => this.#follow(this.#onEvent(event)),
        };
        const watching = engine.watch(scopeLabels(scope), watcher, signal);
        using _relist = world.timers.every(relistMs, () => this.#follow(this.#relist()));
        await watching;
      } catch (error) {
        if (pauseMs === reconnectMsMin) log.warn({ error: messageOf(error) }, 'lost sight of the container engine');
      }
      if (signal.aborted) return;
      this.#answers(false);
      await world.timers.sleep(pauseMs, signal).catch(() => undefined);
      pauseMs = Math.min(pauseMs * 2, reconnectMsMax);
    }
  }

  #answers(healthy: boolean): void {
    if (healthy === this.#healthy) return;
    this.#healthy = healthy;
    this.#options.onHealth(healthy);
  }

  async #onEvent(event: EngineEvent): Promise<void> {
    const known = this.#byId.get(event.containerId);
    switch (event.kind) {
      case 'started':
        // We look ourselves after each start of ours; whoever starts it again does so later.
        if (known?.state.kind !== 'running' || event.atMs - known.state.startedAtMs > ownStartMs)
          await this.refresh(event.containerId);
        return;
      case 'died':
        await this.refresh(event.containerId, event.exitCode);
        return;
      case 'stopped':
        if (known !== undefined) this.#byId.set(event.containerId, { ...known, isStopped: true });
        return;
      case 'removed':
        this.#vanish(event.containerId);
    }
  }

  async #relist(): Promise<void> {
    const { engine, scope } = this.#options;
    const question = ++this.#questions;
    // Also those that were removed since the last listing.
    const missing = new Set([...this.#byId.keys(), ...this.#askedAt.keys()]);
    const records = await engine.list(scopeLabels(scope)).catch((error: unknown) => {
      // It may keep the stream of events open and yet answer nobody.
      if (isUnreachable(error)) this.#answers(false);
      throw error;
    });
    const wasAway = this.#healthy === false;
    this.#answers(true);
    for (const record of records) {
      const observed = observe(record);
      if (observed !== undefined) this.#put(observed, question);
      missing.delete(record.id);
    }
    if (wasAway && missing.size > 0) this.#options.onLost?.([...missing]);
    for (const id of missing) this.#vanish(id);
    for (const [id, askedAt] of this.#askedAt) {
      if (askedAt < question && !this.#byId.has(id)) this.#askedAt.delete(id);
    }
    this.#listed.resolve();
  }

  /** A look that failed is made up for by the next listing. */
  #follow(look: Promise<void>): void {
    look.catch((error: unknown) => {
      if (!this.#stop.signal.aborted) this.#options.log.debug({ error }, 'a look at the engine failed');
    });
  }
}

/** Differs when the container has started, ended, or done both since. */
function runOf(state: ContainerRunState): string {
  return state.kind === 'created' ? state.kind : `${state.kind} ${state.startedAtMs}`;
}

function roleName({ identity }: ObservedContainer): string {
  return identity.role === 'sandbox' ? '' : identity.container;
}
