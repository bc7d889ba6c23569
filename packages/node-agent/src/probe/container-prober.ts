import { isStackPod, routedPort } from '@berth/api/stack';
import { StallDetector, type World } from '@berth/world';
import type { RestartObstacle } from '../pod-model/pod-worker-state-view.ts';
import type { DatabaseServer } from './database-servers.ts';
import { EarlyStartup, earlyPauseMs } from './early-probes.ts';
import type { CheckTarget, HealthChecker, HealthResult } from './health-check.ts';
import type { ProbeKind, ProbeSettings } from './probe-settings.ts';
import { type RestartEvidence, watchForObstacle } from './restart-guard.ts';

export interface ProbeReport {
  readonly startup?: boolean;
  readonly readiness?: boolean;
  /** The end of the output of a failed probe. */
  readonly checkOutput?: string;
  readonly restartObstacle?: RestartObstacle | undefined;
  readonly databases?: readonly DatabaseServer[];
  readonly intrusion?: string;
  /** The container has to be restarted, and why. */
  readonly unhealthy?: string;
}

export interface ContainerProberOptions {
  readonly target: CheckTarget;
  readonly probes: readonly ProbeSettings[];
  readonly startedAtMs: number;
  /** Earlier results for this run, e.g. from the previous agent process. */
  readonly known: { readonly startup: boolean | undefined; readonly readiness: boolean | undefined };
  /** As in Docker, a failing startup probe does not restart the container, and continues. */
  readonly awaitsStartup?: boolean;
  /** For the container of a stack. A failure then counts towards a restart only if this shows no obstacle. */
  readonly evidence?: RestartEvidence | undefined;
  readonly world: World;
  readonly checker: HealthChecker;
  readonly onReport: (report: ProbeReport) => void;
  readonly onFailure: (kind: ProbeKind, message: string) => void;
  readonly onOutcome: (kind: ProbeKind, ok: boolean, seconds: number) => void;
}

/** Until a container first becomes ready, readiness probes start at this interval and back off up to the period. */
const firstPauseMs = 250;

/** A timeout does not count if the agent did not run for more than this share of it. */
const stalledShareMax = 0.1;

/** A probe that succeeded. */
export interface ProbeSample {
  /** On the monotonic clock. */
  readonly startedMs: number;
  readonly tookMs: number;
}

const timingsKept = 5;

/** A check's output is in the pod's status, so only its end is kept, and a change is reported at most this often. */
const checkOutput = { lengthMax: 400, everyMs: 10_000 };

interface Streak {
  ok: boolean | undefined;
  count: number;
}

/**
 * Runs the probes of one container run. The other probes wait until the startup probe has succeeded. Each probe runs
 * one period after its previous start, and never overlaps itself.
 */
export class ContainerProber implements Disposable {
  readonly #options: ContainerProberOptions;
  readonly #timers = new Map<ProbeKind, Disposable>();
  readonly #streaks = new Map<ProbeKind, Streak>();
  readonly #timed: ProbeKind;
  readonly #timings: ProbeSample[] = [];
  /** The delay before the next readiness probe. Undefined once the container has been ready. */
  #eagerMs: number | undefined;
  /** When that probe is due, on the monotonic clock. */
  #dueMs = Number.NEGATIVE_INFINITY;
  readonly #startup: EarlyStartup;
  #outputReportedMs = Number.NEGATIVE_INFINITY;
  #hasObstacle = false;
  #started: boolean;
  #terminating = false;
  #closed = false;

