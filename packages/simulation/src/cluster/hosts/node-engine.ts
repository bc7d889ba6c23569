import { agentParts, FakeEngine, type FakeProgram } from '@berth/node-agent';
import { timersOver } from '@berth/world';
import { type Host, SimProcess } from '../machine/host.ts';
import type { Environment } from './environment.ts';

type Container = agentParts.ContainerRecord;

const programs: Readonly<Record<string, FakeProgram>> = {
  app: {},
  slow: { ignoresSignals: true },
  job: { endsAfterMs: 1_500 },
  init: { endsAfterMs: 300 },
};
const versions = Array.from({ length: 10 }, (_, index) => index + 1);
const registry = Object.fromEntries(
  Object.entries(programs).flatMap(([name, program]) => versions.map((version) => [`${name}:${version}`, program])),
);
/** The time after its start at which a program passes its probe. */
export const warmUpMs = 500;
const crashAfterMs = 1_000;
/** One in so many runs of a flaky probe fails. */
const flakyEvery = 4;

/** The container engine of a node. It outlives the agent, and its containers outlive both. */
export class NodeEngine {
  readonly #environment: Environment;
  readonly #host: Host;
  readonly #engine: FakeEngine;
  /** Runs the timers of the engine and its containers. */
  #kernel: SimProcess;
  /** Aborted while the engine does not respond. */
  #responding = new AbortController();
  /** The IDs of the containers whose probe fails. */
  readonly failingProbes: Set<string> = new Set();
  /** The UIDs of the pods that are in a crash loop. */
  readonly crashingPods: Set<string> = new Set();
  /** The IDs of the containers that are paused. */
  readonly paused: Set<string> = new Set();
  /** The containers that a pre hook has stopped, by ID, with the state of their post hook. */
  readonly frozen: Map<string, 'due' | 'failed'> = new Map();
  /** How often each probe of each container has run. */
  readonly #probeRuns = new Map<string, number>();

  constructor(environment: Environment, host: Host) {
    const { scenario, virtual } = environment;
    this.#environment = environment;
    this.#host = host;
    this.#kernel = new SimProcess(virtual, host, virtual.randomOf(`${host.name} engine`));
    const { clock, random } = this.#kernel.world;
    const timers = timersOver((delayMs, run) =>
      this.#kernel.schedule(delayMs * (0.5 + random.integer(100) / 100), run),
    );
    const latencyMs = scenario.settings.engineMs;
    this.#engine = new FakeEngine({ world: { clock, random, timers }, images: { sandbox: {} }, registry, latencyMs });
    const event = ({ containerId, kind }: { readonly containerId: string; readonly kind: string }): void => {
      const started = kind === 'started' ? this.#running(containerId) : undefined;
      if (started === undefined) return;
      environment.observer.containerStarted(host.name, started);
      const identity = agentParts.parseIdentity(started.labels);
      if (identity?.role === 'container' && this.crashingPods.has(identity.uid))
        this.#kernel.schedule(crashAfterMs, () => this.killContainer(containerId));
    };
    void this.#engine.watch({}, { opened: () => undefined, event }, new AbortController().signal);
  }

  get containers(): readonly Container[] {
    return this.#engine.records;
  }

  /** The process of everything that ends only with a loss of power. */
  get kernel(): SimProcess {
    return this.#kernel;
  }

