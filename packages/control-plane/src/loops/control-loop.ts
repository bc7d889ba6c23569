import { deepEqual, unreachable } from '@berth/api';
import {
  type Controller,
  type EventDraft,
  everyKind,
  type Now,
  type Plan,
  type Write,
  type WriteRejection,
} from '@berth/controllers';
import { controllerCause, type ObjectChange, type Trigger, type WriteContext } from '@berth/registry';
import type { Fence } from '@berth/store';
import { untilSeen } from './cache-barrier.ts';
import type { Leadership } from './leadership.ts';
import { LoopFaults } from './loop-faults.ts';
import type { ReconcileResult } from './loop-metrics.ts';
import type { LoopCache } from './loop-ports.ts';
import { PlanExecution, type PlanOutcome } from './plan-execution.ts';
import type { PlanTask } from './plan-guard.ts';
import { RetryBackoff } from './retry-backoff.ts';
import { WakeReasons, type WokenBy, wokenByChange } from './wake-reasons.ts';
import { WorkQueue } from './work-queue.ts';

type KeysOf = Controller['watches'][number]['keys'];
type OfferedChange = Pick<ObjectChange, 'resource' | 'before' | 'after'> & Partial<Pick<ObjectChange, 'revision'>>;

const noTasks: readonly PlanTask[] = [];

/** The number of keys processed concurrently. A key that waits for the store leaves the CPU to others. */
const concurrency = 8;

/**
 * A slower write is probably blocked, for example by a hanging admission webhook. Its key no longer counts toward the
 * concurrency limit, so that others can proceed. At most `slowKeysMax` keys are exempted in this way.
 */
const slowWriteMs = 1_000;
const slowKeysMax = 256;

/**
 * After an expensive reconciliation, such as a Service with thousands of pods, the key pauses for ten times as long.
 * Changes accumulate and are handled together, so the key uses at most a tenth of the CPU however many changes arrive.
 */
const defaultThrottleFactor = 10;
const minThrottleMs = 10;
const maxSharedThrottleMs = 500;
const maxThrottleMs = 2_000;

/**
 * The maximum backoff after transient errors (conflicts, an unavailable store), so that work resumes soon after they
 * clear.
 */
const transientBackoffMaxMs = 1_000;

/**
 * The maximum backoff for a plan with unconfirmed assumptions. It waits for another API server, which may be down for a
 * long time, and each attempt may cost requests.
 */
const unconfirmedBackoffMaxMs = 8_000;

/**
 * Runs one controller: takes keys from its queue, asks for a plan, executes it, and repeats until there is nothing to
 * do.
 */
export class ControlLoop implements AsyncDisposable {
  readonly name: string;
  readonly #controller: Controller;
  readonly #leadership: Leadership;
  readonly #queue: WorkQueue;
  readonly #backoff = new RetryBackoff();
  readonly #reasons = new WakeReasons();
  readonly #watches = new Map<string, KeysOf[]>();
  readonly #inProgress = new Set<Promise<void>>();
  readonly #faults: LoopFaults;
  /** The keys that were taken from the queue, and have no plan yet. */
  readonly #taken = new Set<PlanTask>();
  readonly #onArrival: () => void;
  #reportedDepth = 0;
  /** The number of keys in progress whose writes are slow. */
  #slowKeys = 0;

  /** `onArrival` is called when there are new `tasks`. */
  constructor(controller: Controller, leadership: Leadership, onArrival: () => void) {
    this.name = controller.name;
    this.#controller = controller;
    this.#leadership = leadership;
    this.#onArrival = onArrival;
    this.#faults = new LoopFaults(controller, leadership);
    this.#queue = new WorkQueue(leadership.world, onArrival);
    for (const { resource, keys } of controller.watches)
      this.#watches.set(resource, [...(this.#watches.get(resource) ?? []), keys]);
    this.#wake(controller.initialKeys ?? [], { weight: 0 });
  }

