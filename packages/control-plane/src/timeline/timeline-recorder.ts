import { hash } from 'node:crypto';
import { BoundedMap, isCopyNamespace, resources } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { HealthProblem } from '@berth/api/health';
import {
  type Occurrence,
  recordedFact,
  type StackPlace,
  serverDiskOccurrence,
  type TimelineFact,
  type TimelineReason,
  timelineEvent,
} from '@berth/api/timeline';
import type { ObjectCache, Registry, WriteContext } from '@berth/registry';
import type { Fence } from '@berth/store';
import { RetryLoop, type World } from '@berth/world';
import type { Logger } from 'pino';
import { failureOf } from '../loops/write-outcome.ts';
import { type Concern, concernOf, followedResources, stacksOn } from './change-facts.ts';

export interface TimelineRecorderOptions {
  readonly cache: Pick<ObjectCache, 'of' | 'onChange'>;
  readonly registry: Pick<Registry, 'create' | 'modify'>;
  readonly world: World;
  readonly log: Pick<Logger, 'warn'>;
  readonly fence: Fence;
  /** The leader's name and its own problems. A fork has no disk. */
  readonly server?: { readonly name: string; problems(): Promise<readonly HealthProblem[]> } | undefined;
}

/** A repetition after a longer time begins a new series. */
const seriesGapMs = 15 * 60_000;
/** A series is written at most once in this time. */
const seriesWriteMs = 30_000;
/** While this many series wait for the store, further ones are dropped. */
const waitingSeriesMax = 10_000;
const diskCheckMs = 30_000;

const { events, namespaces } = resources;

/** The end of a server's fault also concerns the stacks that have left the server because of it. */
const faultEnds: Readonly<Partial<Record<TimelineReason, TimelineReason>>> = {
  ServerLost: 'ServerReturned',
  DiskFull: 'DiskFreed',
  DiskLow: 'DiskFreed',
};

/** Stores what happens to stacks as Events. What cannot be written, as on a full disk, waits with its original time. */
export class TimelineRecorder implements AsyncDisposable {
  readonly #options: TimelineRecorderOptions;
  readonly #context: WriteContext;
  readonly #parts = new DisposableStack();
  readonly #loop: RetryLoop;
  /** By `NAMESPACE/PREFIX` of the Events' names, oldest first. */
  readonly #waiting = new Map<string, readonly TimelineFact[]>();
  /** By the same key, on the monotonic clock. */
  readonly #writtenMs = new BoundedMap<string, number>(waitingSeriesMax);
  /** By `REASON NODE` of the end of a fault, and then by `NAMESPACE/STACK`. */
  #affected: Map<string, Map<string, StackPlace>> | undefined;
  #isDiskLow = false;

