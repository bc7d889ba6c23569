import { resources, type Stored } from '@berth/api';
import { type Drill, type DrillStatus, isDrillFinished } from '@berth/api/drill';
import { messageOf, RetryLoop } from '@berth/world';
import type { DrillPorts } from './cluster-driver.ts';
import { runDrill } from './drill-run.ts';
import { type DrillCore, finished, writeStatus } from './drill-writes.ts';

const { drills } = resources;

/** The leader aborts a drill whose runner on another server has not written its status for this long. */
const runnerSilenceMsMax = 15_000;
const retryMs = 1_000;

/**
 * On the leader, starts new drills and aborts those that have lost their runner.
 * A run outlives the leadership of its server, because a drill may move it. Only real servers open this loop.
 */
export class DrillLoop implements AsyncDisposable {
  readonly #core: DrillCore;
  readonly #ports: DrillPorts;
  readonly #stop = new AbortController();
  readonly #following = new DisposableStack();
  #run: { readonly drill: Stored<Drill>; readonly ended: Promise<void> } | undefined;
  /** The last version of a drill that runs on another server, and when this leader first saw it. */
  #remote = { version: '', seenMs: 0 };
  readonly #loop: RetryLoop;

  constructor(core: DrillCore, ports: DrillPorts) {
    this.#core = core;
    this.#ports = ports;
    this.#loop = new RetryLoop('drills', () => this.#reconcile(), { world: core.world, log: core.log, defers: true });
    this.#following.use(core.store.onLeadership(() => this.#loop.request()));
    this.#following.use(core.cache.onChange(() => this.#loop.request(), { resources: [drills.resource] }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort('the server is stopping');
    this.#following.dispose();
    await this.#loop[Symbol.asyncDispose]();
    await this.#run?.ended;
  }

  async #reconcile(): Promise<void> {
    const core = this.#core;
    const { cache, store, world } = core;
    const { leadership, revision } = store.status();
    if (leadership.kind !== 'leader' || this.#stop.signal.aborted) return;
    if (!cache.synced) return this.#loop.requestAfter(retryMs);
    await cache.waitFor(revision, this.#stop.signal);
    const open = cache
      .of(drills)
      .list()
      .filter((drill) => !isDrillFinished(drill) && drill.metadata.deletionTimestamp === undefined);
    const running = open.filter(({ status }) => status?.phase === 'Running');
    for (const drill of running) {
      const message = this.#isOwn(drill) ? undefined : this.#whyAbandoned(drill);
      const result: DrillStatus = { phase: 'Aborted', grade: 'F', message: `aborted: ${message}` };
      if (message !== undefined) await writeStatus(core, drill, 'Running', finished(world, result));
    }
    for (const drill of open.filter((each) => !running.includes(each) && !this.#isOwn(each))) {
      const other = running[0] ?? open.find((each) => this.#isOwn(each));
      const message = `the drill ${other?.metadata.name} is running, and only one drill runs at a time`;
      if (other !== undefined)
        await writeStatus(core, drill, undefined, finished(world, { phase: 'Rejected', message }));
      // A deleted drill may still be healing its faults. Its end starts another pass.
      else if (this.#run === undefined && !this.#stop.signal.aborted) this.#start(drill);
    }
  }

  #isOwn({ metadata }: Stored<Drill>): boolean {
    return this.#run?.drill.metadata.uid === metadata.uid;
  }

  /** Undefined while another server, which has moved the leadership here, runs the drill. */
  #whyAbandoned({ metadata, status }: Stored<Drill>): string | undefined {
    const { self, world } = this.#core;
    if (status?.leaders?.includes(self.name) !== true || status.runner === self.name) return 'the leader changed';
    const nowMs = world.clock.monotonicMs();
    if (this.#remote.version !== metadata.resourceVersion)
      this.#remote = { version: metadata.resourceVersion, seenMs: nowMs };
    if (nowMs - this.#remote.seenMs > runnerSilenceMsMax) return `its runner ${status.runner} does not respond`;
    this.#loop.requestAfter(retryMs);
    return undefined;
  }

  #start(drill: Stored<Drill>): void {
    const ended = runDrill(this.#core, this.#ports, drill, this.#stop.signal)
      .catch((error: unknown) => this.#core.log.warn({ error: messageOf(error) }, 'cannot update a drill'))
      .finally(() => {
        this.#run = undefined;
        this.#loop.requestAfter(retryMs);
      });
    this.#run = { drill, ended };
  }
}