  /** The freezer of a container's cgroup. */
  freezerOf(id: string): Parameters<typeof agentParts.freezeFor>[0][number] {
    return {
      canStick: false,
      state: () => (this.#running(id) === undefined ? 'gone' : this.paused.has(id) ? 'frozen' : 'thawed'),
      set: (state) => void (state === 'frozen' ? this.paused.add(id) : this.paused.delete(id)),
    };
  }

  killContainer(id: string): void {
    if (this.#running(id) !== undefined) this.#engine.end(id, 137);
  }

  setResponding(isResponding: boolean): void {
    if (!isResponding) this.#responding.abort();
    else if (this.#responding.signal.aborted) this.#responding = new AbortController();
  }

  losePower(): void {
    this.#kernel.kill();
    this.#kernel = new SimProcess(this.#environment.virtual, this.#host, this.#kernel.world.random);
    for (const { id } of this.containers) this.#engine.end(id, 255);
  }

  /** The engine as one agent process sees it. A call that is in progress when the engine stops loses its response. */
  connect(process: SimProcess): agentParts.Engine {
    const engine = this.#engine;
    const unreachable = (): Error => new agentParts.EngineError('unreachable', 'the engine is not running');
    const call = <T>(work: () => Promise<T>): Promise<T> =>
      new Promise((resolve, reject) => {
        const { signal } = this.#responding;
        const settle = (done: () => void): void => process.deliver(signal.aborted ? () => reject(unreachable()) : done);
        if (signal.aborted) process.schedule(1, () => reject(unreachable()));
        else if (process.isAlive)
          work().then(
            (result) => settle(() => resolve(result)),
            (error: unknown) => settle(() => reject(error)),
          );
      });
    const stopping = (id: string, how: { readonly isKilled: boolean }): void => {
      const container = this.#running(id);
      if (container !== undefined) this.#environment.observer.containerStopping(this.#host.name, container, how);
    };
    const own: Partial<agentParts.Engine> = {
      signal(id, signal) {
        stopping(id, { isKilled: signal === 'SIGKILL' });
        return engine.signal(id, signal);
      },
      remove(id) {
        stopping(id, { isKilled: true });
        return engine.remove(id);
      },
      exec: async (id, request) => {
        await engine.exec(id, request);
        if (this.paused.has(id)) throw new agentParts.EngineError('conflict', `container ${id} is paused`);
        return { kind: 'exited', exitCode: this.#passes(id, request.command) ? 0 : 1, output: '' };
      },
      watch: (labels, watcher, signal) =>
        engine.watch(
          labels,
          { opened: watcher.opened, event: (event) => process.deliver(() => watcher.event(event)) },
          AbortSignal.any([signal, process.died, this.#responding.signal]),
        ),
    };
    type Methods = Record<string | symbol, ((...args: unknown[]) => Promise<unknown>) | undefined>;
    const methodOf = (name: string | symbol) => (own as Methods)[name] ?? (engine as unknown as Methods)[name];
    return new Proxy(engine, {
      get:
        (_engine, name) =>
        (...args: unknown[]) =>
          call(async () => methodOf(name)?.apply(engine, args)),
    });
  }

  #running(id: string): Container | undefined {
    return this.containers.find((container) => container.id === id && container.state.kind === 'running');
  }

  #passes(id: string, [probe, flaky]: readonly string[]): boolean {
    if (probe === 'freeze' || probe === 'thaw') return this.#runHook(id, probe, flaky);
    if (probe === 'ready' && !this.#isServing(id)) return false;
    const runs = (this.#probeRuns.get(`${id} ${probe}`) ?? 0) + 1;
    this.#probeRuns.set(`${id} ${probe}`, runs);
    return flaky === undefined || runs % flakyEvery !== 0;
  }

  #runHook(id: string, hook: 'freeze' | 'thaw', kind: string | undefined): boolean {
    if (hook === 'freeze') this.frozen.set(id, 'due');
    else if (kind === 'flaky' && this.frozen.get(id) === 'due') this.frozen.set(id, 'failed');
    else this.frozen.delete(id);
    return this.frozen.get(id) !== 'failed';
  }

  #isServing(id: string): boolean {
    const state = this.#running(id)?.state;
    if (state?.kind !== 'running' || this.failingProbes.has(id)) return false;
    // The clock may have been set back since the start.
    return Math.abs(this.#kernel.world.clock.wallMs() - state.startedAtMs) >= warmUpMs;
  }
}