  constructor(options: TimelineRecorderOptions) {
    const { cache, fence, server, world } = options;
    this.#options = options;
    this.#context = {
      requester: { user: 'system:stack-timeline', groups: ['system:servers'] },
      cause: 'events:stack-timeline',
      fence,
    };
    this.#loop = this.#parts.use(new RetryLoop('stackTimelines', () => this.#flush(), { ...options, defers: true }));
    const filter = { resources: followedResources };
    this.#parts.use(cache.onChange((change) => this.#take(concernOf(change.resource, change, cache)), filter));
    if (server !== undefined) this.#parts.use(world.timers.every(diskCheckMs, () => void this.#checkDisk(server)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#parts.dispose();
    await this.#loop.running;
  }

  async #checkDisk({ name, problems }: NonNullable<TimelineRecorderOptions['server']>): Promise<void> {
    const shortage = (await problems()).find(({ code }) => code === 'ServerDiskLow')?.message;
    if (this.#isDiskLow === (shortage !== undefined)) return;
    this.#isDiskLow = shortage !== undefined;
    this.#take({
      occurrences: [serverDiskOccurrence(name, shortage)],
      stacks: () => stacksOn(name, this.#options.cache),
    });
  }

  #take(concern: Concern | undefined): void {
    if (concern === undefined || concern.occurrences.length === 0) return;
    const { cache } = this.#options;
    const present = concern.stacks();
    for (const occurrence of concern.occurrences) {
      const { node, reason } = occurrence;
      const isEnd = Object.values(faultEnds).includes(reason);
      const earlier = isEnd ? [...(this.#affectedStacks().get(`${reason} ${node}`)?.values() ?? [])] : [];
      const places = new Map([...present, ...earlier].map((each) => [`${each.namespace}/${each.stack}`, each]));
      for (const place of places.values()) {
        const namespace = cache.of(namespaces).get(place.namespace);
        // A copy of a stack is expected to fail, and its rehearsal reports that.
        if (namespace !== undefined && !isCopyNamespace(namespace)) this.#add(place, occurrence);
      }
    }
  }

  #add({ namespace, stack }: StackPlace, occurrence: Occurrence): void {
    const { endTime, node, reason, service, text, time, cause = text } = occurrence;
    const nowMs = this.#options.world.clock.wallMs();
    // The clock of a node may be ahead, and a container that never ran has the time 0.
    const msOf = (given = ''): number => Math.min(nowMs, parseTime(given) || nowMs);
    const [firstMs, lastMs] = [msOf(time), msOf(endTime ?? time)];
    const fact = { namespace, stack, reason, service, node, text, firstMs, lastMs, count: 1 };
    const key = `${namespace}/${stack}.${hash('sha256', `${reason} ${service} ${cause}`).slice(0, 12)}.`;
    const waiting = this.#waiting.get(key) ?? [];
    if (waiting.length === 0 && this.#waiting.size >= waitingSeriesMax) return;
    const last = waiting.at(-1);
    const series = last && joined(last, fact);
    this.#waiting.set(key, series === undefined ? [...waiting, fact] : waiting.with(-1, series));
    if (reason in faultEnds || Object.values(faultEnds).includes(reason)) noteFault(this.#affectedStacks(), fact);
    if (this.#delayOf(key) === 0) this.#loop.request();
    else this.#loop.requestAfter(this.#delayOf(key));
  }

  /** The Events tell a new leader which faults have not ended. */
  #affectedStacks(): Map<string, Map<string, StackPlace>> {
    if (this.#affected !== undefined) return this.#affected;
    this.#affected = new Map();
    const facts = this.#options.cache
      .of(events)
      .list()
      .flatMap((each) => recordedFact(each) ?? []);
    for (const fact of facts.toSorted((a, b) => a.lastMs - b.lastMs)) noteFault(this.#affected, fact);
    return this.#affected;
  }

  #delayOf(key: string): number {
    const writtenMs = this.#writtenMs.get(key) ?? Number.NEGATIVE_INFINITY;
    return Math.max(0, writtenMs + seriesWriteMs - this.#options.world.clock.monotonicMs());
  }

  async #flush(): Promise<void> {
    for (const key of [...this.#waiting.keys()].filter((each) => this.#delayOf(each) === 0)) {
      const facts = [...(this.#waiting.get(key) ?? [])];
      this.#waiting.delete(key);
      try {
        for (; facts[0] !== undefined && !this.#parts.disposed; facts.shift()) await this.#write(key, facts[0]);
      } catch (error) {
        const failure = failureOf(error);
        if (failure === 'fenced') return;
        if (failure === 'refused' || failure === 'moot') continue;
        this.#waiting.set(key, [...facts, ...(this.#waiting.get(key) ?? [])]);
        throw error;
      } finally {
        if (facts.length === 0) this.#writtenMs.set(key, this.#options.world.clock.monotonicMs());
      }
    }
    const delaysMs = [...this.#waiting.keys()].map((key) => this.#delayOf(key));
    if (delaysMs.length > 0) this.#loop.requestAfter(Math.min(...delaysMs));
  }

  async #write(key: string, fact: TimelineFact): Promise<void> {
    const { cache, registry } = this.#options;
    const prefix = key.slice(fact.namespace.length + 1);
    for (const event of cache.of(events).list(fact.namespace)) {
      const { name } = event.metadata;
      const recorded = name.startsWith(prefix) ? recordedFact(event) : undefined;
      const series = recorded && joined(recorded, fact);
      if (series === undefined) continue;
      const extended = (stored: typeof event) => ({ ...timelineEvent(name, series), metadata: stored.metadata });
      await registry.modify(events, event.metadata, 'object', extended, this.#context);
      return;
    }
    const name = prefix + Math.floor(fact.firstMs / 1_000).toString(16);
    await registry.create(events, fact.namespace, timelineEvent(name, fact), this.#context);
  }
}

/** Undefined if the two are too far apart for one series. */
function joined(earlier: TimelineFact, later: TimelineFact): TimelineFact | undefined {
  if (later.firstMs - earlier.lastMs > seriesGapMs || earlier.firstMs - later.lastMs > seriesGapMs) return undefined;
  const [firstMs, lastMs] = [Math.min(earlier.firstMs, later.firstMs), Math.max(earlier.lastMs, later.lastMs)];
  return { ...later, firstMs, lastMs, count: earlier.count + later.count };
}

function noteFault(affected: Map<string, Map<string, StackPlace>>, fact: TimelineFact): void {
  const { namespace, node, reason, stack } = fact;
  const key = `${faultEnds[reason] ?? reason} ${node}`;
  const stacks = affected.get(key) ?? new Map<string, StackPlace>();
  if (reason in faultEnds) stacks.set(`${namespace}/${stack}`, { namespace, stack });
  else stacks.delete(`${namespace}/${stack}`);
  if (stacks.size > 0) affected.set(key, stacks);
  else affected.delete(key);
}
