import type { Pod, Stored } from '@berth/api';
import type { PodUsage } from '@berth/controllers';
import type { World } from '@berth/world';
import { runningContainer } from '../../../../test/support/node-agent/running-container.ts';
import { silentLog } from '../../../node-agent/src/logging/log.ts';
import { UsageMeter } from '../../../node-agent/src/usage/usage-meter.ts';
import { UsageDirectory } from '../../src/usage/usage-directory.ts';
import { usageOfPod } from '../../src/usage/usage-objects.ts';

interface Worker {
  readonly startedAtMs: number;
  cpuNanos: number;
}

/** A CPU load that ready pods share, measured by an agent and reported to the servers as in a real cluster. */
export class MeasuredWork implements Disposable {
  /** The total load in millicores. */
  millis = 0;
  readonly #world: World;
  readonly #directory: UsageDirectory;
  readonly #meter: UsageMeter;
  readonly #workers = new Map<string, Worker>();
  #ready: readonly string[] = [];
  #sharedMs: number;

  constructor(world: World, nodeName: string) {
    this.#world = world;
    this.#directory = new UsageDirectory(world);
    this.#sharedMs = world.clock.monotonicMs();
    this.#meter = new UsageMeter({
      source: {
        container: async (id) => {
          this.#work();
          return { cpuNanos: this.#workers.get(id.slice(0, -'-web'.length))?.cpuNanos ?? 0, memoryBytes: 1 };
        },
        machine: async () => undefined,
        retainOnly: () => undefined,
      },
      containers: () => [...this.#workers].map(([uid, { startedAtMs }]) => runningContainer(uid, 'web', startedAtMs)),
      series: async () => [],
      world,
      log: silentLog,
      onUsage: (usage) => this.#directory.put(nodeName, usage),
    });
  }

  [Symbol.dispose](): void {
    this.#meter[Symbol.dispose]();
    this.#directory[Symbol.dispose]();
  }

  usageOf(pod: Stored<Pod>): PodUsage | undefined {
    return usageOfPod(pod, this.#directory);
  }

  /** From now on these pods run, and those that are ready share the work. */
  share(running: readonly Stored<Pod>[], ready: readonly Stored<Pod>[]): void {
    this.#work();
    const present = new Set(running.map(({ metadata }) => metadata.uid));
    for (const uid of this.#workers.keys()) if (!present.has(uid)) this.#workers.delete(uid);
    for (const uid of present)
      if (!this.#workers.has(uid)) this.#workers.set(uid, { startedAtMs: this.#world.clock.wallMs(), cpuNanos: 0 });
    this.#ready = ready.map(({ metadata }) => metadata.uid);
  }

  #work(): void {
    const nowMs = this.#world.clock.monotonicMs();
    for (const uid of this.#ready) {
      const worker = this.#workers.get(uid);
      if (worker !== undefined)
        worker.cpuNanos += ((nowMs - this.#sharedMs) * 1_000 * this.millis) / this.#ready.length;
    }
    this.#sharedMs = nowMs;
  }
}
