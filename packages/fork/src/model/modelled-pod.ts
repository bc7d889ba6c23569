import { formatTime, isFinalPhase, type Pod, type PodStatus, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { requestedRestartCount } from '@berth/api/stack';
import { controllerOf } from '@berth/scenario';
import type { World } from '@berth/world';
import { type PodStage, podStatusOf } from './pod-status.ts';
import type { LearnedTimes } from './pod-times.ts';

/** What a pod needs of its node. */
export interface PodHost {
  readonly world: World;
  readonly times: LearnedTimes;
  readonly hostIp: string | undefined;
  /** Why the pod cannot start yet, such as a missing ConfigMap. */
  obstacleOf(pod: Stored<Pod>): { readonly reason: string; readonly message: string } | undefined;
  /** Prepares images, volumes and an address. `pulls` is whether an image is missing on the node. */
  prepare(pod: Stored<Pod>): { readonly pulls: boolean; readonly podIp: string | undefined };
  report(pod: Stored<Pod>, status: PodStatus | undefined, isGone: boolean): void;
}

/** A short start is reported only when it is over, which saves a write. */
const reportedWaitMs = 1_500;

/** The lifecycle of one pod on a modelled node. No program runs: each stage takes its learned time. */
export class ModelledPod implements Disposable {
  pod: Stored<Pod>;
  podIp: string | undefined;
  /** The pod waits for another object. Call `start` when one has changed. */
  isBlocked = false;
  readonly #host: PodHost;
  /** Undefined while the pod keeps the status that it had in the source. */
  #stage: PodStage | undefined;
  #status: PodStatus | undefined;
  #timer: Disposable | undefined;
  #restarts: number;
  #startedAt: string;
  #termination: 'none' | 'stopping' | 'gone' = 'none';

  constructor(host: PodHost, pod: Stored<Pod>) {
    const [container] = pod.status?.containerStatuses ?? [];
    this.#host = host;
    this.pod = pod;
    this.podIp = pod.status?.podIP;
    this.#status = container === undefined ? undefined : pod.status;
    this.#restarts = container?.restartCount ?? 0;
    this.#startedAt = container?.state?.running?.startedAt ?? '';
  }

  get isRunning(): boolean {
    return this.#status?.phase === 'Running' && this.#termination !== 'gone';
  }

  /** Continues from the pod's status. A pod that is ready or failing stays so. */
  resume(): void {
    const { containerStatuses = [], initContainerStatuses = [], phase } = this.pod.status ?? {};
    const reasons = [...initContainerStatuses, ...containerStatuses].map(({ state }) => state?.waiting?.reason);
    const isStarting = reasons.every(
      (reason) => reason === undefined || /Creating|Initializing|ConfigError/.test(reason),
    );
    if (this.pod.metadata.deletionTimestamp !== undefined) this.#stop();
    else if (isFinalPhase(phase) || !isStarting) return;
    else if (phase !== 'Running') this.start();
    else {
      const isReady = containerStatuses.every(({ ready }) => ready);
      if (isReady && controllerOf(this.pod)?.kind !== 'Job') return;
      const { times, world } = this.#host;
      const ranMs = world.clock.wallMs() - (parseTime(this.#startedAt) ?? 0);
      const { readyMs } = times.of(this.pod);
      if (isReady) this.#awaitCompletion(ranMs);
      // A pod that has been unready for much longer than its peers needed has a problem of its own.
      else if (ranMs < 2 * readyMs + 10_000) this.#after(Math.max(0, readyMs - ranMs), () => this.#becomeReady(ranMs));
    }
  }

  update(pod: Stored<Pod>): void {
    this.pod = pod;
    if (pod.metadata.deletionTimestamp !== undefined && this.#termination === 'none') this.#stop();
    else if (pod.status?.reason === 'NodeLost') this.resend();
    else if (
      this.isRunning &&
      pod.spec.containers.some(({ name }) => requestedRestartCount(pod, name) === this.#restarts + 1)
    )
      this.restart();
    else if (pod.spec.readinessGates !== undefined && this.#stage !== undefined) this.#enter(this.#stage);
  }

  resend(): void {
    const isGone = this.#termination === 'gone';
    if (this.#status !== undefined || isGone) this.#host.report(this.pod, this.#status, isGone);
  }

  start(): void {
    const obstacle = this.#host.obstacleOf(this.pod);
    const wasBlocked = this.isBlocked;
    this.isBlocked = obstacle !== undefined;
    if (obstacle !== undefined) {
      // A pod that was already waiting in the source keeps the message of its agent.
      const isReported = wasBlocked || this.#status?.phase === 'Pending';
      if (!isReported) this.#enter({ kind: 'waiting', ...obstacle });
      return;
    }
    const { initMs, pullMs, readyMs, startMs } = this.#host.times.ofNewPod(this.pod);
    const { podIp, pulls } = this.#host.prepare(this.pod);
    this.podIp ??= podIp;
    const waitMs = startMs + (pulls ? pullMs : 0);
    if (waitMs > reportedWaitMs || this.#restarts > 0) this.#enter({ kind: 'waiting', reason: 'ContainerCreating' });
    const run = (): void => {
      this.#startedAt = this.#now();
      if (readyMs === 0) this.#becomeReady(0);
      else this.#enter({ kind: 'running', isReady: false });
      if (readyMs > 0 && Number.isFinite(readyMs)) this.#after(readyMs, () => this.#becomeReady(readyMs));
    };
    this.#after(waitMs, () => {
      if (initMs === 0) return run();
      this.#startedAt = this.#now();
      this.#enter({ kind: 'initializing' });
      this.#after(initMs, run);
    });
  }

  /** The containers have been killed, or their node has booted. */
  restart(): void {
    this[Symbol.dispose]();
    if (this.#termination !== 'none') this.#finishTermination();
    else if (this.isRunning && this.pod.spec.restartPolicy === 'Never')
      this.#enter({ kind: 'finished', exitCode: 137 });
    else if (!isFinalPhase(this.#status?.phase)) {
      if (this.isRunning) this.#restarts++;
      this.start();
    }
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #becomeReady(ranMs: number): void {
    this.#enter({ kind: 'running', isReady: true });
    this.#awaitCompletion(ranMs);
  }

  #awaitCompletion(ranMs: number): void {
    if (controllerOf(this.pod)?.kind !== 'Job') return;
    const { runMs } = this.#host.times.ofNewPod(this.pod);
    this.#after(Math.max(0, runMs - ranMs), () => this.#enter({ kind: 'finished', exitCode: 0 }));
  }

  #stop(): void {
    this.#termination = 'stopping';
    this.isBlocked = false;
    const graceMs = 1_000 * Number(this.pod.metadata.deletionGracePeriodSeconds ?? 0);
    const stopMs = this.isRunning ? Math.min(graceMs, this.#host.times.of(this.pod).stopMs) : 0;
    this.#after(stopMs, () => this.#finishTermination());
  }

  #finishTermination(): void {
    this.#termination = 'gone';
    if (isFinalPhase(this.#status?.phase)) this.resend();
    else this.#enter({ kind: 'finished', exitCode: 143 });
  }

  #enter(stage: PodStage): void {
    const now = this.#now();
    const facts = { stage, restarts: this.#restarts, hostIp: this.#host.hostIp, podIp: this.podIp, now };
    this.#stage = stage;
    this.#status = podStatusOf(this.pod, { ...facts, startedAt: this.#startedAt || now }, this.#status ?? {});
    this.resend();
  }

  #after(delayMs: number, run: () => void): void {
    this[Symbol.dispose]();
    this.#timer = this.#host.world.timers.after(delayMs, run);
  }

  #now(): string {
    return formatTime(this.#host.world.clock.wallMs());
  }
}
