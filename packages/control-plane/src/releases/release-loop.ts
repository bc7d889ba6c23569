import { ApiError, formatTime, parseTime, resources, type Secret, type Stored } from '@berth/api';
import { hasVerdict, isReleaseFinished, releasePlanType, type StackCopy, type StackRelease } from '@berth/api/internal';
import type { ObjectChange } from '@berth/registry';
import type { Fence } from '@berth/store';
import { RetryLoop, timerMsMax } from '@berth/world';
import { catchUp } from '../loops/cache-barrier.ts';
import { releaseWriteContext } from './release-admission.ts';
import type * as attempts from './release-attempt.ts';

interface ReleaseLoopOptions extends attempts.ReleaseOptions {
  /** A simulation has loaded the code before, because virtual time would pass meanwhile. */
  readonly code?: typeof attempts;
}

const { secrets, stackCopies, stackReleases } = resources;
/** A plan without a release is deleted after this time. Its client has ended between the two writes. */
const orphanMs = 600_000;

interface Run {
  readonly attempt: attempts.ReleaseAttempt;
  readonly loop: RetryLoop;
}

/** The leader's task. It loads the code for releases when the first one appears. */
export class ReleaseLoop implements AsyncDisposable {
  readonly #options: ReleaseLoopOptions;
  readonly #fence: Fence;
  readonly #closed = new AbortController();
  readonly #parts = new DisposableStack();
  readonly #loop: RetryLoop;
  /** By namespace, and then by the UID of the release. */
  readonly #runs = new Map<string, Map<string, Run>>();
  /** The namespaces to reconcile. Undefined until the cache has the writes of the earlier leaders. */
  #due: Set<string> | undefined;

  constructor(options: ReleaseLoopOptions, fence: Fence) {
    this.#options = options;
    this.#fence = fence;
    this.#loop = this.#parts.use(new RetryLoop('stackReleases', () => this.#reconcile(), { ...options, defers: true }));
    const filter = { resources: [stackReleases.resource, stackCopies.resource, secrets.resource] };
    this.#parts.use(options.cache.onChange((change) => this.#take(change), filter));
    this.#loop.request();
  }

  /** The fence stops what an attempt still sends, so the next term need not wait for it. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    this.#parts.dispose();
    for (const runs of this.#runs.values()) for (const run of runs.values()) stop(run);
  }

  #take({ after, key, resource }: ObjectChange): void {
    if (resource === secrets.resource && after?.['type'] !== releasePlanType) return;
    this.#due?.add(key.split('/', 1)[0] ?? '');
    this.#loop.request();
  }

  async #reconcile(): Promise<void> {
    const { cache } = this.#options;
    if (this.#due === undefined) {
      await catchUp(this.#options, this.#closed.signal);
      const plans = cache.of(secrets).list().filter(isPlan);
      this.#due = new Set(
        [...cache.of(stackReleases).list(), ...plans].map(({ metadata }) => metadata.namespace ?? ''),
      );
    }
    const due = this.#due;
    const results = await Promise.allSettled(
      [...due].map(async (namespace) => {
        due.delete(namespace);
        await this.#reconcileNamespace(namespace).catch((error: unknown) => {
          due.add(namespace);
          throw error;
        });
      }),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #reconcileNamespace(namespace: string): Promise<void> {
    const { cache, registry, world } = this.#options;
    const { ReleaseAttempt, releaseOrder } = await (this.#options.code ?? import('./release-attempt.ts'));
    if (this.#closed.signal.aborted) return;
    const context = { ...releaseWriteContext, fence: this.#fence };
    const all = cache.of(stackReleases).list(namespace);
    const orders = [...Map.groupBy(all, ({ spec }) => spec.stack).values()].map(releaseOrder);
    const runs = new Map<string, Run>();
    for (const { isReplaced, running } of orders) {
      if (running === undefined) continue;
      const { uid } = running.metadata;
      const run =
        this.#runs.get(namespace)?.get(uid) ?? this.#start(new ReleaseAttempt(this.#options, running, context));
      run.attempt.update({ isReplaced });
      runs.set(uid, run);
    }
    for (const [uid, run] of this.#runs.get(namespace) ?? []) if (!runs.has(uid)) stop(run);
    if (runs.size === 0) this.#runs.delete(namespace);
    else this.#runs.set(namespace, runs);
    const status = { phase: 'Outdated', finishedAt: formatTime(world.clock.wallMs()) };
    for (const { metadata } of orders.flatMap(({ outdated }) => outdated)) {
      const end = (stored: Stored<StackRelease>) =>
        stored.metadata.uid === metadata.uid && stored.status?.phase === undefined ? { ...stored, status } : undefined;
      await registry.modify(stackReleases, metadata, 'status', end, context).catch(unlessNotFound);
    }
    for (const { metadata } of orders.flatMap(({ expired }) => expired))
      await registry.delete(stackReleases, metadata, {}, context).catch(unlessNotFound);
    for (const { metadata } of this.#unusedPlans(namespace, all))
      await registry.delete(secrets, metadata, {}, context).catch(unlessNotFound);
  }

  /** An attempt that cannot store the status is repeated, and continues from the stored one. */
  #start(attempt: attempts.ReleaseAttempt): Run {
    const loop = new RetryLoop('stackReleases', () => attempt.run(), { ...this.#options, overdueMs: timerMsMax });
    loop.request();
    return { attempt, loop };
  }

  #unusedPlans(namespace: string, releases: readonly StackRelease[]): readonly Stored<Secret>[] {
    const { cache, world } = this.#options;
    const copies = cache.of(stackCopies).list(namespace);
    return cache
      .of(secrets)
      .list(namespace)
      .filter(isPlan)
      .filter(({ metadata: { creationTimestamp, name } }) => {
        const uses = ({ spec }: StackCopy | StackRelease): boolean => spec.planSecrets?.includes(name) === true;
        const ends = [...releases.filter(uses).map(isReleaseFinished), ...copies.filter(uses).map(hasVerdict)];
        if (ends.length > 0) return ends.every(Boolean);
        if (world.clock.wallMs() - (parseTime(creationTimestamp) ?? 0) >= orphanMs) return true;
        this.#due?.add(namespace);
        this.#loop.requestAfter(orphanMs);
        return false;
      });
  }
}

function isPlan({ type }: Secret): boolean {
  return type === releasePlanType;
}

function stop({ attempt, loop }: Run): void {
  loop[Symbol.dispose]();
  attempt[Symbol.dispose]();
}

function unlessNotFound(error: unknown): void {
  if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
}
