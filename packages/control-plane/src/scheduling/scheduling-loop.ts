import type { Pod } from '@berth/api';
import type { Registry, WriteContext } from '@berth/registry';
import type { Fence } from '@berth/store';
import { WorkStatus, type World } from '@berth/world';
import type { Logger } from 'pino';
import type { Registry as MetricsRegistry } from 'prom-client';
import { type BindingResult, BindingWriter } from './binding-writer.ts';
import { ClusterFeed, type FeedListener, type SchedulingCache } from './cluster-feed.ts';
import { EvictionWriter } from './eviction-writer.ts';
import { inProcessEngine } from './in-process-engine.ts';
import { mainThreadEngine } from './main-thread-engine.ts';
import type { PlacementEngine, Preempting, SchedulerConfig, StepRequest, StepResult } from './placement-engine.ts';
import type { PodFailures } from './pod-failures.ts';
import { type SchedulingMetrics, schedulingMetrics } from './scheduling-metrics.ts';
import { UnschedulableWriter } from './unschedulable-writer.ts';
import { WakeSignal } from './wake-signal.ts';
import { workerEngine } from './worker-engine.ts';

/** An event to record about a pod. */
export interface SchedulingEvent {
  readonly about: Pod;
  readonly type: 'Normal' | 'Warning';
  readonly reason: 'Scheduled' | 'FailedScheduling' | 'Preempted';
  readonly message: string;
}

export interface SchedulingOptions {
  readonly registry: Pick<Registry, 'bind' | 'modify' | 'delete'>;
  readonly cache: SchedulingCache;
  /** Resolves when the cache contains every write that has been applied. Rejects with the signal's reason. */
  catchUp(signal: AbortSignal): Promise<void>;
  /** The fence of the current leadership term. Writes after the term has ended are rejected. */
  readonly fence: Fence;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly log: Pick<Logger, 'info' | 'warn' | 'error'>;
  readonly metrics: MetricsRegistry;
  /** Best effort, never waits. */
  readonly recordEvent: (event: SchedulingEvent) => void;
  /** Default: a thread of its own. `on-demand` starts that thread only for a large cluster or after slow steps. */
  readonly engine?: 'thread' | 'in-process' | 'on-demand';
  readonly schedulers: readonly SchedulerConfig[];
  /** Without it, no node is avoided. */
  readonly podFailures?: Pick<PodFailures, 'viewOf'>;
}

/** The maximum number of changes in one step, so that no step takes long. */
const changesMax = 500;
/** The maximum number of decisions in one step. */
const decisionsMax = 500;
/** How often the reasons of unschedulable pods are refreshed, and for how many pods at a time. */
const reviewMs = 2_000;
const reviewsMax = 100;
/** In a larger cluster, a single step could delay the API server. */
const mainThreadNodesMax = 250;
/** Pause before a scheduler that failed is started again. */
const restartMs = 1_000;

/** Runs the scheduler while this server is the leader. Disposing stops it and waits for in-flight writes. */
export function startScheduling(options: SchedulingOptions): AsyncDisposable {
  const loop = new SchedulingLoop(options);
  return { [Symbol.asyncDispose]: () => loop.end() };
}

class SchedulingLoop {
  readonly #options: SchedulingOptions;
  readonly #metrics: SchedulingMetrics;
  readonly #wakeSignal = new WakeSignal();
  readonly #feed: ClusterFeed;
  readonly #bindings: BindingWriter;
  readonly #unschedulable: UnschedulableWriter;
  readonly #evictions: EvictionWriter;
  readonly #running: Promise<void>;
  readonly #stopping = new AbortController();
  #hasWork = false;
  #review: Disposable | undefined;
  #isReviewDue = false;
  #needsThread = false;

