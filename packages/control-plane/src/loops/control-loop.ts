import { unreachable } from '@berth/api';
import {
  type Controller,
  type EventDraft,
  everyKind,
  type Now,
  type Plan,
  type Refusal,
  type View,
  type Write,
} from '@berth/controllers';
import { controllerCause, type ObjectChange, type Trigger, type WriteContext } from '@berth/registry';
import type { Fence } from '@berth/store';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { AwakeWatch } from './awake-watch.ts';
import { untilSeen } from './cache-barrier.ts';
import type { LoopMetrics, ReconcileResult } from './loop-metrics.ts';
import type { LoopCache, LoopExtensions, LoopRegistry } from './loop-ports.ts';
import { PlanExecution, type PlanOutcome } from './plan-execution.ts';
import { RetryBackoff } from './retry-backoff.ts';
import { WakeReasons, type WokenBy, wokenByChange } from './wake-reasons.ts';
import { WorkQueue } from './work-queue.ts';

/** What all loops of one reign share. */
export interface Reign {
  readonly registry: LoopRegistry;
  readonly cache: LoopCache;
  readonly view: View;
  /** Only for the loops that see them; then `view` has their objects too. */
  readonly extensions?: LoopExtensions | undefined;
  readonly world: World;
  readonly fence: Fence;
  readonly log: Logger;
  readonly metrics: LoopMetrics;
  /** Begun with the reign. */
  readonly awake: Pick<AwakeWatch, 'sinceMonotonicMs'>;
  /** Aborted when the reign ends. */
  readonly signal: AbortSignal;
  /** Tells the owner of an object; best effort, never waits. */
  announce(loop: string, event: EventDraft): void;
  /** Resolves when the cache shows everything that was acknowledged to anybody before the call. */
  catchUp(): Promise<void>;
  /** The store says that another leader reigns. */
  end(): void;
}

type KeysOf = Controller['watches'][number]['keys'];
type OfferedChange = Pick<ObjectChange, 'resource' | 'before' | 'after'> & Partial<Pick<ObjectChange, 'revision'>>;

/** Keys worked on at once: those that wait for the store leave the processor to others. */
const concurrency = 8;

/**
 * Writes that take longer wait for somebody else, such as an admission webhook that hangs: their keys no longer count, so that others get on. Of them so many
 * are in work at most.
 */
const slowWriteMs = 1_000;
const slowKeysMax = 256;

/**
 * A key that takes long to decide on, such as a service with thousands of pods, then rests ten times as long: meanwhile
 * changes gather, and one look serves them all. It costs at most a tenth of the processor however many changes come.
 */
const usualRestPerPlan = 10;
const shortestRestMs = 10;
const longestRestMs = 2_000;

/** Conflicts and an unavailable store pass: a key waits no longer than this, so that all goes on soon afterwards. */
const passingDelayMs = 1_000;

/** A plan that is doubted waits for another server, which may be down for long, and each look may cost requests. */
const doubtDelayMs = 8_000;

/** Runs one controller: takes keys, asks for a plan, carries it out, and looks again until there is nothing to do. */
export class ControlLoop implements AsyncDisposable {
  readonly name: string;
  readonly #controller: Controller;
  readonly #reign: Reign;
  readonly #queue: WorkQueue;
  readonly #backoff = new RetryBackoff();
  readonly #reasons = new WakeReasons();
  readonly #watches = new Map<string, KeysOf[]>();
  readonly #inWork = new Set<Promise<void>>();
  readonly #onArrival: () => void;
  #shownDepth = 0;
  /** Keys in work whose writes are slow. */
  #slowKeys = 0;

  /** `onArrival` is called when there is something to `step`. */
  constructor(controller: Controller, reign: Reign, onArrival: () => void) {
    this.name = controller.name;
    this.#controller = controller;
    this.#reign = reign;
    this.#onArrival = onArrival;
    this.#queue = new WorkQueue(reign.world, onArrival);
    for (const { resource, keys } of controller.watches)
      this.#watches.set(resource, [...(this.#watches.get(resource) ?? []), keys]);
    this.#wake(controller.standingKeys ?? [], { weight: 0 });
  }

