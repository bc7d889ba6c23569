import type { agentV1 } from '@berth/wire';
import { onSharedTick, WorkStatus, type World } from '@berth/world';
import type { UsageReading, UsageSource } from '../cgroup/usage-source.ts';
import type { Log } from '../logging/log.ts';
import { isMember, isRunningMember, type ObservedContainer } from '../pod-model/observed-container.ts';
import type { ProbeTiming } from './probe-timing.ts';

/** The measurement interval, and so the age of `kubectl top` data. A load increase shows fully after two intervals. */
const usageEveryMs = 5_000;
/** An average over a shorter window is not meaningful. */
const windowMsMin = 1_000;
/** For a container younger than this, the first value is its average since it started. */
const freshMs = 60_000;

export interface UsageMeterOptions {
  readonly source: UsageSource;
  readonly containers: () => readonly ObservedContainer[];
  /** The application metrics scraped from pods. */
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

/** The key of the whole host among the container IDs. */
const wholeHost = '';

/** Measures the usage of the node and its pods, averaged between consecutive measurements. */
export class UsageMeter implements Disposable {
  readonly #options: UsageMeterOptions;
  readonly #timer: Disposable;
  #points = new Map<string, Point>();
  readonly #status: WorkStatus;
  #isMeasuring = false;
  #isReading = false;
  #measured: Omit<agentV1.NodeUsage, 'series'> | undefined;
  #series: readonly agentV1.PodSeries[] = [];

  constructor(options: UsageMeterOptions) {
    this.#options = options;
    this.#status = new WorkStatus('usage', options);
    const scan = (): void => {
      void this.scan();
      void this.#read();
    };
    this.#timer = onSharedTick(options.world.timers, usageEveryMs, scan);
    scan();
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#status[Symbol.dispose]();
  }

  /** The averages that were measured last; undefined before the first measurement. */
  get measured(): Omit<agentV1.NodeUsage, 'series'> | undefined {
    return this.#measured;
  }

  async scan(): Promise<void> {
    // Skip this round if the previous measurement is still running.
    if (this.#isMeasuring) return;
    this.#isMeasuring = true;
    await this.#status.attempt(() => this.#scan());
    this.#isMeasuring = false;
  }

  async #scan(): Promise<void> {
    const { containers, probes, source, world } = this.#options;
    const running = containers().filter(isMember).filter(isRunningMember);
    source.retainOnly(new Set(running.map(({ id }) => id)));
    const points = new Map<string, Point>();
    const node = this.#usage(wholeHost, await source.machine(), undefined, points);
    probes?.recordHostUsage(node);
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
      // Omit the pod if a container is missing, because a partial sum would look complete.
      return known.length < members.length ? [] : [{ uid, containers: known }];
    });
    this.#measured = { takenAtMs: Math.round(world.clock.wallMs()), node, pods };
    this.#emit();
  }

  /** Runs independently of the measurement, so that slow pods do not delay it. */
  async #read(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      const before = this.#series;
      this.#series = await this.#options.series();
      if (before.length + this.#series.length > 0) this.#emit();
    } finally {
      this.#isReading = false;
    }
  }

  #emit(): void {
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
    const { cpuNanos, fileCacheBytes, memoryBytes } = reading;
    points.set(id, { cpuNanos, atMs });
    const last = this.#points.get(id);
    // A restarted container's counter starts at 0 again.
    const isSame = last !== undefined && last.cpuNanos <= cpuNanos;
    const before = isSame ? last : firstPoint(startedAtMs, clock.wallMs(), atMs);
    if (before === undefined || atMs - before.atMs < windowMsMin) return undefined;
    const windowMs = atMs - before.atMs;
    return {
      cpuNanocores: Math.round(((cpuNanos - before.cpuNanos) * 1_000) / windowMs),
      memoryBytes: Math.round(memoryBytes),
      windowMs: Math.round(windowMs),
      fileCacheBytes,
    };
  }
}

function firstPoint(startedAtMs: number | undefined, wallMs: number, atMs: number): Point | undefined {
  const ageMs = startedAtMs === undefined ? Number.POSITIVE_INFINITY : wallMs - startedAtMs;
  return ageMs >= 0 && ageMs <= freshMs ? { cpuNanos: 0, atMs: atMs - ageMs } : undefined;
}
