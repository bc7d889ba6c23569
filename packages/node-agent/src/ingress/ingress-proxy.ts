import type { ProxyReport, ProxyStatus } from '@berth/api/ingress';
import {
  ConnectionFailures,
  changedBackends,
  deletionCommands,
  drainedServers,
  hasPreviews,
  type ProxyEntries,
  parseNotice,
  reportedFaults,
  type StatRow,
  serverCommands,
  TrafficCounter,
} from '@berth/proxy';
import { failureText, onSharedTick, RetryLoop, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import type { ReachSource } from '../network/node-reach.ts';
import type { RequestLog } from '../request-log/request-log.ts';
import { DemandMeter } from './demand-meter.ts';
import { HaproxyProcess, type Worker } from './haproxy-process.ts';
import { type MachineOptions, machineSettings, noticeSocket, passwordSocket } from './machine-settings.ts';
import { NamespaceIsolation } from './namespace-isolation.ts';
import { PasswordChecks } from './password-checks.ts';
import type { MachineSettings, RenderedPlan } from './plan-job.ts';
import { changesProxyChoice, proxyChoice } from './proxy-endpoints.ts';
import type { ProxyNetwork } from './proxy-network.ts';
import { ReplacedPods } from './replaced-pods.ts';
import { replacedFiles } from './replaced-programs.ts';
import { ServerDrains } from './server-drains.ts';
import { type TrafficInstruments, TrafficMeter } from './traffic-meter.ts';
import { WorkerSocket } from './worker-socket.ts';

export interface IngressProxyOptions extends MachineOptions {
  /** Resolves when the node's network is set up. */
  readonly network: Promise<ProxyNetwork>;
  readonly reach: ReachSource;
  readonly requestLog?: Pick<RequestLog, 'failures' | 'loggingOf' | 'update'>;
  readonly metrics: TrafficInstruments;
  readonly world: World;
  readonly log: Log;
  /** Called when the status or the recent traffic has changed. */
  readonly onReport: (report: ProxyReport) => void;
}

/** Changes of routes within this time after a reload share the next one. */
const reloadGapMs = 500;
const firstRetryMs = 250;
const livenessIntervalMs = 1000;
/** Every so many liveness checks also read the traffic counters. */
const measureEvery = 5;
/** Every so many also verify the worker and its network interface. */
const fullCheckEvery = 30;
/** With more rows of statistics, other work runs between their reading and their recording. */
const rowsPerTurnMax = 500;
/** If the endpoints of more backends change at once, a new plan costs less than a request for each. */
const changedBackendsMax = 100;

interface Running {
  readonly plan: RenderedPlan;
  readonly workerPid: number;
  readonly counter: TrafficCounter;
  /** Version 2.4 cannot delete the servers of its configuration file. They stay disabled until the next reload. */
  readonly refusedDeletions: Set<string>;
}

/** Runs HAProxy while there are frontends, and keeps it in step with the entries. */
export class IngressProxy implements AsyncDisposable {
  readonly #options: IngressProxyOptions;
  readonly #haproxy: HaproxyProcess;
  readonly #meter: TrafficMeter;
  readonly #demand: DemandMeter;
  readonly #passwords: PasswordChecks;
  readonly #notices: WorkerSocket;
  readonly #connections = new ConnectionFailures();
  readonly #replaced = new ReplacedPods();
  readonly #stop = new AbortController();
  readonly #timer: Disposable;
  readonly #subscription: Disposable;
  #settings: MachineSettings | undefined;
  #entries: ProxyEntries = {};
  /** The entries by which the running proxy routes. Undefined after a failure. */
  #served: ProxyEntries | undefined;
  #status: ProxyStatus | undefined;
  #running: Running | undefined;
  readonly #isolation: NamespaceIsolation;
  /** Runs one operation on HAProxy at a time. */
  #queue: Promise<unknown> = Promise.resolve();
  #isChecking = false;
  readonly #loop: RetryLoop;
  #failures = 0;
  #checks = 0;
  #needsConnecting = true;
  #reloadedMs = Number.NEGATIVE_INFINITY;
  #reported: string | undefined;
  readonly #drains: ServerDrains;

  constructor(options: IngressProxyOptions) {
    this.#options = options;
    this.#loop = new RetryLoop('ingressProxy', () => this.#attempt(), { ...options, retryMsMax: 10_000 });
    this.#isolation = new NamespaceIsolation(options, () => this.#loop.request());
    this.#haproxy = new HaproxyProcess(options);
    this.#drains = new ServerDrains(this.#haproxy, options.world, this.#stop.signal);
    this.#passwords = new PasswordChecks(this.#haproxy.emptyDirectory + passwordSocket, options.world);
    this.#meter = new TrafficMeter(options.metrics, options.world.clock);
    this.#demand = new DemandMeter(options.metrics, options.world.clock);
    this.#notices = new WorkerSocket(this.#haproxy.emptyDirectory + noticeSocket, (socket, line) => {
      socket.end('\n');
      const notice = parseNotice(line);
      if (notice !== undefined && this.#demand.take(notice) && this.#status !== undefined) this.#report();
    });
    this.#timer = onSharedTick(options.world.timers, livenessIntervalMs, () => void this.#check());
    this.#subscription = options.reach.subscribe((before, after) => {
      if (changesProxyChoice(this.#entries, before, after)) this.#loop.request();
    });
  }

  /** Leaves HAProxy running. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    this.#subscription[Symbol.dispose]();
    this.#timer[Symbol.dispose]();
    this.#loop[Symbol.dispose]();
    await this.#queue;
    await this.#isolation[Symbol.asyncDispose]();
    this.#passwords[Symbol.dispose]();
    this.#notices[Symbol.dispose]();
  }

  /** Resolves when no new request can be routed by earlier entries, which is also true if HAProxy cannot start. */
  async apply(entries: ProxyEntries): Promise<void> {
    if (isNeeded(entries)) await this.#options.network;
    this.#options.requestLog?.update(Object.values(entries));
    this.#entries = entries;
    await this.#enqueue(async () => {
      if (!(await this.#changeEndpoints().catch(() => false))) await this.#sync();
    }).finally(() => {
      // The loop retries and reports a failure, and only its own attempt clears the report.
      if (this.#failures > 0) this.#loop.requestAfter(firstRetryMs);
      else if (this.#loop.status.error !== undefined) this.#loop.request();
    });
    this.#stop.signal.throwIfAborted();
    this.#replaced.observe(this.#running?.plan, this.#options.world.clock.monotonicMs());
  }

  /** Resolves when the removed pods of workloads with held requests have finished their requests. Never rejects. */
  get draining(): Promise<unknown> | undefined {
    return this.#drains.pending;
  }

  /** Reads the proxy's counters and reports the recent traffic. Never rejects. */
  measure(): Promise<void> {
    return this.#enqueue(async () => {
      const running = this.#running;
      if (running === undefined) return;
      const rows = await this.#count(running);
      this.#report();
      await this.#deleteServers(running, rows);
    }).catch(() => this.#loop.request());
  }

  async #deleteServers({ plan, refusedDeletions }: Running, rows: readonly StatRow[]): Promise<void> {
    const isRefused = async (commands: readonly string[]) =>
      (await this.#haproxy.execute(commands)).includes('Only servers added at runtime');
    const commands = deletionCommands(plan, rows).filter((command) => !refusedDeletions.has(command));
    if (!(await isRefused(commands))) return;
    for (const command of commands) if (await isRefused([command])) refusedDeletions.add(command);
  }

  #enqueue(operation: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(() => (this.#stop.signal.aborted ? undefined : operation()));
    this.#queue = done.catch(() => undefined);
    return done;
  }

  async #check(): Promise<void> {
    if (this.#running === undefined || this.#isChecking) return;
    this.#isChecking = true;
    this.#checks += 1;
    await this.#replaced.closeOverdue(this.#haproxy, this.#options);
    if (this.#checks % measureEvery === 0) await this.measure();
    else if (this.#demand.isHolding) this.#report();
    if (this.#checks % fullCheckEvery === 0 || !(await this.#haproxy.isRunning())) {
      this.#needsConnecting = true;
      this.#loop.request();
    }
    this.#isChecking = false;
  }

  async #attempt(): Promise<void> {
    await this.#enqueue(() => this.#sync());
    if (this.#status?.state === 'failed') throw new Error(this.#status.message);
  }

  /** Changes the servers of the affected backends without a new plan. Resolves with false if that is not enough. */
  async #changeEndpoints(): Promise<boolean> {
    const [running, served, entries, reach] = [this.#running, this.#served, this.#entries, this.#options.reach.current];
    if (running === undefined || served === undefined) return false;
    const { plan } = running;
    const backends = changedBackends(plan, served, entries, (entry) => proxyChoice(entry, reach));
    if (!backends?.size || backends.size > changedBackendsMax) return false;
    if ((await this.#haproxy.worker()).pid !== running.workerPid) return false;
    for (const backend of backends) {
      const part = { ...plan, backends: new Map([backend]) };
      const rows = await this.#haproxy.stats(backend[0]);
      await this.#haproxy.execute(serverCommands(part, rows));
      this.#drains.add(drainedServers(part, rows));
      if (serverCommands(part, await this.#haproxy.stats(backend[0])).length > 0) return false;
    }
    running.counter.remember(backends);
    this.#running = { ...running, plan: { ...plan, backends: new Map([...plan.backends, ...backends]) } };
    this.#served = entries;
    return true;
  }

  /** Rejects if the proxy may still route requests by earlier entries. */
  async #sync(): Promise<void> {
    const entries = this.#entries;
    this.#served = undefined;
    try {
      this.#status = await this.#update(entries);
      this.#served = entries;
      this.#failures = 0;
    } catch (error) {
      if (this.#stop.signal.aborted) throw error;
      const message = failureText(error).slice(0, 500);
      this.#failures += 1;
      const isRunning = (await this.#haproxy.masterPid()) !== undefined;
      // It stays in service: the same fault may affect every node, and earlier routes are better than none.
      if (isRunning && !this.#needsConnecting) {
        if (this.#status?.state === 'ready') {
          this.#status = { ...this.#status, stale: message };
          this.#report();
        }
        throw error;
      }
      this.#running = undefined;
      this.#meter.clear();
      this.#status = { state: 'failed', message };
    }
    this.#report();
  }

  #report(): void {
    const faults = new Map([...(this.#running?.plan.faults ?? []), ...this.#connections.faults(this.#entries)]);
    const status =
      this.#status?.state === 'ready'
        ? { ...this.#status, faults: reportedFaults(faults, this.#entries) }
        : this.#status;
    const revisions = this.#meter.revisions();
    const demand = this.#demand.current();
    const failures = this.#options.requestLog?.failures ?? [];
    const report = {
      status,
      traffic: this.#meter.recent(),
      ...(revisions.length > 0 && { revisions }),
      ...(failures.length > 0 && { failures }),
      ...(status?.state === 'ready' && status.holds && { demand }),
    };
    const text = JSON.stringify(report);
    if (text !== this.#reported) this.#options.onReport(report);
    this.#reported = text;
  }

  async #update(entries: ProxyEntries): Promise<ProxyStatus | undefined> {
    if (!isNeeded(entries)) {
      this.#running = undefined;
      this.#meter.clear();
      this.#passwords[Symbol.dispose]();
      this.#notices[Symbol.dispose]();
      await this.#isolation[Symbol.asyncDispose]();
      await this.#haproxy.remove();
      return undefined;
    }
    const network = await this.#options.network;
    let masterPid = await this.#haproxy.masterPid();
    if (masterPid === undefined) {
      if (this.#running !== undefined) this.#options.log.warn({}, 'the ingress proxy has exited; starting it again');
      // The program may have been installed or upgraded.
      this.#settings = undefined;
    }
    const replaced = masterPid === undefined ? [] : await replacedFiles(masterPid);
    if (replaced.length > 0) {
      this.#options.log.info({ replaced }, 'reloading the ingress proxy, because its program was updated');
      this.#settings = undefined;
    }
    this.#settings ??= await machineSettings(this.#options, this.#haproxy, network);
    const logging = await this.#options.requestLog?.loggingOf(masterPid);
    const settings = { ...this.#settings, logsRequests: logging?.logsRequests };
    const prepared = await this.#isolation.prepare({ entries, settings, reach: this.#options.reach.current });
    let { plan } = prepared;
    await this.#passwords.listen();
    await this.#notices.listen();
    if (masterPid !== undefined && this.#running === undefined) this.#demand.adopt();
    if (masterPid === undefined) {
      plan = await prepared.install();
      this.#needsConnecting = true;
      masterPid = await this.#haproxy.start([...network.launcher, ...(logging?.launcher ?? [])]);
      await this.#adopt(plan, await this.#haproxy.worker());
    }
    await this.#haproxy.raisePriority(masterPid, this.#options.log);
    if (this.#needsConnecting) await network.connect(masterPid);
    this.#needsConnecting = false;
    // A failure closes only the routes that need the rules. They report it, and each update tries again.
    if (plan.backends.values().some(({ externalRoute }) => externalRoute !== undefined))
      this.#connections.rulesError = await network.restrict?.(masterPid).then(() => undefined, failureText);
    const worker = await this.#haproxy.worker().catch((error: unknown) => this.#replaceHung(error));
    const launcher = logging?.needsNewMaster
      ? [...(network.joining?.(masterPid) ?? []), ...logging.launcher]
      : undefined;
    const isOutdated = replaced.length > 0 || launcher !== undefined || worker.structureId !== plan.structureId;
    if (isOutdated || !(await this.#updateServers(plan, worker))) {
      plan = await prepared.install();
      await this.#reload(masterPid, plan, worker, launcher);
    }
    return { state: 'ready', ports: plan.ports, challenges: plan.challenges, ...(settings.holding && { holds: true }) };
  }

  async #replaceHung(error: unknown): Promise<never> {
    if (this.#failures >= 2) await this.#haproxy.remove();
    throw error;
  }

  /** Resolves with false if runtime commands cannot make the change, as with TLS endpoints in version 2.4. */
  async #updateServers(plan: RenderedPlan, worker: Worker): Promise<boolean> {
    const before = this.#running;
    const running = before?.workerPid === worker.pid ? before : await this.#adopt(plan, worker);
    const rows = await this.#haproxy.stats();
    const commands = serverCommands(plan, rows);
    this.#running = { ...running, plan };
    if (commands.length === 0) return hasPreviews(plan, rows);
    const output = await this.#haproxy.execute(commands);
    this.#drains.add(drainedServers(plan, rows));
    if (serverCommands(plan, await this.#count(this.#running)).length === 0) return hasPreviews(plan, rows);
    this.#options.log.warn({ output: output.trim().slice(0, 500) }, 'haproxy needs a reload to change its endpoints');
    return false;
  }

  async #reload(masterPid: number, plan: RenderedPlan, worker: Worker, launcher?: readonly string[]): Promise<void> {
    const { metrics, world } = this.#options;
    const waitMs = this.#reloadedMs + reloadGapMs - world.clock.monotonicMs();
    if (waitMs > 0) await world.timers.sleep(waitMs, this.#stop.signal);
    if (this.#running?.workerPid === worker.pid) await this.#count(this.#running);
    await this.#haproxy.reload(masterPid, plan.structureId, worker, launcher);
    // The next update gives a new master its priority.
    if (launcher !== undefined) this.#loop.request();
    this.#reloadedMs = world.clock.monotonicMs();
    metrics.ingressReloads.inc();
    this.#begin(plan, await this.#haproxy.worker());
  }

  /** Skips what the worker has counted so far, which an earlier agent may have reported. */
  async #adopt(plan: RenderedPlan, worker: Worker): Promise<Running> {
    const running = this.#begin(plan, worker);
    const rows = await this.#haproxy.stats();
    running.counter.read(plan, rows);
    running.counter.used(plan, rows);
    this.#meter.record([]);
    return running;
  }

  #begin(plan: RenderedPlan, worker: Worker): Running {
    for (const [entry, fault] of plan.faults)
      if (this.#running?.plan.faults.get(entry) !== fault)
        this.#options.log.warn({ entry, fault }, 'the ingress proxy cannot serve an entry of the route table');
    this.#running = { plan, workerPid: worker.pid, counter: new TrafficCounter(), refusedDeletions: new Set() };
    return this.#running;
  }

  async #count({ plan, counter, workerPid }: Running): Promise<readonly StatRow[]> {
    const rows = await this.#haproxy.stats();
    const deltas = counter.read(plan, rows);
    if (rows.length > rowsPerTurnMax) await this.#options.world.timers.sleep(0);
    this.#meter.record(deltas);
    for (const subject of counter.used(plan, rows)) this.#demand.used(subject);
    this.#connections.read(plan, workerPid, rows, this.#options.world.clock.monotonicMs());
    return rows;
  }
}

function isNeeded(entries: ProxyEntries): boolean {
  return Object.values(entries).some(({ kind }) => kind === 'binding');
}
