import { type ConfigKind, isFinalPhase, mayAffectPod, type Pod, type PodStatus, type StopCause } from '@berth/api';
import { hostPortsOf, takenHostPort } from '../network/host-ports.ts';
import type { PodPorts } from '../pod-model/pod-ports.ts';
import type { PodSituation } from '../pod-model/pod-situation.ts';
import type { RunState } from '../pod-model/pod-worker-state-view.ts';
import { resizeRejection } from '../pod-model/resize-admission.ts';
import { DatabaseGuard } from './database-guard.ts';
import type { ShutdownStep } from './pod-shutdown.ts';
import { PodWorker } from './pod-worker.ts';

export interface PodManagerOptions {
  readonly ports: PodPorts;
  /** This node's addresses, the most important one first. */
  readonly hostIps: () => readonly string[];
  /** The node's allocatable resources. */
  readonly allocatable: Readonly<Record<string, string>>;
  readonly onStatus: (pod: Pod, status: PodStatus) => void;
  /** Called when the pod is fully cleaned up. `pod` is its last known object. */
  readonly onGone: (uid: string, pod: Pod | undefined) => void;
  readonly onPass: (situation: PodSituation) => void;
  readonly onStartStep?: (seconds: number) => void;
}

/** Manages one worker for each pod that is assigned to the node or still has resources on it. */
export class PodManager implements Disposable {
  readonly #options: PodManagerOptions;
  readonly #guard: DatabaseGuard;
  readonly #endListeners = new Set<() => void>();
  readonly #workers = new Map<string, PodWorker>();
  /** Set once a server has sent the full pod list. From then on, containers without a worker are orphans. */
  #hasFullList = false;
  #closed = false;
  #admitsPods = true;
  #isHeld: ((pod: Pod) => boolean) | undefined;

