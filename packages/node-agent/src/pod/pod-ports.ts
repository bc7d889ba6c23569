import type { LifecycleHandler, Pod } from '@berth/api';
import type { World } from '@berth/world';
import type { ContainerLimits, ContainerSpec } from '../engine/container-spec.ts';
import type { Engine } from '../engine/engine.ts';
import type { Log } from '../logging/log.ts';
import type { NodeScope, SandboxIdentity } from './container-identity.ts';
import type { ContainerTable } from './container-table.ts';
import type { SpecifiedContainer } from './pod-situation.ts';
import type { StartLimiter } from './start-limiter.ts';

/** Everything a pod's worker acts through. In the simulation the engine is the fake one and the other parts do nothing. */
export interface PodPorts {
  readonly engine: Engine;
  readonly containers: ContainerTable;
  readonly scope: NodeScope;
  /** Somebody has removed the image of sandboxes: makes it anew. */
  readonly restoreSandboxImage: () => Promise<void>;
  readonly files: PodFiles;
  readonly network: PodNetwork;
  readonly processes: ProcessView;
  readonly groups: PodGroups;
  readonly devices: PodDevices;
  readonly served: ServedAddresses;
  readonly images: ImageProvider;
  /** Saves what `berth.dev/volume-handover` names of a stopped container. */
  readonly handOver: (pod: Pod, container: { readonly id: string; readonly name: string }) => Promise<void>;
  readonly hooks: HookRunner;
  readonly composer: ContainerComposer;
  readonly events: EventSink;
  /** Resolves when the container can be removed without a loss to its log file. Absent without log files. */
  readonly holdLog?: ((containerId: string) => Promise<void>) | undefined;
  /** A container was started again. */
  readonly countRestart: () => void;
  readonly starts: StartLimiter;
  readonly world: World;
  readonly log: Log;
}

/** A step could not be taken for a reason that the pod's owner should read. */
export class PodStepError extends Error {
  /** Kubernetes' word, e.g. `CreateContainerConfigError`, `ErrImagePull`, `FailedMount`. */
  readonly reason: string;

  constructor(reason: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'PodStepError';
    this.reason = reason;
  }
}

/** Files of pods on this machine. Methods reject with a `PodStepError` when the pod's own wishes are at fault. */
export interface PodFiles {
  /**
   * Makes volumes, or brings them up to date; may be called again at any time. Rejects when one is missing that containers need; resolves with what
   * went wrong when all are there but some could not be brought up to date.
   */
  prepare(pod: Pod): Promise<PodStepError | undefined>;
  /** The files that carry the pod's name and address: hosts, hostname, resolver settings. */
  writeIdentity(pod: Pod, podIp: string): Promise<void>;
  /** What the container left in its termination message file; empty when nothing. */
  readTermination(uid: string, container: string, attempt: number): Promise<string>;
  /** Gives back what is mounted for a pod; its files on disk stay. */
  unmount(uid: string): Promise<void>;
  release(uid: string): Promise<void>;
}

/** The network of pods on this node. */
export interface PodNetwork {
  /** Reserves an address; waits until the node has a range. Given back with `release`, or by itself once a sandbox carries it. */
  reserve(uid: string): Promise<AddressReservation>;
  /** Wires a sandbox, unless it is wired already. */
  attach(pod: Pod, sandbox: { readonly id: string; readonly pid: number; readonly podIp: string }): Promise<void>;
}

/** Processes of containers, as the machine's kernel sees them. */
export interface ProcessView {
  /** Whether both use the same network namespace; also true when one of them has ended. */
  shareNetwork(pid: number, otherPid: number): Promise<boolean>;
  /** When memory runs out the container ends as a whole, not one process of it. */
  endTogether(pid: number): Promise<void>;
}

/** Devices of the node that pods ask for. */
export interface PodDevices {
  /** Throws a `PodStepError` when too few are free. Given back with the reservation, unless a sandbox carries them by then. */
  reserve(pod: Pod): DeviceReservation;
}

export interface DeviceReservation extends Disposable {
  /** A JSON object, resource to list of numbers; empty for a pod without devices. */
  readonly devices: string;
}

/** What all containers of a pod may use together, and how much they do. */
export interface PodGroups {
  /** For the pod that the process belongs to. Rejects when the kernel refuses, or less memory is wanted than is in use. */
  limit(pid: number, limits: ContainerLimits): Promise<void>;
  /** Bytes that the container of this process uses; undefined when nobody counts. */
  memoryInUse(pid: number): Promise<number | undefined>;
  /** After the last container of the pod; never rejects. */
  remove(uid: string): Promise<void>;
}

/** Whether a pod's address still gets new connections through services, as far as this machine's kernel goes. */
export interface ServedAddresses {
  isServed(podIp: string): boolean;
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
  /** Rejects when the hook fails or takes longer. */
  run(handler: LifecycleHandler, place: HookPlace, timeoutMs: number): Promise<void>;
}

export interface HookPlace {
  readonly containerId: string;
  readonly pod: Pod;
  readonly container: string;
  readonly podIp: string;
}

export interface ContainerPlace {
  readonly attempt: number;
  readonly sandboxId: string;
  readonly podIp: string;
  /** Of the sandbox, see `SandboxIdentity`. */
  readonly runtime: string;
  readonly devices: string;
  readonly backoffSeconds: number;
  /** Engine id of the container whose processes it is to see. */
  readonly targetId?: string;
}

export interface ContainerComposer {
  /** Rejects with a `PodStepError` when the node cannot run the pod as it wants. */
  sandbox(pod: Pod, attempt: number, given: Pick<SandboxIdentity, 'devices' | 'podIp'>): Promise<ContainerSpec>;
  /** Rejects with a `PodStepError` when something it refers to is missing. */
  container(pod: Pod, container: SpecifiedContainer, place: ContainerPlace): Promise<ContainerSpec>;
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
  tell(pod: Pod, event: PodEvent): void;
}