  constructor(options: ContainerProberOptions) {
    this.#options = options;
    this.#startup = new EarlyStartup(options);
    this.#timed = options.probes.some(({ kind }) => kind === 'readiness') ? 'readiness' : 'liveness';
    const hasStartup = options.probes.some(({ kind }) => kind === 'startup');
    this.#started = !hasStartup || options.known.startup === true;
    this.#eagerMs = options.known.readiness === true ? undefined : firstPauseMs;
    for (const probe of options.probes)
      if (this.#started !== (probe.kind === 'startup')) this.#schedule(probe, this.#firstMs(probe));
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    for (const timer of this.#timers.values()) timer[Symbol.dispose]();
  }

  /** The latest successful readiness probes, or liveness probes if it has no readiness probe. Oldest first. */
  get timings(): readonly ProbeSample[] {
    return this.#timings;
  }

  /** The pod is being deleted: it may lose its readiness, but is no longer restarted. */
  terminate(): void {
    this.#terminating = true;
  }

  #firstMs({ initialDelayMs }: ProbeSettings): number {
    const elapsedMs = this.#options.world.clock.wallMs() - this.#options.startedAtMs;
    // A clock that was set back must not make the delay longer.
    return Math.max(0, initialDelayMs - Math.max(0, elapsedMs));
  }

  #schedule(probe: ProbeSettings, delayMs: number): void {
    if (this.#closed) return;
    const { timers } = this.#options.world;
    this.#timers.set(
      probe.kind,
      timers.after(delayMs, () => void this.#runProbe(probe)),
    );
  }

  async #runProbe(probe: ProbeSettings): Promise<void> {
    const { clock } = this.#options.world;
    if (probe.kind !== 'readiness' && this.#terminating) return;
    const obstacleOf = this.#watchForObstacle(probe);
    const beganMs = clock.monotonicMs();
    const isEarly = probe.kind === 'startup' && this.#startup.isEarly(beganMs);
    const verdict = isEarly && !(await this.#startup.mayPass(probe)) ? undefined : await this.#check(probe, beganMs);
    if (this.#closed) return;
    if (verdict === undefined || (isEarly && !verdict.ok))
      return this.#scheduleFrom(beganMs, probe, this.#startup.pauseMs(probe, beganMs));
    if (!verdict.ok && verdict.isInconclusive) {
      this.#schedule(probe, probe.periodMs);
      return;
    }
    this.#options.onOutcome(probe.kind, verdict.ok, (clock.monotonicMs() - beganMs) / 1000);
    if (verdict.ok && probe.kind === this.#timed) {
      this.#timings.push({ startedMs: beganMs, tookMs: clock.monotonicMs() - beganMs });
      if (this.#timings.length > timingsKept) this.#timings.shift();
    }
    const isIgnored = !verdict.ok && probe.kind === 'readiness' && beganMs < this.#dueMs;
    const isExcused = obstacleOf !== undefined && this.#isExcused(verdict.ok ? undefined : await obstacleOf(), verdict);
    if (this.#closed || (!isIgnored && !isExcused && !this.#take(probe, verdict))) return;
    const pauseMs = this.#pauseMs(probe, verdict, beganMs);
    this.#scheduleFrom(
      beganMs,
      probe,
      probe.kind === 'startup' ? this.#startup.pauseMs(probe, beganMs, pauseMs) : pauseMs,
    );
  }

  /** Undefined if the probe restarts nothing, or restarts as in Kubernetes. */
  #watchForObstacle({ kind }: ProbeSettings): ReturnType<typeof watchForObstacle> | undefined {
    const { awaitsStartup, evidence, target, world } = this.#options;
    const restarts = kind === 'liveness' || (kind === 'startup' && awaitsStartup !== true);
    return restarts && evidence !== undefined ? watchForObstacle(evidence, target.containerId, world) : undefined;
  }

  /** An excused failure neither continues nor ends a series. Its obstacle is reported until the check passes. */
  #isExcused(restartObstacle: RestartObstacle | undefined, { ok }: HealthResult): boolean {
    const hasChanged = restartObstacle !== undefined || (ok && this.#hasObstacle);
    if (hasChanged && !this.#closed) {
      this.#hasObstacle = !ok;
      this.#options.onReport({ restartObstacle });
    }
    return restartObstacle !== undefined;
  }

  #scheduleFrom(beganMs: number, probe: ProbeSettings, pauseMs: number): void {
    this.#schedule(probe, Math.max(0, beganMs + pauseMs - this.#options.world.clock.monotonicMs()));
  }

  /** After a stall, the timeout fires before the agent has read the response, which may have arrived in time. */
  async #check({ kind, probe, timeoutMs }: ProbeSettings, beganMs: number): Promise<HealthResult> {
    const { checker, target, world } = this.#options;
    using stalls = new StallDetector(world);
    let result = await checker.check(probe, target, timeoutMs);
    const port = kind === 'startup' && result.ok ? routedPort(target.pod, target.container) : undefined;
    if (port !== undefined && !(await checker.check({ tcpSocket: { port } }, target, timeoutMs)).ok)
      result = {
        ok: false,
        message: `its test passes, but the proxy cannot connect: the program must listen on 0.0.0.0:${port}, or \`port\` in x-berth-host must name its port`,
      };
    if (result.ok || result.responded || world.clock.monotonicMs() - beganMs < timeoutMs) return result;
    return stalls.stalledMsSince(beganMs) > timeoutMs * stalledShareMax ? { ...result, isInconclusive: true } : result;
  }

  /**
   * Readiness is probed early, so that a pod does not wait a full period. Other probes keep theirs, since failures
   * count.
   */
  #pauseMs({ failureThreshold, kind, periodMs, probe }: ProbeSettings, { ok }: HealthResult, beganMs: number): number {
    // After its start period, a check runs at its normal interval.
    if (kind === 'startup' && (this.#streaks.get(kind)?.count ?? 0) >= failureThreshold)
      return this.#options.probes.find((each) => each.kind !== 'startup')?.periodMs ?? periodMs;
    if (kind !== 'readiness' || this.#eagerMs === undefined) return periodMs;
    if (ok) {
      this.#eagerMs = undefined;
      this.#dueMs = Number.NEGATIVE_INFINITY;
      return periodMs;
    }
    if (beganMs >= this.#dueMs) {
      const pauseMs = Math.min(this.#eagerMs, periodMs);
      this.#eagerMs = pauseMs * 2;
      this.#dueMs = beganMs + pauseMs;
    }
    const ageMs = this.#options.world.clock.wallMs() - this.#options.startedAtMs;
    return Math.min(this.#dueMs - beganMs, earlyPauseMs(ageMs, { isCommand: probe.exec !== undefined }) ?? periodMs);
  }

  /** False when this probe has nothing left to do. */
  #take(probe: ProbeSettings, verdict: HealthResult): boolean {
    const { kind, successThreshold, failureThreshold } = probe;
    const streak = this.#streaks.get(kind) ?? { ok: undefined, count: 0 };
    const count = streak.ok === verdict.ok ? streak.count + 1 : 1;
    this.#streaks.set(kind, { ok: verdict.ok, count });
    if (!verdict.ok) this.#options.onFailure(kind, verdict.message);
    if (!verdict.ok && kind === 'startup' && this.#options.awaitsStartup === true) {
      const report = this.#outputReport(verdict.message);
      if (report !== undefined) this.#options.onReport(report);
      return true;
    }
    if (count < (verdict.ok ? successThreshold : failureThreshold)) return true;
    return verdict.ok ? this.#succeeded(kind) : this.#failed(probe, verdict.message, count);
  }

  /** Undefined if the last report is too recent. */
  #outputReport(output: string): ProbeReport | undefined {
    const nowMs = this.#options.world.clock.monotonicMs();
    if (nowMs - this.#outputReportedMs < checkOutput.everyMs) return undefined;
    this.#outputReportedMs = nowMs;
    return { checkOutput: endOf(output) };
  }

  #succeeded(kind: ProbeKind): boolean {
    if (kind === 'readiness') this.#options.onReport({ readiness: true });
    if (kind !== 'startup') return true;
    this.#started = true;
    this.#options.onReport({ startup: true });
    for (const probe of this.#options.probes) if (probe.kind !== 'startup') this.#schedule(probe, this.#firstMs(probe));
    return false;
  }

  #failed({ failureThreshold, kind }: ProbeSettings, output: string, count: number): boolean {
    if (kind === 'readiness') {
      if (count === failureThreshold) this.#outputReportedMs = Number.NEGATIVE_INFINITY;
      const report = isStackPod(this.#options.target.pod) ? this.#outputReport(output) : undefined;
      this.#options.onReport({ readiness: false, ...report });
      return true;
    }
    if (this.#terminating) return false;
    this.#options.onReport({
      unhealthy: `Container ${this.#options.target.container} failed ${kind} probe, will be restarted`,
      checkOutput: endOf(output),
    });
    return false;
  }
}

function endOf(output: string): string {
  const line = output.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();
  const end = line.length > checkOutput.lengthMax ? `…${line.slice(-checkOutput.lengthMax).toWellFormed()}` : line;
  return end || 'no output';
}
