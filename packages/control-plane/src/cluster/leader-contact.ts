import type { Leadership, Store } from '@berth/store';
import { onSharedTick, type World } from '@berth/world';

export interface LeaderContactOptions {
  readonly store: Pick<Store, 'onLeadership'>;
  readonly cache: { readonly revision: number };
  readonly world: Pick<World, 'timers'>;
  /** Multiplies the timeouts, because all agents of an impaired server connect to the others. Default: 1. */
  heartbeatFactor?(): number;
}

/** Time is counted in ticks, so that a stall of this server is not blamed on the leader. */
const tickMs = 200;
/** A planned transfer of leadership takes less than this. */
const leaderlessTicksMax = 2;
/** The leader drops a server's sessions after the same silence. Agents then have `--node-loss-after` to reach another server. */
const unacknowledgedTicksMax = 5;
const behindTicksMax = 25;

/**
 * Decides whether this server can serve agents: the leader must receive its session reports, and its state must keep up
 * with the leader's.
 */
export class LeaderContact implements Disposable {
  readonly #cache: LeaderContactOptions['cache'];
  readonly #factor: () => number;
  readonly #following: Disposable;
  readonly #ticking: Disposable;
  #leadership: Leadership = { kind: 'leaderless', reason: 'this server is starting' };
  #leaderlessTicks = 0;
  #unacknowledgedTicks = 0;
  #leaderRevision = 0;
  /** A revision that the leader had `ticks` ago, and that this server has yet to reach. */
  #awaited = { revision: 0, ticks: 0 };
  #isBehind = false;

  constructor({ cache, heartbeatFactor = () => 1, store, world }: LeaderContactOptions) {
    this.#factor = heartbeatFactor;
    this.#cache = cache;
    this.#following = store.onLeadership((leadership) => {
      this.#leadership = leadership;
      if (leadership.kind !== 'leaderless') this.#leaderlessTicks = 0;
    });
    this.#ticking = onSharedTick(world.timers, tickMs, () => this.#tick());
  }

  /** Why agents should use another server; undefined while this one is healthy. */
  get impairment(): string | undefined {
    const leadership = this.#leadership;
    if (leadership.kind === 'leader') return undefined;
    const extraTicks = (this.#factor() - 1) * unacknowledgedTicksMax;
    const isUnacknowledged = this.#unacknowledgedTicks > unacknowledgedTicksMax + extraTicks;
    if (leadership.kind === 'leaderless')
      return isUnacknowledged || this.#leaderlessTicks > leaderlessTicksMax + extraTicks
        ? 'the server has no leader'
        : undefined;
    const { name } = leadership.leader;
    if (isUnacknowledged) return `the leader ${name} does not acknowledge the server's session reports`;
    return this.#isBehind ? `the server's state is behind that of the leader ${name}` : undefined;
  }

  /** The leader has received a session report. */
  acknowledged(leaderRevision: number | undefined): void {
    this.#unacknowledgedTicks = 0;
    this.#leaderRevision = leaderRevision ?? 0;
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
    this.#ticking[Symbol.dispose]();
  }

  #tick(): void {
    const { kind } = this.#leadership;
    if (kind === 'leader') this.acknowledged(undefined);
    else this.#unacknowledgedTicks += 1;
    if (kind === 'leaderless') this.#leaderlessTicks += 1;
    const isReached = this.#cache.revision >= this.#awaited.revision;
    this.#awaited.ticks += 1;
    // A server that is catching up stays behind until it reaches a revision in time.
    if (this.#awaited.ticks > behindTicksMax * this.#factor()) this.#isBehind = true;
    else if (isReached) this.#isBehind = false;
    if (isReached) this.#awaited = { revision: this.#leaderRevision, ticks: 0 };
  }
}