  constructor(options: SchedulingOptions) {
    const { registry, cache, world, fence, log, recordEvent } = options;
    const context: WriteContext = {
      requester: { user: 'system:kube-scheduler', groups: ['system:servers'] },
      cause: 'scheduler',
      fence,
    };
    this.#options = options;
    this.#metrics = schedulingMetrics(options.metrics);
    this.#bindings = new BindingWriter({
      registry,
      world,
      context,
      catchUp: () => this.#catchUp(),
      onResult: (result) => this.#settle(result),
      onReleased: (uid) => this.#feed.release(uid),
    });
    this.#unschedulable = new UnschedulableWriter({
      registry,
      world,
      context,
      onWritten: (about, message) => recordEvent({ about, type: 'Warning', reason: 'FailedScheduling', message }),
      onFailed: ({ metadata }, err) =>
        log.warn({ err, pod: metadata.name }, 'failed to write the PodScheduled condition'),
    });
    this.#evictions = new EvictionWriter({
      registry,
      world,
      context,
      onEvicted: (about, preemptor, node) => {
        const message = `Preempted by pod ${preemptor.metadata.uid} on node ${node}`;
        recordEvent({ about, type: 'Normal', reason: 'Preempted', message });
      },
      onFailed: ({ metadata }, err) => log.warn({ err, pod: metadata.name }, 'failed to delete a preemption victim'),
    });
    const listener: FeedListener = {
      onChanges: () => this.#wakeSignal.notify(),
      onAssigned: (uid) => {
        this.#unschedulable.forget(uid);
        this.#bindings.forget(uid);
      },
      onGone: (uid) => {
        this.#unschedulable.forget(uid);
        this.#bindings.forget(uid);
        this.#evictions.forget(uid);
      },
    };
    this.#feed = new ClusterFeed(cache, listener, options.podFailures);
    this.#running = this.#run();
  }

  async end(): Promise<void> {
    this.#stopping.abort();
    this.#wakeSignal.notify();
    this.#review?.[Symbol.dispose]();
    this.#feed[Symbol.dispose]();
    await this.#running;
    await Promise.all([this.#bindings.close(), this.#unschedulable.close(), this.#evictions.close()]);
  }

  get #isStopping(): boolean {
    return this.#stopping.signal.aborted;
  }

  /** The store checks only capacity, so a binding that the scheduler misses can break rules such as anti-affinity. */
  #catchUp(): Promise<void> {
    return this.#options.catchUp(this.#stopping.signal).catch(() => undefined);
  }

  /** A scheduler that fails is restarted and given the full state. In-flight bindings are not affected. */
  async #run(): Promise<void> {
    const { log, world } = this.#options;
    using status = new WorkStatus('scheduler', { world });
    await this.#catchUp();
    while (!this.#isStopping) {
      try {
        await using engine = this.#startEngine();
        await this.#drive(engine, status);
      } catch (error) {
        log.error({ err: error }, 'the scheduler failed and will be restarted');
        status.failed(error);
        await world.timers.sleep(restartMs);
      }
      if (this.#isStopping) return;
      // The new scheduler would not account for bindings that are still in flight.
      await this.#bindings.idle();
      this.#feed.restart();
    }
  }

  #startEngine(): PlacementEngine {
    const { engine = 'thread', schedulers, world } = this.#options;
    if (engine === 'in-process') return inProcessEngine(schedulers, world.clock);
    if (engine === 'thread' || this.#needsThread) return workerEngine(schedulers);
    return mainThreadEngine(schedulers, world.clock, () => {
      this.#needsThread = true;
    });
  }

  /** Whether the scheduler must move from the main thread to its own before the next step. */
  #outgrowsMainThread(): boolean {
    const { cache, engine } = this.#options;
    this.#needsThread ||= engine === 'on-demand' && cache.of('nodes').list().length > mainThreadNodesMax;
    return this.#needsThread;
  }

  async #drive(engine: PlacementEngine, status: WorkStatus): Promise<void> {
    const { engine: kind, world } = this.#options;
    const isOnMainThread = kind === 'on-demand' && !this.#needsThread;
    this.#hasWork = false;
    while (!this.#isStopping) {
      if (!this.#canStep()) await this.#wakeSignal.wait();
      // Lets other work run, and collects the changes of this event loop turn into one step.
      if (isOnMainThread) await new Promise<void>((resolve) => world.timers.soon(resolve));
      if (this.#isStopping || (isOnMainThread && this.#outgrowsMainThread())) return;
      const answer = await engine.step(this.#nextStep());
      this.#hasWork = answer.hasWork;
      this.#apply(answer);
      this.#reviewLater(answer);
      this.#measure(answer);
      if (!answer.hasWork && this.#feed.isEmpty) status.succeeded();
    }
  }

  #canStep(): boolean {
    return !this.#feed.isEmpty || (this.#hasWork && this.#bindings.freeSlots > 0) || this.#isReviewDue;
  }

  /** Makes no decisions until all changes are applied: the remaining ones may free a node or delete a pod. */
  #nextStep(): StepRequest {
    const changes = this.#feed.take(changesMax);
    if (!this.#feed.isEmpty) return { changes, decisions: 0, reviews: 0 };
    const reviews = this.#isReviewDue ? reviewsMax : 0;
    this.#isReviewDue = false;
    return { changes, decisions: Math.min(decisionsMax, this.#bindings.freeSlots), reviews };
  }

  /** Periodically refreshes the reasons of unschedulable pods. */
  #reviewLater({ parked }: StepResult): void {
    if (parked === 0 || this.#review !== undefined || this.#isStopping) return;
    this.#review = this.#options.world.timers.after(reviewMs, () => {
      this.#review = undefined;
      this.#isReviewDue = true;
      this.#wakeSignal.notify();
    });
  }

  #apply({ placed, preempting, rejected, errors }: StepResult): void {
    for (const fault of errors) this.#options.log.error({ fault }, 'the scheduler skipped an invalid object');
    for (const { uid, node, devices } of placed) {
      const pod = this.#feed.unassigned(uid);
      // The pod was deleted or bound in the meantime. The scheduler will receive that change.
      if (pod === undefined) continue;
      this.#bindings.bind(pod, node, devices);
    }
    for (const each of preempting) this.#preempt(each);
    for (const { uid, message } of rejected) {
      const pod = this.#feed.unassigned(uid);
      if (pod !== undefined) this.#unschedulable.report(pod, { message });
    }
  }

  #preempt({ uid, node, victims }: Preempting): void {
    const pod = this.#feed.unassigned(uid);
    if (pod === undefined) return;
    const message = `waiting for ${victims.length} pod(s) of lower priority to terminate on node ${node}`;
    this.#unschedulable.report(pod, { message, nominatedNodeName: node });
    for (const victim of victims) {
      const other = this.#feed.pod(victim);
      if (other !== undefined) this.#evictions.evict(other, pod, node);
    }
  }

  #settle({ pod, node, outcome, durationMs, error }: BindingResult): void {
    const { log, recordEvent } = this.#options;
    const { namespace = '', name = '', uid = '' } = pod.metadata;
    this.#metrics.bindings.inc({ outcome });
    if (this.#hasWork) this.#wakeSignal.notify();
    if (outcome !== 'bound') {
      if (outcome === 'failed') log.warn({ err: error, pod: `${namespace}/${name}`, uid }, 'a binding failed');
      return;
    }
    this.#metrics.bindingSeconds.observe(durationMs / 1000);
    const message = `Successfully assigned ${namespace}/${name} to ${node}`;
    recordEvent({ about: pod, type: 'Normal', reason: 'Scheduled', message });
  }

  #measure({ placed, preempting, rejected, pending, parked, decisionMs }: StepResult): void {
    const decided = placed.length + preempting.length + rejected.length;
    this.#metrics.decisions.inc({ result: 'placed' }, placed.length);
    this.#metrics.decisions.inc({ result: 'preempting' }, preempting.length);
    this.#metrics.decisions.inc({ result: 'unschedulable' }, rejected.length);
    this.#metrics.pods.set({ queue: 'pending' }, pending);
    this.#metrics.pods.set({ queue: 'unschedulable' }, parked);
    if (decided > 0) this.#metrics.decisionSeconds.observe(decisionMs / 1000 / decided);
  }
}
