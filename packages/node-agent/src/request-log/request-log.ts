import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ProxySectionEntry } from '@berth/api/ingress';
import type { NodeAnswer, NodeQuestion, RouteFailures } from '@berth/api/requests';
import { KeyedMutex, messageOf, onSharedTick, RetryLoop, WorkStatus, type World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import { diskSpace } from '../node/host-facts.ts';
import { logBudgetBytes, requestLogBytesDefault, requestLogBytesMin } from './log-space.ts';
import { RequestLogThread } from './request-log-thread.ts';
import { type OwnerTable, ownerTable } from './request-owners.ts';
import type { RecorderState } from './request-recorder.ts';
import { RequestSpool } from './request-spool.ts';

export interface RequestLogOptions {
  /** The directory of the files. Its parent exists. */
  readonly path: string;
  readonly bytesMax?: number | undefined;
  readonly commands: Pick<HostCommands, 'run'>;
  readonly world: World;
  readonly log: Log;
}

export interface ProxyLogging {
  readonly logsRequests: boolean;
  /** The command that executes a new master. */
  readonly launcher: readonly string[];
  /** The running master lacks the spool, which no reload can give it. */
  readonly needsNewMaster: boolean;
}

/** After this many masters that did not get the spool, the proxy continues without a log. */
const replacementsMax = 2;
/** The agent looks at the size of the spool at this interval, which it shares with its other work. */
const pollMs = 1000;
/** At every so many polls, it also looks at the free disk space. */
const diskPollEvery = 60;
/** The thread ends after this time without work, which frees its memory. */
const idleThreadMs = 300_000;
/** Freeing a part of the spool starts a program, so smaller parts wait. */
const freedBytesMin = 2 ** 20;

export function requestLogPath(dataDir: string): string {
  return join(dataDir, 'requests');
}

/** The node's log of the requests to its ingress proxy. The main thread only tells a thread when there is work. */
export class RequestLog implements AsyncDisposable {
  readonly #options: RequestLogOptions;
  readonly #thread: RequestLogThread;
  readonly #loop: RetryLoop;
  readonly #spoolStatus: WorkStatus;
  readonly #mutex = new KeyedMutex();
  #timer: Disposable | undefined;
  #spool: RequestSpool | undefined;
  #table: OwnerTable | undefined;
  /** The JSON of the table, and of the one that the thread has saved. */
  #tableText = '';
  #savedTableText = '';
  #state: RecorderState | undefined;
  #freedBytes = 0;
  #replacements = 0;
  #polls = 0;
  #usedMs = 0;
  #hasEarlierServer = false;
  #isClosed = false;

  constructor(options: RequestLogOptions) {
    const { bytesMax = requestLogBytesDefault, path } = options;
    this.#options = options;
    this.#thread = new RequestLogThread({ path, bytesMax });
    this.#loop = new RetryLoop('requestLog', () => this.#record(), { ...options, retryMsMax: 30_000 });
    this.#spoolStatus = new WorkStatus('requestLog', options);
    // Files expire also on a node that runs no proxy any more.
    if (existsSync(path)) this.#startPolling();
  }

  /** HAProxy keeps the spool, from which the next agent continues. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    this.#loop[Symbol.dispose]();
    this.#spoolStatus[Symbol.dispose]();
    await this.#thread[Symbol.asyncDispose]();
    await this.#mutex.run('', async () => await this.#spool?.[Symbol.asyncDispose]());
  }

  /** Whether the servers want requests to be recorded. */
  get #isOn(): boolean {
    return this.#table?.settings?.isOff === false;
  }

  get failures(): readonly RouteFailures[] {
    return (this.#isOn && this.#state?.failures) || [];
  }

  /** Call it before the proxy serves these entries. */
  update(entries: readonly ProxySectionEntry[]): void {
    this.#table = ownerTable(entries);
    this.#hasEarlierServer = this.#table.settings === undefined && entries.some(({ kind }) => kind === 'frontend');
    this.#tableText = JSON.stringify(this.#table);
    if (!this.#isOn) this.#spoolStatus.succeeded();
    if (this.#spool !== undefined && this.#tableText !== this.#savedTableText) this.#loop.request();
  }

  /** How the proxy must run. `masterPid` is undefined if it is about to start. Never rejects: it also runs without a log. */
  async loggingOf(masterPid: number | undefined): Promise<ProxyLogging> {
    const spool = this.#spool ?? (await this.#mutex.run('', () => this.#openSpool(masterPid)));
    const without = { logsRequests: false, launcher: [], needsNewMaster: false };
    if (spool === undefined || !this.#isOn) return without;
    const needsNewMaster = masterPid !== undefined && !(await spool.isOpenIn(masterPid));
    this.#replacements = needsNewMaster ? this.#replacements + 1 : 0;
    if (this.#replacements > replacementsMax) {
      this.#spoolStatus.failed('haproxy does not start with the file for its log; restart the agent to try again');
      return without;
    }
    this.#spoolStatus.succeeded();
    return { logsRequests: true, launcher: spool.launcher, needsNewMaster };
  }

  async #openSpool(masterPid: number | undefined): Promise<RequestSpool | undefined> {
    await this.#spoolStatus.attempt(async () => {
      if (masterPid !== undefined) this.#spool = await RequestSpool.of(masterPid);
      if (this.#isOn) this.#spool ??= await RequestSpool.create(this.#options.commands);
    });
    if (this.#spool === undefined) return undefined;
    this.#startPolling();
    this.#loop.request();
    return this.#spool;
  }

  /** Includes all requests that have ended. */
  async answer(question: NodeQuestion, signal: AbortSignal): Promise<NodeAnswer> {
    const fault = this.#hasEarlierServer
      ? 'records no requests while its server is older than 0.6.0'
      : this.#spoolStatus.problem;
    if (this.#timer === undefined) return { fault };
    const failure = await this.#record().catch((error: unknown) => `cannot record requests: ${messageOf(error)}`);
    const answer = await this.#thread.answer(question, signal);
    this.#usedMs = this.#options.world.clock.monotonicMs();
    return { ...answer, fault: failure ?? fault };
  }

  #startPolling(): void {
    this.#timer ??= onSharedTick(this.#options.world.timers, pollMs, () => this.#poll());
  }

  #poll(): void {
    const { clock } = this.#options.world;
    const { diskBytes = 0, dueMs = 0, readBytes = 0 } = this.#state ?? {};
    this.#polls += 1;
    if ((this.#spool?.bytes ?? 0) > readBytes || clock.wallMs() >= dueMs) {
      if (this.#loop.status.error === undefined) this.#loop.request();
    } else if (this.#thread.isIdle && clock.monotonicMs() - this.#usedMs > idleThreadMs)
      void this.#thread[Symbol.asyncDispose]();
    else if (this.#polls % diskPollEvery === 0 && diskBytes > requestLogBytesMin)
      void diskSpace(this.#options.path).then((disk) => {
        if (logBudgetBytes(diskBytes, diskBytes, disk) < diskBytes) this.#loop.request();
      });
  }

  #record(): Promise<undefined> {
    return this.#mutex.run('', async () => {
      const { commands, path, world } = this.#options;
      const disk = await diskSpace(dirname(path));
      if (this.#isClosed) throw new Error('the agent is stopping');
      const [spool, tableText] = [this.#spool, this.#tableText];
      // The lines that wait in a spool that is not open yet must be read with the earlier table.
      const table = spool === undefined || tableText === this.#savedTableText ? undefined : this.#table;
      const state = await this.#thread.record({
        spool: spool && { id: spool.id, descriptor: spool.descriptor },
        table,
        disk,
      });
      if (table !== undefined) this.#savedTableText = tableText;
      this.#state = state;
      this.#usedMs = world.clock.monotonicMs();
      if (spool === undefined || state.savedBytes - this.#freedBytes < freedBytesMin) return undefined;
      await spool.free(commands, state.savedBytes);
      this.#freedBytes = state.savedBytes;
      return undefined;
    });
  }
}
