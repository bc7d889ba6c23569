// Judges the rollout of several services over time. Releases, restarts and `berth apply --wait` all use it.
import { deepEqual, type Pod, waitsForWorkloads } from '@berth/api';
import { failedExits, isPodReady, jobFailureText } from '@berth/api/health';
import { monitorSeconds, waitsForPromotion } from '@berth/api/rollout';
import { type LogSource, type ServiceReport, type ServiceStep, worksAgain } from '@berth/api/stack';
import { inStartOrder, type StackService, templateOf } from '@berth/compose';
import { type RolledOutWorkload, type ServiceState, serviceState } from '../cluster/service-state.ts';
import type { LiveService } from '../cluster/stack-view.ts';

export interface FollowedService extends Pick<StackService, 'mayBeScript' | 'name' | 'waitsFor'> {
  readonly workload: RolledOutWorkload;
  /** How long it must be ready, unless it has completed. */
  readonly steadyMs?: number | undefined;
  /** Its failed pods may be deleted, even without automatic rollback. */
  readonly mayBeReverted?: boolean;
}

export type RolloutVerdict = 'ready' | 'failed' | 'rolledBack' | 'manualStep';

/** The present state of a followed service; undefined if it does not exist yet. */
export type LiveLookup = (service: FollowedService) => LiveService<RolledOutWorkload> | undefined;

interface Progress {
  readonly service: FollowedService;
  step: ServiceStep;
  state: Pick<ServiceState, 'note'> & Partial<ServiceState>;
  /** When it reached its current phase. */
  sinceMs: number;
  evidence: LogSource | undefined;
  /** A Job that has used up its retries deletes the pod that has the exit code. */
  failedPod?: Pod | undefined;
}

/** A Job that runs this long is treated as a long-running service. */
const jobSteadyMs = 5_000;
/** How long after the monitoring period the controller may take to start rolling back a failed service. */
const rollbackGraceMs = 30_000;
/** These restart the applied template, and do not replace it. */
const restartAnnotations = ['berth.dev/config-hash', 'kubectl.kubernetes.io/restartedAt'];

const settled: ReadonlySet<ServiceStep> = new Set(['ready', 'failed', 'rolled back', 'blocked', 'manual'] as const);
/** The first failure stays, because restarts continue to change the state. */
const final: ReadonlySet<ServiceStep> = new Set(['failed', 'rolled back'] as const);
export const givenUp: ReadonlySet<ServiceStep> = new Set(['failed', 'rolling back', 'rolled back', 'blocked'] as const);

/** Another change has replaced what was applied, so the outcome of the rollout says nothing about that. */
export class ReplacedTemplate extends Error {}

/** `applied` is undefined if it is known to be gone. */
export function rejectReplaced(name: string, applied: RolledOutWorkload | undefined, present: RolledOutWorkload): void {
  if (applied === undefined || (applied.kind !== 'Job' && !deepEqual(revisionOf(present), revisionOf(applied))))
    throw new ReplacedTemplate(`${name}: a later change has replaced the pod template that was applied`);
}

function revisionOf(workload: RolledOutWorkload): unknown {
  const template = templateOf(workload);
  const annotations = Object.entries(template.metadata?.annotations ?? {});
  const own = Object.fromEntries(annotations.filter(([key]) => !restartAnnotations.includes(key)));
  return [template.metadata?.labels, own, template.spec];
}

/** Explains the wait for an old replica whose grace period is longer than Kubernetes' default. */
function stoppingNote(pods: readonly Pod[]): string | undefined {
  const seconds = Math.max(...pods.map(({ metadata }) => Number(metadata.deletionGracePeriodSeconds ?? 0)));
  return seconds > 30 ? `waits up to ${seconds} s for the old replica to stop` : undefined;
}

/** Undefined while a service has not settled. */
export function verdictOf(reports: readonly Pick<ServiceReport, 'step'>[]): RolloutVerdict | undefined {
  const steps = new Set(reports.map(({ step }) => step));
  if (!steps.isSubsetOf(settled)) return undefined;
  if (steps.has('failed')) return 'failed';
  return steps.has('rolled back') ? 'rolledBack' : steps.has('manual') ? 'manualStep' : 'ready';
}

export class RolloutProgress {
  readonly #all: ReadonlyMap<string, Progress>;

  /** `earlier` has the last reports of another instance, whose failures stay. */
  constructor(services: readonly FollowedService[], earlier: readonly ServiceReport[] = []) {
    const entries = inStartOrder(services).map((service): [string, Progress] => {
      const kept = earlier.find(({ name, step }) => name === service.name && final.has(step));
      const { evidence, note = 'starting', step = 'waiting' } = kept ?? {};
      return [service.name, { service, step, state: { note }, sinceMs: 0, evidence }];
    });
    this.#all = new Map(entries);
  }

