import { nextBackoffDelay } from '@berth/api';
import { onSharedTick, type World } from '@berth/world';
import type { ContainerRunState } from '../engine/container-record.ts';
import type { Engine, EngineEvent } from '../engine/engine.ts';
import { isNotFound, isUnreachable, messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import { type NodeScope, scopeLabels } from './container-identity.ts';
import { type ObservedContainer, observe, vanished } from './observed-container.ts';

/** SIGHUP, SIGUSR1 and SIGUSR2 ask a program to reload, not to stop. */
const reloadSignals: readonly number[] = [1, 10, 12];

/** The relist interval, in case an event was lost. */
const relistMs = 60_000;
/** A start event arrives at most this long after the container's recorded start time. */
const ownStartMs = 200;
const killedExitCode = 137;
const reconnectMsMin = 50;
const reconnectMsMax = 2000;

export interface ContainerTableOptions {
  readonly engine: Engine;
  readonly world: World;
  readonly scope: NodeScope;
  readonly log: Log;
  /** Called with the duration of each listing, also of one that failed. */
  readonly onListed?: (seconds: number) => void;
  /** Called for containers that the engine reports as not running, but whose processes may have survived. */
  readonly onLost?: (containerIds: readonly string[]) => void;
  /** The containers that were killed for lack of memory, even if the engine has missed it. */
  readonly oomKills?: { has(containerId: string): boolean; delete(containerId: string): void };
}

export interface ContainerTableListener {
  /** Called when a container of this pod changes. */
  readonly onChange: (uid: string) => void;
  /** Called when the engine becomes reachable or unreachable. */
  readonly onHealth: (healthy: boolean) => void;
}

/**
 * A cache of this node's containers, updated by engine events. An externally removed container stays as `removed` until
 * a newer attempt replaces it, so that it is not mistaken for one that never started.
 */
export class ContainerTable implements AsyncDisposable {
  readonly #options: ContainerTableOptions;
  readonly #byId = new Map<string, ObservedContainer>();
  readonly #byUid = new Map<string, Set<string>>();
  /** The sequence number of the newest query per container. Responses to older queries are dropped. */
  readonly #lastQueries = new Map<string, number>();
  /** Exit codes from events that no inspect has confirmed yet. The container may be removed before that happens. */
  readonly #exitCodes = new Map<string, number>();
  readonly #listeners: ContainerTableListener[] = [];
  #queryCount = 0;
  readonly #stop = new AbortController();
  readonly #listed = Promise.withResolvers<void>();
  #healthy: boolean | undefined;
  #watching: Promise<void> = Promise.resolve();

  private constructor(options: ContainerTableOptions) {
    this.#options = options;
  }

  /** Resolves when the first listing is complete, however long the engine takes to respond. */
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

  /** Reports changes from now on. Read the current state with `existing` and `isHealthy` in the same tick. */
  subscribe(listener: ContainerTableListener): void {
    this.#listeners.push(listener);
  }

  /** Whether the engine is reachable. */
  get isHealthy(): boolean {
    return this.#healthy === true;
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

  /** All containers except those that were removed externally. */
  existing(): readonly ObservedContainer[] {
    return [...this.#byId.values()].filter(({ removed }) => !removed);
  }

  /** Inspects one container after the agent changed it. Rejects if the engine does not respond. */
  async refresh(containerId: string): Promise<void> {
    const query = ++this.#queryCount;
    try {
      const observed = observe(await this.#options.engine.inspect(containerId));
      if (observed !== undefined) this.#put(observed, query);
    } catch (error) {
      if (!isNotFound(error)) throw error;
      this.#vanish(containerId);
    }
  }

  /** Lists all containers, since no event reports a creation. Rejects if the engine does not respond. */
  async relist(): Promise<void> {
    const { engine, onListed, scope, world } = this.#options;
    const query = ++this.#queryCount;
    // Also those that were removed since the last listing.
    const missing = new Set([...this.#byId.keys(), ...this.#lastQueries.keys()]);
    const beganMs = world.clock.monotonicMs();
    const listing = engine.list(scopeLabels(scope));
    const measure = () => onListed?.((world.clock.monotonicMs() - beganMs) / 1000);
    listing.then(measure, measure);
    const records = await listing.catch((error: unknown) => {
      // The engine can hang on requests while its event stream stays open.
      if (isUnreachable(error)) this.#setHealthy(false);
      throw error;
    });
    // A starting agent must assume that the engine has restarted too.
    const wasAway = this.#healthy !== true;
    this.#setHealthy(true);
    for (const record of records) {
      const observed = observe(record);
      if (observed !== undefined) this.#put(observed, query);
      missing.delete(record.id);
    }
    const ended = records.flatMap(({ id, state }) => (state.kind === 'exited' ? [id] : []));
    if (wasAway && missing.size + ended.length > 0) this.#options.onLost?.([...missing, ...ended]);
    for (const id of missing) if (this.#byId.has(id)) this.#vanish(id);
    for (const [id, lastQueries] of this.#lastQueries) {
      if (lastQueries < query && !this.#byId.has(id)) this.#lastQueries.delete(id);
    }
    this.#listed.resolve();
  }

  /** Drops a container that the agent removed itself. */
  forget(containerId: string): void {
    const known = this.#byId.get(containerId);
    this.#lastQueries.set(containerId, ++this.#queryCount);
    if (known === undefined) return;
    this.#noteUnstarted(known, undefined);
    this.#byId.delete(containerId);
    const siblings = this.#byUid.get(known.identity.uid);
    siblings?.delete(containerId);
    if (siblings?.size === 0) this.#byUid.delete(known.identity.uid);
    this.#emitChange(known.identity.uid);
  }

  /** Call before a container is started again, so that its next run does not count as killed for lack of memory too. */
  forgetOomKill(containerId: string): void {
    this.#options.oomKills?.delete(containerId);
  }

  #put(container: ObservedContainer, query: number): void {
    if (query < (this.#lastQueries.get(container.id) ?? 0)) return;
    this.#lastQueries.set(container.id, query);
    const { uid } = container.identity;
    const known = this.#byId.get(container.id);
    if (known !== undefined) this.#noteUnstarted(known, container.state);
    const signalled = known?.isSignalled === true && isSameRun(known, container) && { isSignalled: true };
    const isStopped = known?.isStopped === true && container.state.kind === 'exited' && isSameRun(known, container);
    this.#byId.set(container.id, { ...container, state: this.#withOomKill(container), isStopped, ...signalled });
    const siblings = this.#byUid.get(uid) ?? new Set();
    this.#byUid.set(uid, siblings.add(container.id));
    if (known === undefined) this.#forgetReplaced(container);
    if (known === undefined || known.removed || runOf(known.state) !== runOf(container.state)) this.#emitChange(uid);
  }

  #withOomKill({ id, state }: ObservedContainer): ContainerRunState {
    const isKilled = state.kind === 'exited' && state.exitCode === killedExitCode && !state.oomKilled;
    return isKilled && this.#options.oomKills?.has(id) ? { ...state, oomKilled: true } : state;
  }

  /**
   * An engine that crashes while starting a container later reports it as never started, although its first process
   * exists and holds the pod's network and volumes. That looks like a start in progress until the container has failed
   * to start or is gone (`next` is undefined).
   */
  #noteUnstarted({ id, state, removed }: ObservedContainer, next: ContainerRunState | undefined): void {
    const isOver = next === undefined || (next.kind === 'exited' && next.startedAtMs === undefined);
    if (state.kind === 'created' && !removed && isOver) this.#options.onLost?.([id]);
  }

  #forgetReplaced(container: ObservedContainer): void {
    for (const other of this.ofPod(container.identity.uid)) {
      if (other.removed && roleName(other) === roleName(container)) this.forget(other.id);
    }
  }

  #vanish(containerId: string): void {
    const known = this.#byId.get(containerId);
    if (known?.removed === true) return;
    // Responses that are still in flight must not bring it back.
    this.#lastQueries.set(containerId, ++this.#queryCount);
    if (known === undefined) return;
    this.#noteUnstarted(known, undefined);
    const exitCode = this.#exitCodes.get(containerId);
    this.#byId.set(containerId, vanished(known, this.#options.world.clock.wallMs(), exitCode));
    this.#emitChange(known.identity.uid);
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
            this.#follow(this.relist());
          },
          event: (event: EngineEvent) => this.#follow(this.#onEvent(event)),
        };
        const watching = engine.watch(scopeLabels(scope), watcher, signal);
        using _relist = onSharedTick(world.timers, relistMs, () => this.#follow(this.relist()));
        await watching;
      } catch (error) {
        if (pauseMs === reconnectMsMin)
          log.warn({ error: messageOf(error) }, 'lost the connection to the container engine');
      }
      if (signal.aborted) return;
      this.#setHealthy(false);
      await world.timers.sleep(pauseMs, signal).catch(() => undefined);
      pauseMs = nextBackoffDelay(pauseMs, reconnectMsMax);
    }
  }

  #setHealthy(healthy: boolean): void {
    if (healthy === this.#healthy) return;
    this.#healthy = healthy;
    for (const listener of this.#listeners) listener.onHealth(healthy);
  }

  #emitChange(uid: string): void {
    for (const listener of this.#listeners) listener.onChange(uid);
  }

  async #onEvent(event: EngineEvent): Promise<void> {
    const known = this.#byId.get(event.containerId);
    switch (event.kind) {
      case 'started':
        // The agent refreshes after its own starts. A later start event means an external restart.
        if (known?.state.kind !== 'running' || event.atMs - known.state.startedAtMs > ownStartMs)
          await this.refresh(event.containerId);
        return;
      case 'died':
        if (event.exitCode !== undefined) this.#exitCodes.set(event.containerId, event.exitCode);
        await this.refresh(event.containerId).finally(() => this.#exitCodes.delete(event.containerId));
        return;
      case 'signalled':
        if (known?.state.kind === 'running' && !reloadSignals.includes(event.signal ?? 0))
          this.#byId.set(event.containerId, { ...known, isSignalled: true });
        return;
      case 'stopped':
        if (known !== undefined) this.#byId.set(event.containerId, { ...known, isStopped: true });
        return;
      case 'removed':
        this.#vanish(event.containerId);
    }
  }

  /** A failed query is covered by the next relist. */
  #follow(query: Promise<void>): void {
    query.catch((error: unknown) => {
      if (!this.#stop.signal.aborted) this.#options.log.debug({ error }, 'a query to the container engine failed');
    });
  }
}

/** A key that changes whenever the container starts, exits or restarts. */
function runOf(state: ContainerRunState): string {
  return state.kind === 'created' ? state.kind : `${state.kind} ${state.startedAtMs}`;
}

function isSameRun({ state: one }: ObservedContainer, { state: other }: ObservedContainer): boolean {
  return one.kind !== 'created' && other.kind !== 'created' && one.startedAtMs === other.startedAtMs;
}

function roleName({ identity }: ObservedContainer): string {
  return identity.role === 'sandbox' ? '' : identity.container;
}
