import { backoffDelay } from '@berth/api';
import type { PathId } from './overlay-topology.ts';
import { PathHealth, tickMs } from './path-health.ts';

const ticksOf = (seconds: number): number => (seconds * 1000) / tickMs;
/** A path that has failed must answer for this long before it is used again. Every further failure doubles the time. */
const holdTicks = ticksOf(3);
const holdTicksMax = ticksOf(60);
const forgetFailuresTicks = ticksOf(300);
/** After a change, all paths are probed in every tick for this long. */
const searchTicks = ticksOf(10);
const retryTicks = ticksOf(1);
const standbyTicks = ticksOf(5);

interface Failures {
  readonly count: number;
  readonly tick: number;
}

/** Chooses the path to one peer, and decides which paths to probe. Time is counted in ticks. */
export class PathSelector {
  /** The path in use. It stays when no path answers, because the peer's agent may only be restarting. */
  current: PathId | undefined;
  #health = new Map<PathId, PathHealth>();
  readonly #failures = new Map<PathId, Failures>();
  #searchUntilTick = 0;

  /** `current` is the path that an earlier process used. */
  constructor(current: PathId | undefined) {
    this.current = current;
  }

  health(path: PathId | undefined): PathHealth | undefined {
    return path === undefined ? undefined : this.#health.get(path);
  }

  /** `paths` has the best path first. */
  allow(paths: readonly PathId[], tick: number): void {
    if (paths.some((path) => !this.#health.has(path))) this.#searchUntilTick = tick + searchTicks;
    this.#health = new Map(paths.map((path) => [path, this.#health.get(path) ?? new PathHealth()]));
    if (this.current !== undefined && !this.#health.has(this.current)) this.current = undefined;
    this.select(tick);
  }

  /** The paths to probe in this tick. `slowdown` stretches the intervals for an idle peer, and `phase` spreads peers. */
  due(tick: number, slowdown: number, phase: number): readonly PathId[] {
    const active = this.health(this.current);
    if (active?.isUp === true && active.misses >= 2) this.#searchUntilTick = tick + searchTicks;
    const isSearching = tick < this.#searchUntilTick && (active?.isUp !== true || active.misses >= 2);
    const due: PathId[] = [];
    let isBetter = true;
    for (const [path, health] of this.#health) {
      health.expire();
      const isCurrent = path === this.current;
      const isUrgent = isSearching || (health.isUp && (health.misses > 0 || (isBetter && !isCurrent)));
      const idleTicks = isBetter || active?.isUp !== true ? retryTicks : standbyTicks;
      const interval = isCurrent && health.isUp ? 1 : idleTicks;
      if (isUrgent || (tick + phase) % (interval * slowdown) === 0) due.push(path);
      if (isCurrent) isBetter = false;
    }
    return due;
  }

  /** Returns whether the path in use has changed. */
  select(tick: number): boolean {
    const before = this.current;
    const active = this.health(before);
    for (const [path, health] of this.#health) {
      if (path === before && health.isUp) return false;
      if (health.upSinceTick === undefined || !this.#mayReplace(active, path, health, tick - health.upSinceTick))
        continue;
      if (before !== undefined && active?.isUp === false) this.#recordFailure(before, tick);
      this.current = path;
      return true;
    }
    return false;
  }

  #mayReplace(active: PathHealth | undefined, path: PathId, health: PathHealth, upTicks: number): boolean {
    if (active === undefined) return true;
    if (active.isUp) {
      const failures = this.#failures.get(path)?.count ?? 0;
      const neededTicks = failures === 0 ? 0 : backoffDelay(failures - 1, holdTicks, holdTicksMax);
      return health.misses < 2 && upTicks >= neededTicks;
    }
    // When an agent stops or starts, all its paths do so at once. Only a difference between them is a network failure.
    return upTicks >= 2 && active.misses >= 2 && health.answeredTick > active.firstMissTick;
  }

  #recordFailure(path: PathId, tick: number): void {
    const last = this.#failures.get(path);
    const earlier = last !== undefined && tick - last.tick < forgetFailuresTicks ? last.count : 0;
    this.#failures.set(path, { count: earlier + 1, tick });
  }
}