  constructor(options: PodManagerOptions) {
    this.#options = options;
    this.#guard = new DatabaseGuard(
      options.ports,
      (uid) => this.#workers.get(uid)?.pod,
      ({ because, member }) => this.probed(member.identity.uid, member.id, { intrusion: because }),
    );
  }

  /** Leaves the pods running for the next agent. Later engine events and server messages start no steps. */
  [Symbol.dispose](): void {
    this.#closed = true;
    for (const worker of this.#workers.values()) worker[Symbol.dispose]();
  }

  get size(): number {
    return this.#workers.size;
  }

  assign(pod: Pod): void {
    const uid = pod.metadata.uid ?? '';
    const isKnown = this.#workers.has(uid);
    const rejection = isKnown ? undefined : this.#rejectionOf(uid, pod);
    this.#worker(uid).assign(rejection === undefined ? pod : { ...pod, status: { ...pod.status, ...rejection } });
    if (!isKnown && !this.#admitsPods) this.shutDown(uid, 'stop');
    if (this.#isHeld?.(pod) === true) this.#worker(uid).hold({ isHeld: true });
  }

  get hasFullList(): boolean {
    return this.#hasFullList;
  }

  /** Stops these pods, also those that are assigned later, until the result is disposed of. They keep their phase. */
  hold(isHeld: (pod: Pod) => boolean): Disposable & { isAtRest(): boolean } {
    // A pod of which only containers are left may be one of them.
    const held = () => [...this.#workers.values()].filter(({ pod }) => pod === undefined || isHeld(pod));
    this.#isHeld = isHeld;
    for (const worker of held()) worker.hold({ isHeld: true });
    return {
      isAtRest: () => held().every(({ isAtRest }) => isAtRest),
      [Symbol.dispose]: () => {
        this.#isHeld = undefined;
        for (const worker of this.#workers.values()) worker.hold({ isHeld: false });
      },
    };
  }

  /** Pods that are assigned from now on do not start, because the host shuts down. */
  stopAdmitting(): void {
    this.#admitsPods = false;
  }

  shutDown(uid: string, step: ShutdownStep): void {
    this.#workers.get(uid)?.shutDown(step);
  }

  isRunning(uid: string): boolean {
    return this.#workers.get(uid)?.isRunning === true;
  }

  /** Evicts the pod from this node. */
  evict(uid: string, message: string): void {
    this.#workers.get(uid)?.evict(message);
  }

  /** Call before a container is killed without its pod's worker, so that its status has the cause. */
  expectKill(uid: string, containerId: string, cause: StopCause): void {
    this.#workers.get(uid)?.expectKill(containerId, cause);
  }

  /** The pod object was deleted, so its containers are terminated. */
  unassign(uid: string): void {
    this.#worker(uid).unassign();
  }

  /** Tears down all pods that are not in the server's full list. `leftovers` are pods of which only files remain. */
  retainOnly(assigned: ReadonlySet<string>, leftovers: readonly string[]): void {
    this.#hasFullList = true;
    const present = new Set([...this.#workers.keys(), ...this.#options.ports.containers.uids(), ...leftovers]);
    for (const uid of present) if (!assigned.has(uid)) this.unassign(uid);
  }

  /** Call when an object that pods may reference was added, changed or deleted. */
  configChanged(kind: ConfigKind, namespace: string, name: string): void {
    for (const worker of this.#workers.values()) {
      const { pod } = worker;
      if (pod !== undefined && mayAffectPod(pod, { kind, namespace, name })) worker.refreshFiles();
    }
  }

  /** Refreshes the contents of this pod's volumes. */
  filesDue(uid: string): void {
    this.#workers.get(uid)?.refreshFiles();
  }

  /**
   * Handles an engine event. Unknown pods are left alone until the server has sent the full list. After that they are
   * torn down, because old containers can reappear, for example when the engine is switched back to its former storage.
   */
  containersChanged(uid: string): void {
    const worker = this.#workers.get(uid);
    if (worker !== undefined) worker.wake();
    else if (this.#hasFullList && this.#options.ports.containers.ofPod(uid).some(({ removed }) => !removed))
      this.unassign(uid);
  }

  /** Syncs all pods and retries failed steps at once, for example when the engine is reachable again. */
  retryAll(): void {
    for (const worker of this.#workers.values()) worker.retry();
  }

  /** Retries the pods that wait for an image, after one was loaded for this namespace or, without one, for all. */
  imageLoaded(namespace: string | undefined): void {
    for (const worker of this.#workers.values()) {
      if (namespace === undefined || worker.pod?.metadata.namespace === namespace) worker.retryImages();
    }
  }

  /** Wakes terminating pods, which may be waiting for a new network table to be applied. */
  networkChanged(): void {
    for (const worker of this.#workers.values()) {
      if (worker.pod?.metadata.deletionTimestamp !== undefined) worker.wake();
    }
  }

  probed(uid: string, containerId: string, verdict: Parameters<PodWorker['probed']>[1]): void {
    this.#workers.get(uid)?.probed(containerId, verdict);
  }

  /** Records the servers of a container, and kills the containers that could run a second one on their files. */
  async foundDatabases(uid: string, containerId: string, databases: NonNullable<RunState['databases']>): Promise<void> {
    this.probed(uid, containerId, { databases });
    await this.#guard.protect(containerId);
  }

  rivalsOf(containerId: string): Promise<readonly string[]> {
    return this.#guard.directories.rivalsOf(containerId);
  }

  /** The last reported status of each pod, for a server that may not have it. */
  reported(): readonly { readonly pod: Pod; readonly status: PodStatus }[] {
    return [...this.#workers.values()].flatMap(({ pod, status, assigned }) =>
      pod === undefined || !assigned || status.phase === undefined ? [] : [{ pod, status }],
    );
  }

  find(uid: string): { readonly pod: Pod | undefined; readonly status: PodStatus } | undefined {
    return this.#workers.get(uid);
  }

  /** Calls the listener when a pod has failed, and when the node has removed the last of a pod. */
  onPodEnd(listener: () => void): Disposable {
    this.#endListeners.add(listener);
    return { [Symbol.dispose]: () => this.#endListeners.delete(listener) };
  }

  /** The specification of every pod that is assigned. */
  pods(): readonly Pod[] {
    return [...this.#workers.values()].flatMap(({ pod, assigned }) => (pod !== undefined && assigned ? [pod] : []));
  }

  /**
   * Like the kubelet, rejects a pod with a host port conflict. Such a pod bypassed the scheduler by setting `nodeName`.
   */
  #rejectionOf(uid: string, pod: Pod): PodStatus | undefined {
    const wanted = hostPortsOf(pod);
    const hasBegun = pod.status?.startTime !== undefined || this.#options.ports.containers.ofPod(uid).length > 0;
    if (wanted.length === 0 || hasBegun) return undefined;
    for (const { pod: other, status, assigned } of this.#workers.values()) {
      if (other === undefined || !assigned || isFinalPhase(status.phase)) continue;
      const taken = takenHostPort(wanted, hostPortsOf(other));
      if (taken === undefined) continue;
      const { name, namespace } = other.metadata;
      const holder = namespace === pod.metadata.namespace ? `pod ${namespace}/${name}` : 'a pod in another namespace';
      const message = `Pod was rejected: host port ${taken.hostPort}/${taken.protocol} of this node is taken by ${holder}`;
      return { phase: 'Failed', reason: 'NodePorts', message };
    }
    return undefined;
  }

  #worker(uid: string): PodWorker {
    const known = this.#workers.get(uid);
    if (known !== undefined) return known;
    const { allocatable, ports, hostIps, onStatus, onPass, onStartStep } = this.#options;
    const worker = new PodWorker({
      uid,
      ports,
      hostIps,
      guard: this.#guard,
      admitResize: (pod, granted) => resizeRejection(pod, granted, this.#othersThan(uid), allocatable),
      onStatus: (pod, status) => {
        onStatus(pod, status);
        if (status.phase === 'Failed') for (const listener of this.#endListeners) listener();
        this.#retryDeferredResizes();
      },
      onPass,
      onStartStep,
      onReleased: () => this.#released(uid, worker),
    });
    if (this.#closed) worker[Symbol.dispose]();
    this.#workers.set(uid, worker);
    return worker;
  }

  #released(uid: string, worker: PodWorker): void {
    worker[Symbol.dispose]();
    this.#workers.delete(uid);
    this.#options.onGone(uid, worker.pod);
    for (const listener of this.#endListeners) listener();
    this.#retryDeferredResizes();
  }

  /** The other pods that hold resources on the node. */
  #othersThan(uid: string): readonly Pod[] {
    return [...this.#workers].flatMap(([other, { pod, status }]) => {
      const isOver = isFinalPhase(status.phase);
      return other === uid || pod === undefined || isOver ? [] : [pod];
    });
  }

  /** Wakes pods with a deferred resize, because another pod may have freed capacity. */
  #retryDeferredResizes(): void {
    for (const worker of this.#workers.values()) if (worker.hasDeferredResize) worker.wake();
  }
}
