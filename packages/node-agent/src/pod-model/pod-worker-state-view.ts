import type { StopCause } from '@berth/api';
import type { RunningDatabase } from '@berth/api/databases';
import type { ContainerLimits } from '../engine/container-spec.ts';
import type { CgroupFeature } from '../engine/engine.ts';
import type { ResizeRejection } from './resize-admission.ts';

/**
 * A pod worker's state beyond the engine's records. All of it may be lost with the process: anything that cannot be
 * observed again is stored in labels or taken from the pod's last reported status.
 */
export interface PodWorkerStateView {
  /** Volumes and the files that all containers share. */
  readonly files: Preparation;
  /** Highest attempt of a sandbox ever seen; -1 when none. */
  readonly sandboxAttempt: number;
  readonly sandboxFailure: Failure | undefined;
  /** The IDs of the sandboxes whose network is known to be attached. */
  readonly attachedSandboxes: ReadonlySet<string>;
  /**
   * When the deletion or a request for a restart was first seen, and when the pod was last a service endpoint after that.
   * All times are monotonic.
   */
  readonly deletionSeenMs: number | undefined;
  readonly lastServedMs: number | undefined;
  /** See `ServedAddresses.timeoutMs`. */
  readonly unservedLimitMs?: number | undefined;
  /** The pod-level limits that were applied to the cgroup of this sandbox. */
  readonly podCgroupLimits: { readonly sandboxId: string; readonly limits: ContainerLimits } | undefined;
  readonly resumeFailure?: ResumeFailure | undefined;
  /** What the node's engine cannot enforce. */
  readonly unenforced?: readonly CgroupFeature[] | undefined;
  /** Why the last in-place resize failed. */
  readonly resizeFailure: Failure | undefined;
  /** Why the requested resize was not admitted. */
  readonly resizeRejection: ResizeRejection | undefined;
  readonly containers: ReadonlyMap<string, ContainerSyncState>;
  /** By engine id. */
  readonly runs: ReadonlyMap<string, RunState>;
  readonly stops: ReadonlyMap<string, StopProgress>;
  /** The keys of the actions in progress. See `actionKey`. */
  readonly busy: ReadonlySet<string>;
}

/** Why a pod is frozen, or may still be suspended after a capture of its volumes. */
export type ResumeFailure = Pick<Failure, 'reason' | 'message'>;

export type Preparation =
  | { readonly kind: 'pending' }
  | { readonly kind: 'ready' }
  /** The pod has finished and its volumes are unmounted. */
  | { readonly kind: 'unmounted' }
  /** All are there and containers may use them, but some could not be brought up to date. */
  | { readonly kind: 'outdated'; readonly failure: Failure }
  | { readonly kind: 'failed'; readonly failure: Failure };

export interface Failure {
  /** A machine-readable reason, e.g. `ErrImagePull`. */
  readonly reason: string;
  readonly message: string;
  readonly atMs: number;
  /** The number of consecutive failures. */
  readonly count: number;
}

/** By container name. */
export interface ContainerSyncState {
  /** Highest attempt ever seen; -1 when none. */
  readonly attempt: number;
  readonly image: ImageState;
  /** Why the last attempt to create the container failed. */
  readonly failure: Failure | undefined;
}

export type ImageState =
  | { readonly kind: 'unknown' }
  /** Checked, and pulled if the policy requires it, for this attempt. */
  | { readonly kind: 'present'; readonly attempt: number }
  | { readonly kind: 'failed'; readonly failure: Failure };

/** The state of one run of a container. */
export interface RunState {
  /** When the engine started it; undefined until that was seen. Another time means another run. */
  readonly startedAtMs: number | undefined;
  /** The container was restarted externally. */
  readonly isRepeated: boolean;
  /** Set once the agent starts the container again after this run. After a failure, it is replaced instead. */
  readonly restart: 'begun' | 'failed' | undefined;
  readonly postStart: 'none' | 'running' | 'done' | { readonly failed: string };
  /** Undefined until the probe has a result, and always without a probe. */
  readonly startup: boolean | undefined;
  readonly readiness: boolean | undefined;
  /** The output of the last failed check, in a pod of a stack. */
  readonly checkOutput: string | undefined;
  /** The database servers that were last found in it. */
  readonly databases?: readonly Omit<RunningDatabase, 'container'>[];
  /** Set once it must be killed for the database of another container. Completes `StopCause.because`. */
  readonly intrusion?: string;
  /** Why its failing check does not restart it. */
  readonly restartObstacle?: RestartObstacle | undefined;
  /** Set to the event message once the container must be restarted. */
  readonly unhealthy: string | undefined;
  /** Set once Berth has begun to stop it of its own accord. */
  readonly stopCause?: StopCause | undefined;
  /** When it exited, on the agent's monotonic clock. Undefined while it runs. */
  readonly endedAtMs: number | undefined;
  /** Undefined until it has been read. */
  readonly terminationMessage: string | undefined;
}

/** The message completes "Berth does not restart it, because". */
export type RestartObstacle = Pick<Failure, 'reason' | 'message'>;

export interface StopProgress {
  readonly sinceMs: number;
  readonly graceMs: number;
  readonly hook: { readonly kind: 'running' } | { readonly kind: 'ended'; readonly atMs: number };
  readonly signalledAtMs: number | undefined;
  readonly killedAtMs: number | undefined;
}

export const freshContainer: ContainerSyncState = { attempt: -1, image: { kind: 'unknown' }, failure: undefined };

export const freshRun: RunState = {
  startedAtMs: undefined,
  isRepeated: false,
  restart: undefined,
  postStart: 'none',
  startup: undefined,
  readiness: undefined,
  checkOutput: undefined,
  unhealthy: undefined,
  endedAtMs: undefined,
  terminationMessage: undefined,
};