  /** Wakes the keys that a change concerns. Without a revision it is an object that was there when the loops began. */
  offer(change: OfferedChange): void {
    const { after, before, resource } = change;
    const { view } = this.#reign;
    const reason = wokenByChange(change);
    for (const watched of [resource, everyKind])
      for (const keys of this.#watches.get(watched) ?? []) {
        if (before !== undefined) this.#wake(keys(before, view, resource), reason);
        if (after !== undefined) this.#wake(keys(after, view, resource), reason);
      }
    this.#showDepth();
  }

  nodeSessionChanged(nodeName: string): void {
    this.#wake(this.#controller.nodeSessionKeys?.(nodeName) ?? [], { weight: 2, trigger: { kind: 'node' } });
  }

  /** Looks at one key; false when there is none, or enough are in work. */
  step(): boolean {
    if (this.#reign.signal.aborted || this.#queue.working - Math.min(this.#slowKeys, slowKeysMax) >= concurrency)
      return false;
    const key = this.#queue.take();
    if (key === undefined) return false;
    this.#showDepth();
    this.#look(key);
    return true;
  }

  /** Takes no more keys, and resolves when the writes under way have ended. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#queue[Symbol.dispose]();
    await Promise.all(this.#inWork);
    this.#showDepth();
  }

  #wake(keys: readonly string[], reason: WokenBy): void {
    if (this.#reign.signal.aborted) return;
    for (const key of keys) {
      this.#reasons.note(key, reason);
      this.#queue.add(key);
    }
  }

  #look(key: string): void {
    const { clock } = this.#reign.world;
    const reason = this.#reasons.take(key);
    const startedMs = clock.monotonicMs();
    const plan = this.#plan(key);
    const planMs = clock.monotonicMs() - startedMs;
    this.#reign.metrics.planSeconds.observe({ loop: this.name }, planMs / 1000);
    if (plan === undefined || plan.writes.length === 0) {
      this.#finish(key, reason, { result: plan === undefined ? 'faulty' : 'idle', planMs, ...requeueOf(plan) });
      return;
    }
    const patience = this.#noticeSlowWrites();
    const work = this.#carryOut(key, plan, reason.trigger)
      .catch((error: unknown): ReconcileResult => {
        if (!this.#reign.signal.aborted)
          this.#reign.log.error({ loop: this.name, key, err: error }, 'a plan broke off');
        return 'unknown';
      })
      .then((result) => {
        patience[Symbol.dispose]();
        this.#finish(key, reason, { result, planMs, ...requeueOf(plan) });
      })
      .finally(() => this.#inWork.delete(work));
    this.#inWork.add(work);
  }

  /** To be disposed of when the writes have ended. */
  #noticeSlowWrites(): Disposable {
    let isSlow = false;
    const timer = this.#reign.world.timers.after(slowWriteMs, () => {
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

  /** Undefined when the controller itself fails, which is a fault of ours and must not stop the other loops. */
  #plan(key: string): Plan | undefined {
    try {
      return this.#controller.reconcile(this.#reign.view, key, this.#now());
    } catch (error) {
      this.#reign.log.error({ loop: this.name, key, err: error }, 'a controller failed');
      return undefined;
    }
  }

