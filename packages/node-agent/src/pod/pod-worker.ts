import { isFinalPhase, type Pod, type PodStatus, type StopCause } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { behavesAsDocker } from '@berth/api/stack';
import { isMember, isRunningMember } from '../pod-model/observed-container.ts';
import type { PodPorts } from '../pod-model/pod-ports.ts';
import {
  isBeingDeleted,
  liveSandbox,
  type PodGoal,
  type PodSituation,
  podSituation,
  specifiedContainers,
  unreadTerminationMessages,
} from '../pod-model/pod-situation.ts';
import { isRestartRequested } from '../pod-plan/in-place-restart.ts';
import { actionKey, type PodAction } from '../pod-plan/pod-action.ts';
import { isTerminating, planPod } from '../pod-plan/pod-plan.ts';
import { podProgress } from '../pod-plan/pod-progress.ts';
import { evicted } from '../pod-plan/teardown-plan.ts';
import type { ProbeReport } from '../probe/container-prober.ts';
import { dockerConditions } from '../status/docker-conditions.ts';
import { memoryKillEvents } from '../status/memory-kills.ts';
import { podStatus } from '../status/pod-status.ts';
import { adoptPod } from './adoption.ts';
import type { DatabaseGuard } from './database-guard.ts';
import {
  failsOnShutdown,
  holdCause,
  podInShutdown,
  type ShutdownStep,
  shutdownMessage,
  stoppingStatus,
} from './pod-shutdown.ts';
import { type AdmitResize, PodSizing } from './pod-sizing.ts';
import { PodWorkerState } from './pod-worker-state.ts';
import { recordRuns } from './run-tracking.ts';
import { runStep } from './steps/run-step.ts';
import { recordStopCause } from './stop-cause-records.ts';

/** The delay after a step failed with an unexpected error. */
const errorRetryMs = 1000;

export interface PodWorkerOptions {
  readonly uid: string;
  readonly ports: PodPorts;
  readonly hostIps: () => readonly string[];
  readonly admitResize: AdmitResize;
  readonly guard: DatabaseGuard;
  /** Called on every change of the status, and only then. */
  readonly onStatus: (pod: Pod, status: PodStatus) => void;
  /** Called with the situation after each pass. Drives the probes. */
  readonly onPass: (situation: PodSituation) => void;
  /** Called with the duration of each step that starts the pod. */
  readonly onStartStep?: ((seconds: number) => void) | undefined;
  /** Nothing of the pod is left on this node. */
  readonly onReleased: (uid: string) => void;
}

/**
 * Reconciles one pod. It plans, starts the planned steps without waiting for them, and plans again when a step
 * finishes, the engine reports a change, or a timer fires.
 */
export class PodWorker implements Disposable {
  readonly #options: PodWorkerOptions;
  readonly #workerState = new PodWorkerState();
  readonly #sizing: PodSizing;
  /** The pod as the server has it, with the requested rather than the allocated resources. */
  #requested: Pod | undefined;
  #goal: PodGoal = { kind: 'gone', pod: undefined };
  #status: PodStatus = {};
  #statusText = '';
  #timer: Disposable | undefined;
  #ending = new AbortController();
  #woken = false;
  #closed = false;
  #adopted = false;
  #shutdown: ShutdownStep | undefined;
  #isHeld = false;
  /** By container name, the last exit whose back-off was reported. */
  readonly #reportedBackoffs = new Map<string, string>();

  constructor(options: PodWorkerOptions) {
    this.#options = options;
    this.#sizing = new PodSizing(options.admitResize);
    this.#workerState.unenforced = options.ports.unenforced;
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#ending.abort();
    this.#timer?.[Symbol.dispose]();
  }

  /** The last status reported; empty before the first. */
  get status(): PodStatus {
    return this.#status;
  }

  get pod(): Pod | undefined {
    return this.#goal.pod;
  }

  /** False once its object is gone. */
  get assigned(): boolean {
    return this.#goal.kind === 'assigned';
  }

  /** The pod as the server has it now. */
  assign(pod: Pod): void {
    const before = this.#goal.kind === 'assigned' ? this.#goal.pod : undefined;
    this.#requested = pod;
    this.#fit(pod);
    // Labels and annotations may show up in files.
    if (before !== undefined && JSON.stringify(before.metadata) !== JSON.stringify(pod.metadata)) this.refreshFiles();
    this.wake();
  }

