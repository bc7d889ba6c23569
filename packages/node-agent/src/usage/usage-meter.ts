import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import { isMember, isRunningMember, type ObservedContainer } from '../pod/observed-container.ts';
import type { ProbeTiming } from './probe-timing.ts';
import type { UsageReading, UsageSource } from './usage-source.ts';

/** From one measurement to the next, and so the age of what `kubectl top` shows. A higher load is known after two: one may have begun before it. */
const usageEveryMs = 5_000;
/** Over less time an average says nothing. */
const windowMsMin = 1_000;
/** Of a container that is not older, the use since its start is its first figure. */
const freshMs = 60_000;

export interface UsageMeterOptions {
  readonly source: UsageSource;
  readonly containers: () => readonly ObservedContainer[];
  /** What pods tell of themselves. */
  readonly series: () => Promise<readonly agentV1.PodSeries[]>;
  readonly probes?: ProbeTiming;
  readonly world: World;
  readonly log: Log;
  readonly onUsage: (usage: agentV1.NodeUsage) => void;
}

interface Point {
  readonly cpuNanos: number;
  readonly atMs: number;
}

/** The machine, among the containers' ids. */
const wholeMachine = '';

/** Measures what the node and its pods use, as averages between two looks. */
export class UsageMeter implements Disposable {
  readonly #options: UsageMeterOptions;
  readonly #timer: Disposable;
  #points = new Map<string, Point>();
  #isLooking = false;
  #isReading = false;
  #measured: Omit<agentV1.NodeUsage, 'series'> | undefined;
  #series: readonly agentV1.PodSeries[] = [];

  constructor(options: UsageMeterOptions) {
    this.#options = options;
    const look = (): void => {
      void this.look();
      void this.#read();
    };
    this.#timer = options.world.timers.every(usageEveryMs, look);
    look();
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  /** The averages that were measured last; undefined before the first measurement. */
  get measured(): Omit<agentV1.NodeUsage, 'series'> | undefined {
    return this.#measured;
  }

  async look(): Promise<void> {
    // A machine that takes longer than the interval is not asked twice at a time.
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      await this.#look();
    } catch (error) {
      this.#options.log.warn({ error }, 'what the node uses could not be measured');
    } finally {
      this.#isLooking = false;
    }
  }

  async #look(): Promise<void> {
    const { containers, probes, source, world } = this.#options;
    const running = containers().filter(isMember).filter(isRunningMember);
    source.retainOnly(new Set(running.map(({ id }) => id)));
    const points = new Map<string, Point>();
    const node = this.#usage(wholeMachine, await source.machine(), undefined, points);
    probes?.noteMachine(node);
    const measured = await Promise.all(
      running.map(async (container) => {
        const reading = await source.container(container.id, container.state.pid);
        return { container, usage: this.#usage(container.id, reading, container.state.startedAtMs, points) };
      }),
    );
    this.#points = points;
    const pods = [...Map.groupBy(measured, ({ container }) => container.identity.uid)].flatMap(([uid, members]) => {
      const known = members.flatMap(({ container, usage }) =>
        usage === undefined ? [] : [{ name: container.identity.container, usage, probe: probes?.of(container) }],
      );
      // The sum of some would look like the sum of all.
      return known.length < members.length ? [] : [{ uid, containers: known }];
    });
    this.#measured = { takenAtMs: Math.round(world.clock.wallMs()), node, pods };
    this.#tell();
  }

  /** Beside the measurement, which waits for no pod that answers late. */
  async #read(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      const before = this.#series;
      this.#series = await this.#options.series();
      if (before.length + this.#series.length > 0) this.#tell();
    } finally {
      this.#isReading = false;
    }
  }

  #tell(): void {
    if (this.#measured === undefined) return;
    const usage = { ...this.#measured, series: [...this.#series] };
    if (usage.node !== undefined || usage.pods.length + usage.series.length > 0) this.#options.onUsage(usage);
  }

  #usage(
    id: string,
    reading: UsageReading | undefined,
    startedAtMs: number | undefined,
    points: Map<string, Point>,
  ): agentV1.Usage | undefined {
    if (reading === undefined) return undefined;
    const { clock } = this.#options.world;
    const atMs = clock.monotonicMs();
    const { cpuNanos, memoryBytes } = reading;
    points.set(id, { cpuNanos, atMs });
    const last = this.#points.get(id);
    // One that was started again counts from nothing.
    const isSame = last !== undefined && last.cpuNanos <= cpuNanos;
    const before = isSame ? last : firstPoint(startedAtMs, clock.wallMs(), atMs);
    if (before === undefined || atMs - before.atMs < windowMsMin) return undefined;
    const windowMs = atMs - before.atMs;
    return {
      cpuNanocores: Math.round(((cpuNanos - before.cpuNanos) * 1_000) / windowMs),
      memoryBytes: Math.round(memoryBytes),
      windowMs: Math.round(windowMs),
    };
  }
}

function firstPoint(startedAtMs: number | undefined, wallMs: number, atMs: number): Point | undefined {
  const ageMs = startedAtMs === undefined ? Number.POSITIVE_INFINITY : wallMs - startedAtMs;
  return ageMs >= 0 && ageMs <= freshMs ? { cpuNanos: 0, atMs: atMs - ageMs } : undefined;
}
