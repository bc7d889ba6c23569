import { ApiError, isFinalPhase, type Pod, resources, type Stored } from '@berth/api';
import { controllerOf } from '@berth/scenario';
import type { Fork } from './fork.ts';
import { modelContext } from './machines.ts';

/** How often `kubectl drain` retries an eviction that a budget rejects. */
const retryMs = 5_000;

/** Cordons nodes and evicts their pods in the background, as `kubectl drain --ignore-daemonsets --force` does. */
export class Drain {
  /** The latest reason for which an eviction was rejected. */
  rejection = '';
  readonly #fork: Fork;
  readonly #nodeNames: readonly string[];
  readonly #ending = new AbortController();
  #cordoned: readonly string[] = [];

  constructor(fork: Fork, nodeNames: readonly string[]) {
    this.#fork = fork;
    this.#nodeNames = nodeNames;
  }

  /** Empty once the drain is complete or cancelled. */
  get remaining(): readonly Stored<Pod>[] {
    if (this.#ending.signal.aborted) return [];
    const pods = this.#fork.core.cache.of(resources.pods);
    return this.#nodeNames
      .flatMap((name) => pods.by('node', name))
      .filter((pod) => controllerOf(pod)?.kind !== 'DaemonSet' && !isFinalPhase(pod.status?.phase));
  }

  async start(): Promise<void> {
    const nodes = this.#fork.core.cache.of(resources.nodes);
    this.#cordoned = this.#nodeNames.filter((name) => nodes.get(name)?.spec.unschedulable !== true);
    await this.#cordon(true);
    void this.#evict();
  }

  async cancel(): Promise<void> {
    this.#ending.abort();
    await this.#cordon(false);
  }

  async #cordon(unschedulable: boolean): Promise<void> {
    const patch = { type: 'merge', value: { spec: { unschedulable } } } as const;
    const { registry } = this.#fork.core;
    await Promise.all(
      this.#cordoned.map((name) => registry.patch(resources.nodes, { name }, 'object', patch, modelContext)),
    );
  }

  async #evict(): Promise<void> {
    const { core, world } = this.#fork;
    for (let pods = this.remaining; pods.length > 0; pods = this.remaining) {
      for (const { metadata } of pods.filter((pod) => pod.metadata.deletionTimestamp === undefined)) {
        const { name, namespace = '' } = metadata;
        await core.registry.evict({ namespace, name }, {}, modelContext).catch((error: unknown) => {
          if (!(error instanceof ApiError)) throw error;
          this.rejection = `${namespace}/${name}: ${error.message}`;
        });
      }
      await world.timers.sleep(retryMs);
    }
  }
}
