import type { Container, LifecycleHandler, Pod } from '@berth/api';
import type { RunningDatabase } from '@berth/api/databases';
import type { World } from '@berth/world';
import type { StartLimiter } from '../concurrency/start-limiter.ts';
import type { ContainerLimits, ContainerSpec } from '../engine/container-spec.ts';
import type { CgroupFeature, Engine } from '../engine/engine.ts';
import type { Log } from '../logging/log.ts';
import type { NodeScope, SandboxIdentity } from './container-identity.ts';
import type { ContainerTable } from './container-table.ts';
import type { SpecifiedContainer } from './pod-situation.ts';
import type { ResumeFailure } from './pod-worker-state-view.ts';

/** The dependencies of a pod worker. The simulation uses the fake engine and no-op versions of the rest. */
export interface PodPorts {
  readonly engine: Engine;
  readonly containers: ContainerTable;
  readonly scope: NodeScope;
  /** Rebuilds the sandbox image after it was removed externally. */
  readonly restoreSandboxImage: () => Promise<void>;
  readonly files: PodFiles;
  readonly network: PodNetwork;
  readonly processes: ProcessView;
  readonly groups: PodCgroups;
  /** What the engine cannot enforce. Absent where it enforces everything. */
  readonly unenforced?: readonly CgroupFeature[];
  /** The engine's hard limit of open files, for a container of this sandbox. */
  readonly openFilesMax?: (sandboxId: string, signal: AbortSignal) => Promise<number | undefined>;
  readonly devices: PodDevices;
  readonly served: ServedAddresses;
  readonly images: ImageProvider;
  /** Saves what `berth.dev/volume-handover` names of a stopped container. */
  readonly handOver: (pod: Pod, container: { readonly id: string; readonly name: string }) => Promise<void>;
  readonly hooks: HookRunner;
  readonly composer: ContainerComposer;
  readonly events: EventSink;
  /** Why a pod may still be suspended. Absent where nothing suspends pods. */
  readonly resumeFailureOf?: (uid: string) => ResumeFailure | undefined;
  /** One small file for each container of a pod, which is removed with the pod. Absent where no agent is replaced. */
  readonly stopCauses?: {
    write(uid: string, container: string, text: string): Promise<void>;
    /** Rejects if there is none. */
    read(uid: string, container: string): Promise<string>;
  };
  /** Resolves when the container can be removed without a loss to its log file. Absent without log files. */
  readonly holdLog?: ((containerId: string) => Promise<void>) | undefined;
  /** Absent without `--offline-start`. */
  readonly previous?: Pick<PreviousRuns, 'startsAfterBoot'> | undefined;
  /** Counts a container restart. */
  readonly countRestart: () => void;
  readonly starts: StartLimiter;
  /** Absent where containers have no real processes. */
  readonly databases?: DatabaseView | undefined;
  readonly world: World;
  readonly log: Log;
}

/** The databases in running containers, as they are now. */
export interface DatabaseView {
  serversOf(containerId: string): Promise<readonly Omit<RunningDatabase, 'container'>[]>;
  /** Whether the container of this process has the program of a server, and its mount the files of such a server. */
  tracesOf(
    pid: number,
    mountPath?: string,
    markers?: readonly string[],
  ): Promise<{ readonly hasProgram: boolean; readonly hasFiles: boolean }>;
}

/** What a node with `--offline-start` remembers of its pods, also across a boot. */
export interface PreviousRuns {
  /** True from a start without a server until a server with a quorum is reached. */
  readonly isOffline: boolean;
  addressOf(uid: string): string | undefined;
  /** The addresses of all pods that have not ended. */
  addresses(): readonly string[];
  /** The ID of the image that the container last ran. Undefined unless `isOffline`. */
  imageOf(uid: string, container: Pick<Container, 'image' | 'name'>): string | undefined;
  /** Whether a shutdown of the host must leave the pod to this node instead of failing it. */
  startsAfterBoot(pod: Pod): boolean;
}

/** A step failure that is reported to the user in the pod's status or events. */
export class PodStepError extends Error {
  /** The Kubernetes reason, e.g. `CreateContainerConfigError`, `ErrImagePull` or `FailedMount`. */
  readonly reason: string;

  constructor(reason: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'PodStepError';
    this.reason = reason;
  }
}