  /**
   * Enqueues the keys that a change affects. A change without a revision is an object that existed when the loops
   * started.
   */
  offer(change: OfferedChange): void {
    for (const watched of [change.resource, everyKind])
      for (const keys of this.#watches.get(watched) ?? []) this.#enqueue(keys, change);
  }

  /** Subscribes each watch to the changes of the cache. */
  follow(cache: Pick<LoopCache, 'onChange'>): Disposable {
    const listening = new DisposableStack();
    for (const { keys, resource, whileAny } of this.#controller.watches) {
      const resources = resource === everyKind ? undefined : [resource];
      listening.use(cache.onChange((change) => this.#enqueue(keys, change), { resources, whileAny }));
    }
    return listening;
  }

  #enqueue(keys: KeysOf, change: OfferedChange): void {
    const { after, before, resource } = change;
    const { view } = this.#leadership;
    const old = before && keys(before, view, resource, after);
    const now = after && keys(after, view, resource, before);
    if (old?.length && !deepEqual(old, now)) this.#wake(old, wokenByChange(change));
    if (now?.length) this.#wake(now, wokenByChange(change));
  }

  watches(resource: string): boolean {
    return this.#watches.has(resource) || this.#watches.has(everyKind);
  }

  nodeSessionChanged(nodeName: string): void {
    this.#wake(this.#controller.nodeSessionKeys?.(nodeName) ?? [], { weight: 2, trigger: { kind: 'node' } });
  }

  requestsHeld(serviceKey: string): void {
    this.#wake(this.#controller.heldRequestKeys?.(serviceKey, this.#leadership.view) ?? [], { weight: 0 });
  }

  /** The keys that can be reconciled now, within the concurrency limit. A task stays in the result until it has run. */
  tasks(): readonly PlanTask[] {
    const queue = this.#queue;
    const count = Math.min(queue.depth, concurrency + Math.min(this.#slowKeys, slowKeysMax) - queue.working);
    if ((count <= 0 && this.#taken.size === 0) || this.#leadership.signal.aborted) return noTasks;
    if (this.#controller.isReady?.(this.#leadership.view, this.#resume) === false) return noTasks;
    for (let at = 0; at < count; at++) this.#taken.add(this.#taskOf(queue.take() as string));
    this.#reportDepth();
    return [...this.#taken];
  }

  /** Takes a key at once, because the next change can make the controller wait again. */
  readonly #resume = (): void => {
    const [task] = this.tasks();
    if (task === undefined) return;
    this.#leadership.guard.run([[task]], 0);
    this.#onArrival();
  };

  /** Stops taking keys, and resolves when the writes in progress have finished. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#queue[Symbol.dispose]();
    this.#faults[Symbol.dispose]();
    await Promise.all(this.#inProgress);
    this.#reportDepth();
  }

  #wake(keys: readonly string[], reason: WokenBy): void {
    if (this.#leadership.signal.aborted) return;
    for (const key of keys) {
      this.#reasons.note(key, reason);
      this.#queue.add(key);
    }
    this.#reportDepth();
  }

  #taskOf(key: string): PlanTask {
    const { view, world } = this.#leadership;
    const fail = (error: unknown, isSetAside: boolean, planMs: number): void => {
      this.#taken.delete(task);
      this.#faults.failed(key, error, isSetAside);
      this.#finish(key, this.#reasons.take(key), { result: 'faulty', planMs });
    };
    const task: PlanTask = {
      id: `${this.name} ${key}`,
      objects: () => this.#faults.inputsOf(key),
      fail: (reason, isSetAside) => fail(reason, isSetAside, maxThrottleMs),
      plan: () => {
        const now = this.#now();
        try {
          const plan = this.#controller.reconcile(view, key, now);
          const planMs = world.clock.monotonicMs() - now.monotonicMs;
          return () => this.#reconcile(task, key, plan, planMs);
        } catch (error) {
          // That is a bug, and must not stop the other loops.
          return () => fail(error, false, world.clock.monotonicMs() - now.monotonicMs);
        }
      },
    };
    return task;
  }

  #reconcile(task: PlanTask, key: string, plan: Plan, planMs: number): void {
    const reason = this.#reasons.take(key);
    this.#taken.delete(task);
    this.#faults.succeeded(key);
    this.#leadership.metrics.planSeconds.observe({ loop: this.name }, planMs / 1000);
    if (plan.writes.length === 0) {
      this.#finish(key, reason, { result: 'idle', planMs, ...requeueOf(plan) });
      return;
    }
    const slowWriteTimer = this.#trackSlowWrites();
    const work = this.#runPlan(key, plan, reason.trigger)
      .catch((error: unknown): ReconcileResult => {
        if (!this.#leadership.signal.aborted)
          this.#leadership.log.error(
            { loop: this.name, key, err: error },
            'a reconciliation was aborted by an unexpected error',
          );
        return 'unknown';
      })
      .then((result) => {
        slowWriteTimer[Symbol.dispose]();
        this.#finish(key, reason, { result, planMs, ...requeueOf(plan) });
      })
      .finally(() => this.#inProgress.delete(work));
    this.#inProgress.add(work);
  }

  /** Dispose of the result when the writes have finished. */
  #trackSlowWrites(): Disposable {
    let isSlow = false;
    const { registry, world } = this.#leadership;
    const timer = world.timers.every(slowWriteMs, () => {
      // When the store is behind, all writes are slow, and more keys would only make them slower.
      if (isSlow || registry.isCongested()) return;
      isSlow = true;
      this.#slowKeys += 1;
      this.#onArrival();
    });
    return {
      [Symbol.dispose]: () => {
        timer[Symbol.dispose]();
        if (isSlow) this.#slowKeys -= 1;
      },
    };
  }

  async #runPlan(key: string, plan: Plan, trigger: Trigger | undefined): Promise<ReconcileResult> {
    const { catchUp, extensions, log } = this.#leadership;
    const doubt = extensions && (await extensions.doubt(plan, catchUp));
    if (doubt !== undefined) {
      log.debug({ loop: this.name, key }, doubt.why);
      if (doubt.event !== undefined) this.#leadership.emitEvent(this.name, doubt.event);
      return 'doubted';
    }
    const outcome = await this.#execute(plan, trigger);
    switch (outcome.kind) {
      case 'done':
      case 'moot':
        return outcome.kind;
      case 'refused': {
        const { message, reason, write } = outcome.rejection;
        const isPolled = write.kind === 'dryRun' && plan.requeueAfterMs !== undefined;
        if (!isPolled) log.warn({ loop: this.name, key, reason }, message);
        await this.#reportRejection(key, outcome.rejection, trigger);
        return isPolled ? 'done' : 'refused';
      }
      case 'conflict':
        log.debug({ loop: this.name, key, err: outcome.error }, 'a write conflicted with a concurrent change');
        return 'conflict';
      case 'unavailable':
        log.warn(
          { loop: this.name, key, err: outcome.error },
          'a write failed because the API is temporarily unavailable',
        );
        return 'unavailable';
      case 'unknown':
        log.warn({ loop: this.name, key, err: outcome.error }, 'the outcome of a write is unknown');
        await this.#leadership.catchUp();
        return 'unknown';
      case 'fenced':
        this.#leadership.end();
        return 'fenced';
      default:
        return unreachable(outcome);
    }
  }

  /** Executes a plan and waits until the cache contains its writes. */
  async #execute(plan: Plan, trigger: Trigger | undefined): Promise<PlanOutcome> {
    const { cache, extensions, fence, metrics, registry, signal } = this.#leadership;
    const execution = new PlanExecution({
      registry,
      extensions,
      context: this.#context(fence, trigger),
      onWritten: (write, name) => {
        metrics.writes.inc({ loop: this.name, kind: write.kind });
        const event = eventOf(write, name);
        if (event !== undefined) this.#leadership.emitEvent(this.name, event);
      },
    });
    const outcome = await execution.run(plan);
    await untilSeen(cache, execution.written, signal);
    return outcome;
  }

  async #reportRejection(key: string, rejection: WriteRejection, trigger: Trigger | undefined): Promise<void> {
    const plan = this.#controller.rejected?.(this.#leadership.view, key, this.#now(), rejection);
    if (plan === undefined || plan.writes.length === 0) return;
    const outcome = await this.#execute(plan, trigger);
    if (outcome.kind === 'fenced') this.#leadership.end();
  }

  #finish(key: string, reason: WokenBy, { planMs, requeueAfterMs, result }: ReconcileOutcome): void {
    this.#leadership.metrics.reconciliations.inc({ loop: this.name, result });
    const { aborted } = this.#leadership.signal;
    const { sharesThrottle, throttleFactor = defaultThrottleFactor } = this.#controller;
    const busyKeys = sharesThrottle ? this.#queue.throttled + this.#queue.working + this.#queue.depth : 1;
    const ownMs = Math.min(planMs * throttleFactor, maxThrottleMs);
    const throttleMs = Math.max(ownMs, Math.min(ownMs * busyKeys, maxSharedThrottleMs));
    this.#queue.done(key, throttleMs < minThrottleMs || aborted ? 0 : throttleMs);
    if (aborted) return;
    // Other keys may have been waiting only because of the concurrency limit.
    if (this.#queue.depth > 0) this.#onArrival();
    if (result === 'idle' || result === 'done' || result === 'moot') {
      this.#backoff.forget(key);
      if (requeueAfterMs === undefined) return;
      this.#reasons.defer(key, reason);
      this.#queue.addAfter(key, requeueAfterMs);
      return;
    }
    this.#reasons.note(key, reason);
    const mayPersist = result === 'refused' || result === 'faulty';
    const longestMs = result === 'doubted' ? unconfirmedBackoffMaxMs : transientBackoffMaxMs;
    this.#queue.addAfter(key, this.#backoff.nextDelayMs(key, mayPersist ? undefined : longestMs));
  }

  #now(): Now {
    const { stallDetector, world } = this.#leadership;
    const { clock } = world;
    return {
      wallMs: clock.wallMs(),
      monotonicMs: clock.monotonicMs(),
      observingSinceMonotonicMs: stallDetector.sinceMonotonicMs,
      stalledMsSince: (monotonicMs) => stallDetector.stalledMsSince(monotonicMs),
    };
  }

  #context(fence: Fence, trigger: Trigger | undefined): WriteContext {
    return {
      requester: { user: `system:controller:${this.name}`, groups: ['system:servers'] },
      cause: controllerCause(this.name, trigger),
      fence,
    };
  }

  #reportDepth(): void {
    const { depth } = this.#queue;
    if (depth === this.#reportedDepth) return;
    this.#reportedDepth = depth;
    this.#leadership.metrics.queueDepth.set({ loop: this.name }, depth);
  }
}

/** The outcome of one reconciliation. */
interface ReconcileOutcome {
  readonly result: ReconcileResult;
  readonly planMs: number;
  readonly requeueAfterMs?: number;
}

function requeueOf(plan: Plan): Pick<ReconcileOutcome, 'requeueAfterMs'> {
  return plan.requeueAfterMs === undefined ? {} : { requeueAfterMs: plan.requeueAfterMs };
}

function eventOf(write: Write, name: string): EventDraft | undefined {
  if (write.kind === 'event') return write;
  const event = 'event' in write ? write.event : undefined;
  return event === undefined || write.kind !== 'create'
    ? event
    : { ...event, message: event.message.replace('{name}', () => name) };
}