  /** Whether a resize is deferred until other pods free capacity. */
  get hasDeferredResize(): boolean {
    return this.#workerState.resizeRejection?.reason === 'Deferred';
  }

  /** Fails the pod immediately and permanently. */
  evict(message: string): void {
    if (this.#goal.kind === 'gone') return;
    const { pod } = this.#goal;
    const event = { type: 'Warning', container: '', role: 'container', reason: evicted, message } as const;
    this.#options.ports.events.emit(pod, event);
    const status = { ...pod.status, phase: 'Failed', reason: evicted, message };
    this.#goal = { kind: 'assigned', pod: { ...pod, status } };
    this.wake();
  }

  /** Call before another part of the agent kills a container. */
  expectKill(containerId: string, cause: StopCause): void {
    recordStopCause({ ...this.#options, workerState: this.#workerState }, containerId, cause, 0);
  }

  /** Whether a container other than the sandbox runs. */
  get isRunning(): boolean {
    return this.#options.ports.containers.ofPod(this.#options.uid).filter(isMember).some(isRunningMember);
  }

  /** Stops the pod for the shutdown of the host. This worker never starts it again. */
  shutDown(step: ShutdownStep): void {
    const { pod } = this.#goal;
    if (pod === undefined || (this.#shutdown === undefined && isFinalPhase(pod.status?.phase))) return;
    const event = { type: 'Warning', container: '', role: 'container', reason: 'NodeShutdown' } as const;
    if (this.#shutdown === undefined) this.#options.ports.events.emit(pod, { ...event, message: shutdownMessage });
    this.#shutdown = step;
    this.wake();
  }

  /** Stops the pod as for a reboot, and unmounts its volumes. It starts again when it is no longer held. */
  hold({ isHeld }: { readonly isHeld: boolean }): void {
    if (isHeld === this.#isHeld) return;
    const { pod } = this.#goal;
    this.#isHeld = isHeld;
    if (pod !== undefined && this.#isStoppedByHold(pod))
      this.#options.ports.events.emit(pod, { type: 'Normal', container: '', role: 'container', ...holdCause });
    if (isHeld) this.wake();
    else this.refreshFiles();
  }

  /** Whether no container runs, and no step is under way or due. */
  get isAtRest(): boolean {
    return !this.#woken && !this.isRunning && this.#workerState.busy.size === 0;
  }

  #isStoppedByHold(pod: Pod): boolean {
    return this.#isHeld && this.#shutdown === undefined && !isBeingDeleted(pod) && !isFinalPhase(pod.status?.phase);
  }

  /** The pod object was deleted, so its containers are terminated. */
  unassign(): void {
    this.#requested = undefined;
    this.#goal = { kind: 'gone', pod: this.#goal.pod };
    this.wake();
  }

  /** A referenced object has changed. Refreshes the volumes and retries failed steps. */
  refreshFiles(): void {
    this.#workerState.files = { kind: 'pending' };
    this.#workerState.clearFailures();
    this.wake();
  }

  /** Retries failed steps at once. */
  retry(): void {
    this.#workerState.clearFailures();
    this.wake();
  }

  /** Looks for missing images again at once. */
  retryImages(): void {
    this.#workerState.clearImageFailures();
    this.wake();
  }

  /** Records a probe result. `unhealthy` requests a restart. */
  probed(containerId: string, verdict: ProbeReport): void {
    this.#workerState.changeRun(containerId, verdict);
    this.wake();
  }

  /** Plans again soon; many calls in a row cost one pass. */
  wake(): void {
    if (this.#woken || this.#closed) return;
    this.#woken = true;
    queueMicrotask(() => {
      this.#woken = false;
      if (!this.#closed) this.#pass();
    });
  }

  #pass(): void {
    const { uid, ports, onPass } = this.#options;
    const containers = ports.containers.ofPod(uid);
    if (this.#requested !== undefined && this.hasDeferredResize) this.#fit(this.#requested);
    this.#adoptOnce();
    for (const container of containers.filter(isMember)) {
      this.#workerState.sawAttempt(container.identity.container, container.identity.attempt);
    }
    for (const { identity } of containers) {
      if (identity.role === 'sandbox')
        this.#workerState.sandboxAttempt = Math.max(this.#workerState.sandboxAttempt, identity.attempt);
    }
    const { clock } = ports.world;
    const time = { nowMs: clock.monotonicMs(), wallMs: clock.wallMs() };
    recordRuns(containers, this.#workerState, time);
    this.#workerState.prune((id) => ports.containers.get(id) !== undefined);
    if (this.#shutdown !== undefined && this.#goal.kind === 'assigned')
      this.#goal = { kind: 'assigned', pod: podInShutdown(this.#goal.pod, this.#shutdown) };
    const { kind, pod } = this.#goal;
    const isHeld = kind === 'assigned' && this.#isStoppedByHold(pod);
    const goal: PodGoal = isHeld ? { kind, pod: podInShutdown(pod, 'stop', holdCause.message) } : this.#goal;
    const situation = podSituation(uid, goal, containers, this.#workerState, time);
    this.#trackServiceTraffic(situation);
    const plan = planPod(situation);
    if (isTerminating(situation)) this.#ending.abort();
    // A pod that a server no longer listed can be assigned again.
    else if (this.#ending.signal.aborted) this.#ending = new AbortController();
    this.#report(situation);
    onPass(situation);
    this.#sleepUntil([plan.wakeAtMs, this.#statusChangeAtMs(situation)], situation.nowMs);
    for (const action of plan.actions) this.#begin(action);
  }

  /** Sets the goal to the pod with its allocated resources, admitting a resize if it fits. */
  #fit(requested: Pod): void {
    const before = this.#workerState.resizeRejection;
    const pod = this.#sizing.fit(requested);
    const { rejection } = this.#sizing;
    this.#workerState.resizeRejection = rejection;
    this.#goal = { kind: 'assigned', pod: this.#withOwnStatus(pod) };
    if (rejection === undefined || before?.reason === rejection.reason) return;
    const event = { type: 'Warning', container: '', role: 'container', reason: `Resize${rejection.reason}` } as const;
    this.#options.ports.events.emit(pod, { ...event, message: rejection.message });
  }

  #begin(action: PodAction): void {
    const { uid, ports, guard, onReleased, onStartStep } = this.#options;
    const key = actionKey(action);
    this.#workerState.busy.add(key);
    const context = { uid, pod: this.#goal.pod, workerState: this.#workerState, ports, ending: this.#ending.signal };
    const isStarting = this.#status.phase === 'Pending' && !context.ending.aborted;
    const beganMs = ports.world.clock.monotonicMs();
    runStep({ ...context, guard }, action)
      .then(() => {
        if (isStarting) onStartStep?.((ports.world.clock.monotonicMs() - beganMs) / 1000);
        if (action.kind === 'release' && !this.#closed) onReleased(uid);
      })
      .catch((error: unknown) => {
        ports.log.warn({ error, uid, step: key }, 'a step failed; it will be planned again');
        return ports.world.timers.sleep(errorRetryMs);
      })
      .finally(() => {
        this.#workerState.busy.delete(key);
        this.wake();
      });
  }

  /** Reports status changes. A container's exit is reported only together with its termination message. */
  #report(situation: PodSituation): void {
    const goal = this.#goal;
    if (goal.kind !== 'assigned') return;
    const isHeld = this.#isStoppedByHold(goal.pod);
    if (!isHeld) this.#reportBackoffs(situation, goal.pod);
    if (unreadTerminationMessages(situation).length > 0) return;
    this.#workerState.resumeFailure = this.#options.ports.resumeFailureOf?.(this.#options.uid);
    const keepsPhase =
      this.#shutdown !== undefined && (this.isRunning || !failsOnShutdown(goal.pod, this.#options.ports));
    const status =
      keepsPhase || isHeld
        ? stoppingStatus(this.#status, situation.wallMs, isHeld ? holdCause : undefined)
        : podStatus(situation, goal.pod, this.#status, this.#options.hostIps());
    const text = JSON.stringify(status);
    if (text === this.#statusText) return;
    for (const event of memoryKillEvents(goal.pod, this.#status, status))
      this.#options.ports.events.emit(goal.pod, event);
    this.#status = status;
    this.#statusText = text;
    this.#goal = { kind: 'assigned', pod: this.#withOwnStatus(goal.pod) };
    this.#options.onStatus(goal.pod, status);
  }

  /** The agent's own phase, reason and start time take precedence over the status that the server stored earlier. */
  #withOwnStatus(pod: Pod): Pod {
    if (this.#statusText === '') return pod;
    const { phase, startTime, reason, message } = this.#status;
    const own = { phase, startTime, reason, message };
    const reported = Object.fromEntries(Object.entries(own).filter(([, value]) => value !== undefined));
    return { ...pod, status: { ...pod.status, ...reported } };
  }

  #statusChangeAtMs(situation: PodSituation): number | undefined {
    const { kind, pod } = situation.goal;
    if (kind === 'gone' || !behavesAsDocker(pod.metadata)) return undefined;
    return dockerConditions(situation, pod, podProgress(situation, pod), this.#status).changeAtMs;
  }

  /** Tracks whether a pod that is about to be stopped still receives new connections. */
  #trackServiceTraffic(situation: PodSituation): void {
    const { uid, ports } = this.#options;
    if (this.#goal.kind === 'gone') return;
    const { pod } = this.#goal;
    const isRestarting = specifiedContainers(pod).some((container) => isRestartRequested(situation, pod, container));
    if (!isRestarting && !isBeingDeleted(pod) && this.#shutdown === undefined && !this.#isHeld) {
      this.#workerState.deletionSeenMs = undefined;
      this.#workerState.lastServedMs = undefined;
      return;
    }
    const nowMs = ports.world.clock.monotonicMs();
    this.#workerState.deletionSeenMs ??= nowMs;
    this.#workerState.unservedLimitMs = ports.served.timeoutMs;
    const addresses = ports.containers
      .ofPod(uid)
      .flatMap(({ identity }) => (identity.role === 'sandbox' ? [identity.podIp] : []));
    // A pod that only restarts stays in the Services that also list unready pods.
    const test = isRestarting ? 'isServedAsReady' : 'isServed';
    const isServed = addresses.some((address) => address !== '' && ports.served[test](address));
    // A pod that has just become ready may be in an EndpointSlice that this node has not received yet.
    const isArriving =
      isNewlyReady(this.#status, ports.world.clock.wallMs()) &&
      !ports.served.isConfirmed(Number(pod.metadata.resourceVersion ?? 0));
    if (isServed || isArriving) this.#workerState.lastServedMs = nowMs;
  }

  #adoptOnce(): void {
    if (this.#adopted || this.#goal.kind !== 'assigned') return;
    this.#adopted = true;
    const { uid, ports } = this.#options;
    this.#status = this.#goal.pod.status ?? {};
    adoptPod(this.#goal.pod, ports.containers.ofPod(uid), this.#workerState);
  }

  #reportBackoffs(situation: PodSituation, pod: Pod): void {
    if (isBeingDeleted(pod) || liveSandbox(situation) === undefined) return;
    for (const { spec, role, progress } of podProgress(situation, pod).due) {
      if (progress.kind !== 'waiting' || progress.delaySeconds === 0 || situation.nowMs >= progress.dueMs) continue;
      const exit = `${progress.member.id} ${progress.member.state.finishedAtMs}`;
      if (this.#reportedBackoffs.get(spec.name) === exit) continue;
      this.#reportedBackoffs.set(spec.name, exit);
      const { name, namespace } = pod.metadata;
      const message = `Back-off restarting failed container ${spec.name} in pod ${name}_${namespace}(${situation.uid})`;
      this.#options.ports.events.emit(pod, { type: 'Warning', container: spec.name, role, reason: 'BackOff', message });
    }
  }

  #sleepUntil(timesMs: readonly (number | undefined)[], nowMs: number): void {
    const wakeAtMs = Math.min(...timesMs.filter((ms) => ms !== undefined));
    this.#timer?.[Symbol.dispose]();
    this.#timer =
      wakeAtMs === Number.POSITIVE_INFINITY
        ? undefined
        : this.#options.ports.world.timers.after(Math.max(1, Math.ceil(wakeAtMs - nowMs)), () => this.wake());
  }
}

/** The time in which a ready pod reaches the Service rules of its own node, with a wide margin. */
const newlyReadyMs = 10_000;

function isNewlyReady({ conditions }: PodStatus, wallMs: number): boolean {
  const ready = conditions?.find(({ status, type }) => type === 'Ready' && status === 'True');
  return wallMs - (parseTime(ready?.lastTransitionTime ?? '') ?? 0) < newlyReadyMs;
}
