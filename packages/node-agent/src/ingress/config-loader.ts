import { namespaceOfEntry, type ProxyEntries, rulesOfEntry } from '@berth/proxy';
import type { World } from '@berth/world';
import { CommandError } from '../host/host-commands.ts';
import { type HaproxyOptions, HaproxyProcess } from './haproxy-process.ts';
import type { PlanJob, RenderedPlan } from './plan-job.ts';
import { ProxyPlanner } from './proxy-planner.ts';

/** HAProxy reports some faults one at a time. A namespace whose faults need more checks is not served. */
const checksPerNamespaceMax = 10;

export interface LoadJob extends Omit<PlanJob, 'output' | 'rejected'> {
  /** For making the configuration, and again for HAProxy's check of it. */
  readonly cpuSecondsMax: number;
}

/** A configuration cannot be loaded, and no single entry is to blame. */
export class UnloadableError extends Error {
  /** `slow` if it has reached the limit of CPU time. */
  readonly reason: 'slow' | 'refused';

  constructor(reason: 'slow' | 'refused', message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Makes configurations in one directory, without the entries that HAProxy refuses. */
export class ConfigLoader implements Disposable {
  readonly #haproxy: HaproxyProcess;
  readonly #planner: ProxyPlanner;
  /** Each is tried again when it, or a rule that names it, changes. */
  readonly #rejected = new Map<string, { readonly content: string; readonly reason: string }>();

  constructor(options: HaproxyOptions & { readonly world: World }) {
    this.#haproxy = new HaproxyProcess(options);
    this.#planner = new ProxyPlanner(options.world);
  }

  [Symbol.dispose](): void {
    this.#planner[Symbol.dispose]();
  }

  async plan(job: LoadJob, output = ''): Promise<RenderedPlan> {
    const contentOf = contentsOf(job.entries, this.#rejected);
    for (const [key, { content }] of this.#rejected) if (content !== contentOf(key)) this.#rejected.delete(key);
    const rejected = new Map(this.#rejected.entries().map(([key, { reason }]) => [key, reason]));
    const plan = await this.#planner.plan({ ...job, rejected, output }, 1_000 * job.cpuSecondsMax);
    if (plan === undefined) throw new UnloadableError('slow', 'the configuration of haproxy is too large');
    return plan;
  }

  /** Writes the configuration for the next start or reload, and returns its plan. `first` is the plan of this job. */
  async install(job: LoadJob, first?: RenderedPlan): Promise<RenderedPlan> {
    const checks = new Map<string | undefined, number>();
    for (let plan = first ?? (await this.plan(job)); ; plan = await this.plan(job)) {
      const output = await this.#haproxy.install(plan, job.cpuSecondsMax).catch((error: Error) => {
        const signal = error instanceof CommandError ? error.interruption : undefined;
        if (signal === 'SIGXCPU') throw new UnloadableError('slow', error.message);
        const hasCrashed = signal === 'SIGSEGV' || signal === 'SIGABRT' || signal === 'SIGILL';
        throw hasCrashed ? new UnloadableError('refused', error.message) : error;
      });
      if (output === undefined) return plan;
      const { blamed } = await this.plan(job, output);
      const found = [...blamed].filter(([key, why]) => this.#rejected.get(key)?.reason !== why);
      for (const namespace of new Set(found.map(([key]) => namespaceOfEntry(job.entries, key))))
        checks.set(namespace, (checks.get(namespace) ?? 0) + 1);
      if (found.length === 0 || checks.values().some((count) => count > checksPerNamespaceMax))
        throw new UnloadableError('refused', `haproxy rejects its configuration: ${output}`);
      const contentOf = contentsOf(job.entries, blamed);
      for (const [key, reason] of found) this.#rejected.set(key, { content: contentOf(key), reason });
    }
  }
}

function contentsOf(entries: ProxyEntries, keys: ReadonlyMap<string, unknown>): (key: string) => string {
  const rules =
    keys.size === 0
      ? []
      : Object.values(entries)
          .flatMap(rulesOfEntry)
          .filter(({ route }) => keys.has(route));
  const byRoute = Map.groupBy(rules, ({ route }) => route);
  return (key) => JSON.stringify([entries[key], byRoute.get(key)]);
}