/** The files of pods on this host. Methods reject with a `PodStepError` if the pod spec is the cause. */
export interface PodFiles {
  /**
   * Creates or updates the pod's volumes. Idempotent. Rejects if a required volume is missing. Resolves with an error
   * if all volumes exist but some could not be updated.
   */
  prepare(pod: Pod): Promise<PodStepError | undefined>;
  /** The files that carry the pod's name and address: hosts, hostname, resolver settings. */
  writeIdentity(pod: Pod, podIp: string): Promise<void>;
  /** What the container left in its termination message file; empty when nothing. */
  readTermination(uid: string, container: string, attempt: number): Promise<string>;
  /** Unmounts the pod's volumes. Its files on disk are kept. */
  unmount(uid: string): Promise<void>;
  release(uid: string): Promise<void>;
}

/** The network of pods on this node. */
export interface PodNetwork {
  /** Reserves an address, waiting for the node's pod CIDR. Dispose of the reservation once a sandbox label holds it. */
  reserve(uid: string): Promise<AddressReservation>;
  /** Connects a sandbox to the pod network. Idempotent. */
  attach(pod: Pod, sandbox: { readonly id: string; readonly pid: number; readonly podIp: string }): Promise<void>;
}

/** Processes of containers, as the machine's kernel sees them. */
export interface ProcessView {
  /** Whether both use the same network namespace; also true when one of them has ended. */
  shareNetwork(pid: number, otherPid: number): Promise<boolean>;
  /** Makes the OOM killer kill the whole container instead of a single process. */
  enableOomGroupKill(pid: number): Promise<void>;
}

/** Allocates the node's devices to pods. */
export interface PodDevices {
  /** Throws a `PodStepError` if too few are free. Disposal frees the devices unless a sandbox label holds them. */
  reserve(pod: Pod): DeviceReservation;
}

export interface DeviceReservation extends Disposable {
  /** A JSON object with a list of numbers for each resource, and their `ids`; empty for a pod without devices. */
  readonly devices: string;
}

/** Pod-level cgroup limits and usage. */
export interface PodCgroups {
  /**
   * Limits the pod of this process. Rejects if the kernel does not accept it or the memory limit is below current
   * usage.
   */
  limit(pid: number, limits: ContainerLimits): Promise<void>;
  /** The memory usage of this process's container. Undefined without memory accounting. */
  memoryInUse(pid: number): Promise<number | undefined>;
  /** Call after the pod's last container is removed. Never rejects. */
  remove(uid: string): Promise<void>;
}

export interface ServedAddresses {
  /** The longest wait until all nodes have dropped a terminating pod. Default: that of a small cluster. */
  readonly timeoutMs?: number;
  /** Whether any node may still send new connections to a pod's address. */
  isServed(podIp: string): boolean;
  /** Whether any node may still take the pod at this address for ready. */
  isServedAsReady(podIp: string): boolean;
  /** Whether all nodes have applied the state of this store revision. */
  isConfirmed(revision: number): boolean;
}

export interface AddressReservation extends Disposable {
  readonly podIp: string;
}

export interface ImageProvider {
  /**
   * Makes sure that the images of the container and of its image volumes are there, as their pull policies say. Rejects
   * with a `PodStepError`, or with the signal's reason.
   */
  ensure(pod: Pod, container: SpecifiedContainer, signal: AbortSignal): Promise<void>;
}

export interface HookRunner {
  /** Rejects if the hook fails or times out. */
  run(handler: LifecycleHandler, placement: HookTarget, timeoutMs: number): Promise<void>;
}

export interface HookTarget {
  readonly containerId: string;
  readonly pod: Pod;
  readonly container: string;
  readonly podIp: string;
}

export interface ContainerPlacement {
  readonly attempt: number;
  readonly sandboxId: string;
  readonly podIp: string;
  /** Inherited from the sandbox. See `SandboxIdentity`. */
  readonly runtime: string;
  readonly devices: string;
  readonly backoffSeconds: number;
  /** The engine's hard limit of open files. If it is unknown, the engine's defaults apply. */
  readonly openFilesMax?: number | undefined;
  /** The ID of the container whose PID namespace it joins. */
  readonly targetId?: string;
}

export interface ContainerComposer {
  /** Rejects with a `PodStepError` if the node cannot run the pod as specified. */
  sandbox(pod: Pod, attempt: number, given: Pick<SandboxIdentity, 'devices' | 'podIp'>): Promise<ContainerSpec>;
  /** Rejects with a `PodStepError` when something it refers to is missing. */
  container(pod: Pod, container: SpecifiedContainer, placement: ContainerPlacement): Promise<ContainerSpec>;
}

export interface PodEvent {
  readonly type: 'Normal' | 'Warning';
  /** Empty for the pod as a whole. */
  readonly container: string;
  readonly role: SpecifiedContainer['role'];
  readonly reason: string;
  readonly message: string;
}

export interface EventSink {
  emit(pod: Pod, event: PodEvent): void;
}
