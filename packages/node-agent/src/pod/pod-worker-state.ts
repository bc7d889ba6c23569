import {
  type ContainerSyncState,
  type Failure,
  freshContainer,
  freshRun,
  type PodWorkerStateView,
  type Preparation,
  type RunState,
  type StopProgress,
} from '../pod-model/pod-worker-state-view.ts';

/** The in-memory state of one pod worker, written by its steps. */
export class PodWorkerState implements PodWorkerStateView {
  files: Preparation = { kind: 'pending' };
  /** The last unmount error that was reported as an event. */
  unmountError: string | undefined;
  sandboxAttempt = -1;
  sandboxFailure: Failure | undefined;
  deletionSeenMs: number | undefined;
  unservedLimitMs: number | undefined;
  lastServedMs: number | undefined;
  podCgroupLimits: PodWorkerStateView['podCgroupLimits'];
  resumeFailure: PodWorkerStateView['resumeFailure'];
  unenforced: PodWorkerStateView['unenforced'];
  resizeFailure: Failure | undefined;
  resizeRejection: PodWorkerStateView['resizeRejection'];
  readonly attachedSandboxes: Set<string> = new Set();
  readonly containers: Map<string, ContainerSyncState> = new Map();
  readonly runs: Map<string, RunState> = new Map();
  readonly stops: Map<string, StopProgress> = new Map();
  readonly busy: Set<string> = new Set();

  container(name: string): ContainerSyncState {
    return this.containers.get(name) ?? freshContainer;
  }

  changeContainer(name: string, change: Partial<ContainerSyncState>): void {
    this.containers.set(name, { ...this.container(name), ...change });
  }

  /** Attempts only grow, wherever they are seen. */
  sawAttempt(name: string, attempt: number): void {
    if (attempt > this.container(name).attempt) this.changeContainer(name, { attempt });
  }

  run(containerId: string): RunState {
    return this.runs.get(containerId) ?? freshRun;
  }

  changeRun(containerId: string, change: Partial<RunState>): void {
    this.runs.set(containerId, { ...this.run(containerId), ...change });
  }

  /** Resets hooks, probes and stop progress when a container has started again. */
  startedAgain(containerId: string, startedAtMs: number): void {
    this.runs.set(containerId, { ...freshRun, startedAtMs, isRepeated: this.run(containerId).restart !== 'begun' });
    this.stops.delete(containerId);
  }

  changeStop(containerId: string, change: Partial<StopProgress>): void {
    const stop = this.stops.get(containerId);
    if (stop !== undefined) this.stops.set(containerId, { ...stop, ...change });
  }

  filesFailed(kind: 'failed' | 'outdated', failure: Omit<Failure, 'count'>): void {
    const before = 'failure' in this.files ? this.files.failure : undefined;
    this.files = { kind, failure: counted(before, failure) };
  }

  sandboxFailed(failure: Omit<Failure, 'count'>): void {
    this.sandboxFailure = counted(this.sandboxFailure, failure);
  }

  resizeFailed(failure: Omit<Failure, 'count'>): void {
    this.resizeFailure = counted(this.resizeFailure, failure);
  }

  imageFailed(name: string, failure: Omit<Failure, 'count'>): void {
    const { image } = this.container(name);
    const before = image.kind === 'failed' ? image.failure : undefined;
    this.changeContainer(name, { image: { kind: 'failed', failure: counted(before, failure) } });
  }

  createFailed(name: string, failure: Omit<Failure, 'count'>): void {
    this.changeContainer(name, { failure: counted(this.container(name).failure, failure) });
  }

  /** Ends the back-off of the containers that wait for an image. */
  clearImageFailures(): void {
    for (const [name, { image }] of this.containers) {
      if (image.kind === 'failed') this.changeContainer(name, { image: { kind: 'unknown' } });
    }
  }

  /** Clears recorded failures, so that the steps are retried at once. */
  clearFailures(): void {
    if ('failure' in this.files) this.files = { kind: 'pending' };
    this.sandboxFailure = undefined;
    this.resizeFailure = undefined;
    for (const [name, { failure }] of this.containers) {
      if (failure !== undefined) this.changeContainer(name, { failure: undefined });
    }
  }

  /** Drops what concerns containers that are no longer known. */
  prune(isKnown: (containerId: string) => boolean): void {
    for (const perId of [this.runs, this.stops]) {
      for (const id of perId.keys()) if (!isKnown(id)) perId.delete(id);
    }
    for (const id of this.attachedSandboxes) if (!isKnown(id)) this.attachedSandboxes.delete(id);
  }
}

function counted(before: Failure | undefined, failure: Omit<Failure, 'count'>): Failure {
  return { ...failure, count: (before?.count ?? 0) + 1 };
}