  get reports(): readonly ServiceReport[] {
    return [...this.#all.values()].map((each) => {
      const { evidence, service, state, step } = each;
      const unready = step === 'starting' ? state.failingContainer : undefined;
      return {
        name: service.name,
        step,
        note: this.#noteOf(each),
        ...(evidence && step !== 'ready' && step !== 'manual' && { evidence }),
        ...(unready && { unready }),
      };
    });
  }

  /** Whether time alone can settle a service: one that has to stay ready, or whose rollback has to begin. */
  get isTiming(): boolean {
    return this.#all
      .values()
      .some(
        ({ service, state, step }) =>
          step === 'starting' && state.phase !== 'progressing' && service.steadyMs !== Infinity,
      );
  }

  advance(liveOf: LiveLookup, nowMs: number): void {
    for (const each of this.#all.values()) {
      const present = liveOf(each.service);
      if (present !== undefined && !final.has(each.step)) each.step = this.#nextStep(each, present, nowMs);
    }
  }

  #nextStep(
    each: Progress,
    { allPods, autoscaler, pods, workload }: LiveService<RolledOutWorkload>,
    nowMs: number,
  ): ServiceStep {
    const state = serviceState(workload, pods, autoscaler);
    const { service, state: before } = each;
    if (state.isRolledBack) {
      each.state = { ...state, note: state.rollbackReason ?? state.note };
      return state.phase === 'ready' ? 'rolled back' : state.phase === 'failed' ? 'failed' : 'rolling back';
    }
    if (before.phase !== state.phase) each.sinceMs = nowMs;
    const stopping = state.phase === 'progressing' && pods.length === 0 ? stoppingNote(allPods) : undefined;
    each.failedPod = pods.findLast((pod) => failedExits(pod).length > 0) ?? each.failedPod;
    const failure = workload.kind === 'Job' && each.failedPod && jobFailureText(workload, [...pods, each.failedPod]);
    each.state = { ...state, note: failure ? `failed: ${failure}` : (stopping ?? state.note) };
    const { steadyMs = workload.kind === 'Job' ? jobSteadyMs : 0 } = service;
    if (state.phase === 'ready')
      return state.isCompleted || worksAgain(pods, { sinceMs: each.sinceMs, steadyMs, nowMs }) ? 'ready' : 'starting';
    const awaited = this.#pendingDependencies(each);
    if (workload.kind === 'Deployment' && waitsForPromotion(workload)) return 'manual';
    const followsManual = service.waitsFor.some((other) => this.#all.get(other.service)?.step === 'manual');
    if (followsManual && pods.every(waitsForWorkloads)) return 'manual';
    if (awaited.length > 0 && pods.every(waitsForWorkloads))
      return awaited.some(({ step }) => givenUp.has(step)) ? 'blocked' : 'waiting';
    // A first rollout has no earlier revision.
    const monitor = (workload.metadata.generation ?? 0) > 1 ? monitorSeconds(workload.metadata) : undefined;
    const hasFailed =
      state.phase === 'failed' && (monitor === undefined || nowMs - each.sinceMs > monitor * 1_000 + rollbackGraceMs);
    const { failingContainer, note } = state;
    // A check that has passed since does not explain a later failure.
    if (before.isStarting && pods.some(isPodReady) && !state.isStarting) each.evidence = undefined;
    // A rollback deletes the failed pods, so their output must be read as soon as there is any.
    if (failingContainer && (hasFailed || monitor !== undefined || service.mayBeReverted))
      each.evidence = { ...failingContainer, note };
    else if (hasFailed && workload.kind === 'Job') each.evidence = { jobUid: workload.metadata.uid ?? '' };
    return hasFailed ? 'failed' : 'starting';
  }

  /** The dependencies that have not met their condition. A failed optional dependency does not block. */
  #pendingDependencies({ service }: Progress): readonly Progress[] {
    return service.waitsFor.flatMap(({ condition, isRequired, service: name }) => {
      const other = this.#all.get(name);
      if (other === undefined) return [];
      if (givenUp.has(other.step)) return isRequired ? [other] : [];
      const { state } = other;
      const isMet = {
        service_started: state.isStarted,
        service_healthy: state.phase === 'ready',
        service_completed_successfully: state.isCompleted,
      }[condition];
      return isMet === true ? [] : [other];
    });
  }

  #noteOf(progress: Progress): string {
    const { state, step } = progress;
    const awaited = this.#pendingDependencies(progress);
    const namesOf = (some: readonly Progress[]): string => some.map(({ service }) => service.name).join(', ');
    if (step === 'blocked') return `not started: ${namesOf(awaited.filter((each) => givenUp.has(each.step)))} failed`;
    if (step === 'starting' && state.watchSeconds !== undefined)
      return `the new version is live; watching it for ${state.watchSeconds} s`;
    if (step === 'starting' && state.phase === 'ready' && progress.service.steadyMs === Infinity)
      return state.note === 'running' ? state.note : 'running until it ends';
    const { mayBeScript, steadyMs } = progress.service;
    if (step === 'starting' && state.phase === 'ready' && mayBeScript && steadyMs !== undefined)
      return `watching for ${steadyMs / 1_000} s whether it ends; give a worker \`restart: always\`, and a script \`restart: "no"\``;
    const waits = (step === 'manual' || step === 'waiting') && awaited.length > 0;
    return waits ? `waiting for ${namesOf(awaited)}` : state.note;
  }
}
