import { type Pod, resources } from '@berth/api';
import { controllerOf } from '@berth/controllers';
import type { ObjectCache, Registry } from '@berth/registry';
import type { Fence } from '@berth/store';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { RecordEvent } from '../loops/event-report.ts';
import { groups } from '../pki/identity.ts';
import { evictablePods } from './evictable-pods.ts';
import { gainDefault, type PlacementQuestions } from './placement-questions.ts';

/** Nodes that are used less than this are emptied. `berth rebalance` has the same default. */
const packBelowPercent = 25;
/** A younger pod is not moved, so that no replica is restarted again and again. */
const podAgeMsMin = 600_000;
/** A node receives pods only after it has been ready for this long. */
const nodeReadyMsMin = 300_000;
/** A workload is left alone for this long after a replacement returned to the node of the evicted pod. */
const pauseMs = 24 * 3_600_000;
const requester = { user: 'system:berth:rebalance', groups: [groups.masters, groups.authenticated] };

export interface RebalanceLoopOptions {
  readonly everyMs: number;
  readonly cache: Pick<ObjectCache, 'of' | 'synced'>;
  readonly registry: Pick<Registry, 'evict'>;
  readonly questions: Pick<PlacementQuestions, 'rebalance'>;
  readonly recordEvent: RecordEvent;
  readonly fence: Fence;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly log: Pick<Logger, 'info'>;
}

/** Evicts at most one pod in each interval, if the scheduler would place its replacement better. */
export class RebalanceLoop implements AsyncDisposable {
  readonly #options: RebalanceLoopOptions;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  /** The last eviction for each workload: the node, and the pods that the workload had then. */
  readonly #evictions = new Map<string, { node: string; known: ReadonlySet<string>; atMs: number }>();

  constructor(options: RebalanceLoopOptions) {
    this.#options = options;
    this.#running = this.#run();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { cache, everyMs, log, world } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        await world.timers.sleep(everyMs, signal);
        if (cache.synced) await this.#step();
      } catch (error) {
        if (!signal.aborted) log.info({ err: error }, 'cannot move a pod for rebalancing; retrying');
      }
    }
  }

  async #step(): Promise<void> {
    const { cache, fence, questions, recordEvent, registry, world } = this.#options;
    const pods = cache.of(resources.pods).list();
    const among = this.#candidates(pods);
    if (among.size === 0) return;
    const { answer } = await questions.rebalance({ movesMax: 1, gainMin: gainDefault, packBelowPercent, among });
    const [move] = answer.moves;
    if (move === undefined) return;
    const { from, name, namespace, owner, to, uid } = move;
    const conditions = cache.of(resources.nodes).get(to)?.status?.conditions;
    if (this.#isYounger(conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime, nodeReadyMsMin)) return;
    const known = new Set(pods.filter((pod) => controllerOf(pod)?.uid === owner).map(({ metadata }) => metadata.uid));
    const context = { requester, cause: 'controller:rebalance', fence };
    await registry.evict({ name, namespace }, { deleteOptions: { preconditions: { uid } } }, context);
    this.#evictions.set(owner, { node: from, known, atMs: world.clock.monotonicMs() });
    recordEvent({
      about: { apiVersion: 'v1', kind: 'Pod', name, namespace, uid },
      type: 'Normal',
      reason: 'Rebalanced',
      message: `Evicted from ${from}, because the scheduler prefers ${to}`,
      component: 'rebalance-controller',
    });
  }

  #candidates(pods: readonly Pod[]): ReadonlySet<string> {
    const { cache, world } = this.#options;
    for (const [owner, { atMs }] of this.#evictions)
      if (world.clock.monotonicMs() - atMs > pauseMs) this.#evictions.delete(owner);
    const paused = new Set<string | undefined>();
    for (const pod of pods) {
      const owner = controllerOf(pod)?.uid ?? '';
      const last = this.#evictions.get(owner);
      if (last !== undefined && last.node === pod.spec.nodeName && !last.known.has(pod.metadata.uid ?? ''))
        paused.add(owner);
    }
    const evictable = evictablePods(cache);
    const due = pods.filter(
      (pod) => !paused.has(controllerOf(pod)?.uid) && !this.#isYounger(pod.metadata.creationTimestamp, podAgeMsMin),
    );
    return new Set(due.map(({ metadata }) => metadata.uid ?? '')).intersection(evictable);
  }

  #isYounger(time: string | null | undefined, ageMs: number): boolean {
    return this.#options.world.clock.wallMs() - Date.parse(time ?? '') < ageMs;
  }
}
