import { isDeepStrictEqual } from 'node:util';
import { type DaemonSet, type Deployment, resources, type StatefulSet } from '@berth/api';
import type { ObjectChange } from '@berth/registry';
import type { World } from '@berth/world';
import { slotAt, slotCount, stepMs } from './series.ts';
import { SeriesStore } from './series-store.ts';
import { TrafficSampler, type TrafficSamplerOptions, trafficInputs } from './traffic-sampler.ts';
import { UsageSampler, type UsageSamplerOptions } from './usage-sampler.ts';

export interface UsageHistoryOptions
  extends Pick<UsageSamplerOptions, 'kinds' | 'usageOf'>,
    Pick<TrafficSamplerOptions, 'cache' | 'trafficOf'> {
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly isSimulated: boolean;
  /** Called at each step. If it returns false, the step stays a gap. */
  shouldSample(slot: number): boolean;
}

/** What identifies the revision of a workload. A paused Deployment keeps its revision when its template changes. */
const revisionOf: ReadonlyMap<string, (object: unknown) => unknown> = new Map<string, (object: unknown) => unknown>([
  [
    resources.deployments.resource,
    (object) => (object as Deployment).metadata.annotations?.['deployment.kubernetes.io/revision'],
  ],
  [resources.statefulSets.resource, (object) => (object as StatefulSet).status?.updateRevision],
  [resources.daemonSets.resource, (object) => (object as DaemonSet).spec.template],
]);

/**
 * The last hour of usage and traffic. Every server records its own, from the reports that all servers share. Values get
 * the server's time, so the clocks of nodes do not matter.
 */
export class UsageHistory implements Disposable {
  readonly store: SeriesStore = new SeriesStore();
  readonly isSimulated: boolean;
  readonly #options: UsageHistoryOptions;
  readonly #usage: UsageSampler;
  readonly #traffic: TrafficSampler;
  readonly #following: Disposable;
  #timer: Disposable | undefined;
  #steppedSlot: number;
  /** The step in progress. */
  #sampling: Generator<undefined> | undefined;

  constructor(options: UsageHistoryOptions) {
    this.#options = options;
    this.isSimulated = options.isSimulated;
    this.#usage = new UsageSampler({ ...options, store: this.store });
    this.#traffic = new TrafficSampler({ ...options, store: this.store });
    this.#following = options.cache.onChange((change) => this.#take(change), {
      resources: [...revisionOf.keys(), ...trafficInputs],
    });
    this.#steppedSlot = slotAt(options.world.clock.wallMs());
    this.#awaitStep();
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
    this.#sampling = undefined;
  }

  /** The slot of the latest step. A step that is due but has not finished does not show as a gap. */
  get lastSlot(): number {
    const slot = slotAt(this.#options.world.clock.wallMs());
    if (this.#sampling !== undefined) return slot - 1;
    return slot === this.#steppedSlot + 1 ? this.#steppedSlot : slot;
  }

  /** Samples the past hour up to the slot `last` with the present objects. Only a model can report past usage. */
  fillPast(last: number = this.lastSlot): void {
    const first = slotAt(this.#options.world.clock.wallMs()) - slotCount + 1;
    for (let slot = first; slot <= last; slot++) Array.from(this.#sample(slot));
  }

  #awaitStep(): void {
    const { clock, timers } = this.#options.world;
    this.#timer = timers.after(stepMs - (clock.wallMs() % stepMs), () => {
      const slot = slotAt(clock.wallMs());
      this.#awaitStep();
      // A timer can fire slightly before its time by the wall clock.
      if (slot === this.#steppedSlot) return;
      this.#steppedSlot = slot;
      this.#sampling = this.#options.shouldSample(slot) ? this.#sample(slot) : undefined;
      this.#continueStep();
    });
  }

  #continueStep(): void {
    if (this.#sampling?.next().done === false) this.#options.world.timers.soon(() => this.#continueStep());
    else this.#sampling = undefined;
  }

  *#sample(slot: number): Generator<undefined> {
    yield* this.#usage.sample(slot * stepMs);
    this.#traffic.sample(slot * stepMs);
    this.store.trim(slot);
  }

  #take({ after, before, resource }: ObjectChange): void {
    this.#traffic.noteChange(resource);
    const revision = revisionOf.get(resource);
    if (revision === undefined || before === undefined || after === undefined) return;
    const previous = revision(before);
    if (previous === undefined || isDeepStrictEqual(previous, revision(after))) return;
    const { name, namespace = '' } = after.metadata;
    this.#usage.noteRollout(resource, namespace, name, this.#options.world.clock.wallMs());
  }
}
