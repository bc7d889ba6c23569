import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { mapResumably } from '@berth/api';
import { namespaceOfEntry, type ProxyEntries, rulesOfEntry } from '@berth/proxy';
import { runInTurns, type World } from '@berth/world';
import { ConfigLoader, type LoadJob, UnloadableError } from './config-loader.ts';
import type { HaproxyOptions } from './haproxy-process.ts';
import type { RenderedPlan } from './plan-job.ts';

/** For the routes and certificates of one namespace. A namespace that needs more is not served. */
const loadCpuSecondsMax = 10;
/** A closed namespace that has not changed is tried again after this time. */
const retrialMs = 600_000;

interface IsolationOptions extends HaproxyOptions {
  readonly world: World;
}

type Routes = Omit<LoadJob, 'closed' | 'cpuSecondsMax'>;

interface PreparedPlan {
  readonly plan: RenderedPlan;
  /** Writes it for the next start or reload, and returns the plan that HAProxy accepted. */
  install(): Promise<RenderedPlan>;
}

interface Closure {
  readonly reason: string;
  /** The entries and the time of its last trial. */
  readonly entries: ProxyEntries;
  readonly triedMs: number;
}

/**
 * Keeps one namespace from stopping the updates of the others. If a configuration cannot be loaded, trials find the
 * namespaces that fail alone. They stay closed until a later trial succeeds, for which no update waits.
 */
export class NamespaceIsolation implements AsyncDisposable {
  readonly #options: IsolationOptions;
  readonly #onReopened: () => void;
  readonly #loader: ConfigLoader;
  readonly #closed = new Map<string, Closure>();
  /** Grows if all namespaces together need more. */
  #secondsInAll = loadCpuSecondsMax;
  #installed: ProxyEntries = {};
  #retrial: Promise<void> | undefined;
  #untried: Routes | undefined;
  #trials = 0;

  constructor(options: IsolationOptions, onReopened: () => void) {
    this.#options = options;
    this.#onReopened = onReopened;
    this.#loader = new ConfigLoader(options);
  }

  /** Releases the threads and forgets the routes. It can be used again. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#retrial;
    this.#closed.clear();
    this.#installed = {};
    this.#loader[Symbol.dispose]();
  }

  async prepare(routes: Routes): Promise<PreparedPlan> {
    this.#untried = routes;
    this.#retrial ??= this.#retryLatest();
    const { job, plan } = await this.#isolating(routes, (each) => this.#loader.plan(each));
    const install = async (): Promise<RenderedPlan> => {
      const result = await this.#isolating(
        routes,
        (each) => this.#loader.install(each, each === job ? plan : undefined),
        job,
      );
      this.#installed = routes.entries;
      return result.plan;
    };
    return { plan, install };
  }

  #jobOf(routes: Routes): LoadJob {
    const closed = new Map(this.#closed.entries().map(([namespace, { reason }]) => [namespace, reason]));
    return { ...routes, closed, cpuSecondsMax: this.#secondsInAll };
  }

  async #isolating(
    routes: Routes,
    load: (job: LoadJob) => Promise<RenderedPlan>,
    job = this.#jobOf(routes),
  ): Promise<{ job: LoadJob; plan: RenderedPlan }> {
    try {
      return { job, plan: await load(job) };
    } catch (error) {
      // A fault that remains without any namespace is the machine's.
      if (!(error instanceof UnloadableError) || (await this.#trial(routes, [])) !== undefined) throw error;
      const closeChanged = async (before: ProxyEntries) =>
        this.#closeFailing(routes, [...(await this.#changed(before, routes.entries)).difference(job.closed)]);
      if (!(await closeChanged(this.#installed)) && !(await closeChanged({}))) {
        if (error.reason !== 'slow' || this.#secondsInAll > 2 * loadCpuSecondsMax) throw error;
        this.#secondsInAll *= 2;
      }
      return this.#isolating(routes, load);
    }
  }

  /** Halves the group until a namespace fails alone. Returns whether one did. */
  async #closeFailing(routes: Routes, group: readonly string[]): Promise<boolean> {
    const reason = await this.#trial(routes, group);
    if (reason === undefined) return false;
    if (group.length > 1) {
      const inFirst = await this.#closeFailing(routes, group.slice(0, group.length >> 1));
      return (await this.#closeFailing(routes, group.slice(group.length >> 1))) || inFirst;
    }
    for (const namespace of group)
      this.#closed.set(namespace, {
        reason,
        entries: routes.entries,
        triedMs: this.#options.world.clock.monotonicMs(),
      });
    return group.length > 0;
  }

  async #retryLatest(): Promise<void> {
    for (let routes = this.#untried; routes !== undefined; routes = this.#untried) {
      this.#untried = undefined;
      // A trial that cannot run leaves the namespace closed with its error, and the next update repeats it.
      await this.#retry(routes).catch(() => undefined);
    }
    this.#retrial = undefined;
  }

  async #retry(routes: Routes): Promise<void> {
    for (const [namespace, { entries, triedMs }] of [...this.#closed]) {
      const isDue =
        this.#options.world.clock.monotonicMs() - triedMs > retrialMs ||
        (await this.#changed(entries, routes.entries)).has(namespace);
      if (!isDue || (await this.#closeFailing(routes, [namespace]))) continue;
      this.#closed.delete(namespace);
      this.#onReopened();
    }
  }

  /** Why HAProxy cannot load these namespaces without the others. Its own messages may name other namespaces' hosts. */
  async #trial(routes: Routes, group: readonly string[]): Promise<string | undefined> {
    const others = (await this.#changed({}, routes.entries)).difference(new Set(group));
    const directory = join(this.#options.directory, `trial-${this.#trials++}`);
    using loader = new ConfigLoader({ ...this.#options, directory });
    try {
      await loader.install({ ...routes, closed: new Map(others.entries()), cpuSecondsMax: loadCpuSecondsMax });
      return undefined;
    } catch (error) {
      if (!(error instanceof UnloadableError)) throw error;
      return error.reason === 'slow'
        ? `the routes of the namespace take more than ${loadCpuSecondsMax} s of CPU time to load; use fewer regular expressions, backends and certificates`
        : 'HAProxy cannot load the routes of the namespace; undo the last change of its routes or certificates';
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  }

  /** The namespaces with a route, rule or certificate that only one of the tables has. */
  async #changed(before: ProxyEntries, after: ProxyEntries): Promise<Set<string>> {
    const namespaces = new Set<string>();
    const add = (own: ProxyEntries, other: ProxyEntries) =>
      runInTurns(
        this.#options.world,
        mapResumably(Object.entries(own), ([key, entry]) => {
          const keys = entry === other[key] ? [] : [key, ...rulesOfEntry(entry).map(({ route }) => route)];
          for (const namespace of keys.flatMap((each) => namespaceOfEntry(own, each) ?? [])) namespaces.add(namespace);
        }),
      );
    await add(before, after);
    await add(after, before);
    return namespaces;
  }
}
