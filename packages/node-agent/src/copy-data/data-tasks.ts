// Carries out the leader's tasks on the data of copies.
import { mkdir, mkdtempDisposable, stat } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import type { DataEvent, DataReport, DataStep, DataTask } from '@berth/api/databases';
import { messageOf } from '@berth/world';
import { timestampMarginMs } from '../volume/capture/capture-scripts.ts';
import { CopyComparison } from './copy-comparison.ts';
import { inventory, reach, survey } from './copy-inventory.ts';
import type { CopyPlaces } from './copy-places.ts';
import type { WorkPlace } from './work-place.ts';

export interface DataTasksOptions extends CopyPlaces {
  /** The parent of the work directories. The start of an agent must empty it. */
  readonly workDirectory: string;
  /** Runs work that writes there. Its signal aborts before the disk reaches its reserve. */
  withSpace<T>(signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T>;
}

interface Session extends AsyncDisposable {
  readonly comparison: CopyComparison;
  readonly directory: string;
  readonly signal: AbortSignal;
  /** A new leader repeats a step, and gets its result. */
  readonly steps: Map<DataStep, Promise<DataReport>>;
  progress: string;
}

const progressMs = 1_000;
/** At this interval, a comparison checks whether its baseline still exists. */
const expiryCheckMs = 5_000;
const singleSteps = { inventory, reach, survey };

export class DataTasks implements AsyncDisposable {
  readonly #options: DataTasksOptions;
  readonly #sessions = new Map<string, Promise<Session>>();

  constructor(options: DataTasksOptions) {
    this.#options = options;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([...this.#sessions.keys()].map((namespace) => this.#close(namespace)));
  }

  /** Serves `copyDataPath` to servers, which have authorized the user. Never rejects. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const left = new AbortController();
    response.once('close', () => left.abort(new Error('the server has cancelled the task')));
    const lineOf = (event: DataEvent): string => `${JSON.stringify(event)}\n`;
    const state = { progress: (): string => '' };
    response.writeHead(200, { 'content-type': 'application/x-ndjson' });
    const report = (): void => void response.write(lineOf({ kind: 'progress', text: state.progress() }));
    using _progress = this.#options.world.timers.every(progressMs, report);
    try {
      const task = (await json(request)) as DataTask;
      response.end(lineOf({ kind: 'done', report: await this.run(task, left.signal, state) }));
    } catch (error) {
      response.end(lineOf({ kind: 'failed', message: messageOf(error) }));
    }
  }

  /** The steps of a comparison continue when `signal` aborts, because they cannot begin again. */
  async run(task: DataTask, signal: AbortSignal, state = { progress: (): string => '' }): Promise<DataReport> {
    const { namespace, step } = task;
    if (step === 'survey' || step === 'reach' || step === 'inventory') {
      await using directory = await this.#newDirectory();
      const progress = (text: string): void => void Object.assign(state, { progress: () => text });
      const perform = (own: AbortSignal) =>
        singleSteps[step](this.#options, task, { directory: directory.path, signal: own, progress });
      return await (step === 'inventory' ? this.#options.withSpace(signal, perform) : perform(signal));
    }
    if (step === 'mark' && !this.#sessions.has(namespace)) this.#sessions.set(namespace, this.#open(task));
    const session = await this.#sessions.get(namespace);
    if (session === undefined) throw new Error('its agent has restarted during the comparison: repeat the command');
    state.progress = () => session.progress;
    const running = session.steps.get(step) ?? this.#perform(session, step, task);
    session.steps.set(step, running);
    return await running;
  }

  async #perform(
    session: Session,
    step: Exclude<DataStep, keyof typeof singleSteps>,
    task: DataTask,
  ): Promise<DataReport> {
    const { comparison, directory } = session;
    const progress = (text: string): void => void Object.assign(session, { progress: text });
    try {
      return await this.#options.withSpace(session.signal, async (signal) => {
        const work: WorkPlace = { directory, signal, progress };
        if (step !== 'mark') return await comparison[step](work, task);
        const report = await comparison.mark(work, session.signal);
        await this.#options.world.timers.sleep(timestampMarginMs);
        return report;
      });
    } finally {
      progress('');
      if (step === 'control') session.steps.delete(step);
    }
  }

  async #open(task: DataTask): Promise<Session> {
    const { rootOf, world } = this.#options;
    await using stack = new AsyncDisposableStack();
    const baselines = task.volumes.flatMap(({ baseline }) => (baseline === undefined ? [] : rootOf(baseline).path));
    const { path: directory } = stack.use(await this.#newDirectory());
    const comparison = stack.use(new CopyComparison(this.#options, task));
    const stop = new AbortController();
    stack.defer(() => stop.abort(new Error('the comparison has ended')));
    const expire = (): void => void stat(baselines[0] ?? '').catch(() => this.#close(task.namespace));
    stack.use(world.timers.every(expiryCheckMs, expire));
    const kept = stack.move();
    const session = { comparison, directory, signal: stop.signal, steps: new Map(), progress: '' };
    return { ...session, [Symbol.asyncDispose]: () => kept.disposeAsync() };
  }

  /** Never rejects. What it cannot remove goes with the next start of the agent. */
  async #close(namespace: string): Promise<void> {
    const session = this.#sessions.get(namespace);
    this.#sessions.delete(namespace);
    await session?.then((each) => each[Symbol.asyncDispose]()).catch(() => undefined);
  }

  async #newDirectory(): Promise<AsyncDisposable & { readonly path: string }> {
    await mkdir(this.#options.workDirectory, { recursive: true, mode: 0o700 });
    return await mkdtempDisposable(`${this.#options.workDirectory}/comparison-`);
  }
}