  async #carryOut(key: string, plan: Plan, trigger: Trigger | undefined): Promise<ReconcileResult> {
    const { catchUp, extensions, log } = this.#reign;
    const doubt = extensions && (await extensions.doubt(plan, catchUp));
    if (doubt !== undefined) {
      log.debug({ loop: this.name, key }, doubt.why);
      if (doubt.event !== undefined) this.#reign.announce(this.name, doubt.event);
      return 'doubted';
    }
    const outcome = await this.#execute(plan, trigger);
    switch (outcome.kind) {
      case 'done':
      case 'moot':
        return outcome.kind;
      case 'refused':
        log.warn({ loop: this.name, key, reason: outcome.refusal.reason }, outcome.refusal.message);
        await this.#noteRefusal(key, outcome.refusal, trigger);
        return 'refused';
      case 'conflict':
        log.debug({ loop: this.name, key, err: outcome.error }, 'the cluster changed meanwhile');
        return 'conflict';
      case 'unavailable':
        log.warn({ loop: this.name, key, err: outcome.error }, 'a write was not possible');
        return 'unavailable';
      case 'unknown':
        log.warn({ loop: this.name, key, err: outcome.error }, 'the outcome of a write is unknown');
        await this.#reign.catchUp();
        return 'unknown';
      case 'fenced':
        this.#reign.end();
        return 'fenced';
      default:
        return unreachable(outcome);
    }
  }

  /** Carries a plan out and waits until the cache shows what it did. */
  async #execute(plan: Plan, trigger: Trigger | undefined): Promise<PlanOutcome> {
    const { cache, extensions, fence, metrics, registry, signal } = this.#reign;
    const execution = new PlanExecution({
      registry,
      extensions,
      context: this.#context(fence, trigger),
      onWritten: (write, name) => {
        metrics.writes.inc({ loop: this.name, kind: write.kind });
        const event = announcementOf(write, name);
        if (event !== undefined) this.#reign.announce(this.name, event);
      },
    });
    const outcome = await execution.run(plan);
    await untilSeen(cache, execution.written, signal);
    return outcome;
  }

  async #noteRefusal(key: string, refusal: Refusal, trigger: Trigger | undefined): Promise<void> {
    const plan = this.#controller.refused?.(this.#reign.view, key, this.#now(), refusal);
    if (plan === undefined || plan.writes.length === 0) return;
    const outcome = await this.#execute(plan, trigger);
    if (outcome.kind === 'fenced') this.#reign.end();
  }

  #finish(key: string, reason: WokenBy, { planMs, requeueAfterMs, result }: Look): void {
    this.#reign.metrics.reconciliations.inc({ loop: this.name, result });
    const { aborted } = this.#reign.signal;
    const restMs = Math.min(planMs * (this.#controller.restPerPlan ?? usualRestPerPlan), longestRestMs);
    this.#queue.done(key, restMs < shortestRestMs || aborted ? 0 : restMs);
    if (aborted) return;
    // Others may have waited only because too many keys were in work.
    if (this.#queue.depth > 0) this.#onArrival();
    if (result === 'idle' || result === 'done' || result === 'moot') {
      this.#backoff.forget(key);
      if (requeueAfterMs === undefined) return;
      this.#reasons.defer(key, reason);
      this.#queue.addAfter(key, requeueAfterMs);
      return;
    }
    this.#reasons.note(key, reason);
    const mayLast = result === 'refused' || result === 'faulty';
    const longestMs = result === 'doubted' ? doubtDelayMs : passingDelayMs;
    this.#queue.addAfter(key, this.#backoff.nextDelayMs(key, mayLast ? undefined : longestMs));
  }

  #now(): Now {
    const { clock } = this.#reign.world;
    return {
      wallMs: clock.wallMs(),
      monotonicMs: clock.monotonicMs(),
      hearingSinceMonotonicMs: this.#reign.awake.sinceMonotonicMs,
    };
  }

  #context(fence: Fence, trigger: Trigger | undefined): WriteContext {
    return {
      requester: { user: `system:controller:${this.name}`, groups: ['system:servers'] },
      cause: controllerCause(this.name, trigger),
      fence,
    };
  }

  #showDepth(): void {
    const { depth } = this.#queue;
    if (depth === this.#shownDepth) return;
    this.#shownDepth = depth;
    this.#reign.metrics.queueDepth.set({ loop: this.name }, depth);
  }
}

/** How a look at a key ended. */
interface Look {
  readonly result: ReconcileResult;
  readonly planMs: number;
  readonly requeueAfterMs?: number;
}

function requeueOf(plan: Plan | undefined): Pick<Look, 'requeueAfterMs'> {
  return plan?.requeueAfterMs === undefined ? {} : { requeueAfterMs: plan.requeueAfterMs };
}

function announcementOf(write: Write, name: string): EventDraft | undefined {
  if (write.kind === 'event') return write;
  const event = 'event' in write ? write.event : undefined;
  return event === undefined || write.kind !== 'create'
    ? event
    : { ...event, message: event.message.replace('{name}', () => name) };
}
