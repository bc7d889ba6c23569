import { type ConfigKind, isFinalPhase, mayConcern, type Pod, type PodStatus } from '@berth/api';
import { hostPortsOf, takenHostPort } from '../network/host-ports.ts';
import type { PodPorts } from './pod-ports.ts';
import type { PodSituation } from './pod-situation.ts';
import { PodWorker } from './pod-worker.ts';
import { resizeRefusal } from './resize-room.ts';

export interface PodKeeperOptions {
  readonly ports: PodPorts;
  /** This node's addresses, the most important one first. */
  readonly hostIps: () => readonly string[];
  /** Of the node, for its pods together. */
  readonly allocatable: Readonly<Record<string, string>>;
  readonly onStatus: (pod: Pod, status: PodStatus) => void;
  /** Nothing of the pod is left here; `pod` is what was last known of it. */
  readonly onGone: (uid: string, pod: Pod | undefined) => void;
  readonly onPass: (situation: PodSituation) => void;
}

/** All pods of the node: one worker for each that is assigned or of which something is left. */
export class PodKeeper implements Disposable {
  readonly #options: PodKeeperOptions;
  readonly #workers = new Map<string, PodWorker>();
  /** A server has named every pod of this node: whoever has no worker has no business here. */
  #knowsAll = false;
  #closed = false;

  constructor(options: PodKeeperOptions) {
    this.#options = options;
  }

  /** Pods stay as they are, for the next agent. Engine and servers may be heard for a while yet: no step is begun for what they say. */
  [Symbol.dispose](): void {
    this.#closed = true;
    for (const worker of this.#workers.values()) worker[Symbol.dispose]();
  }

  get size(): number {
    return this.#workers.size;
  }

  assign(pod: Pod): void {
    const uid = pod.metadata.uid ?? '';
    const refusal = this.#workers.has(uid) ? undefined : this.#refusalOf(uid, pod);
    this.#worker(uid).assign(refusal === undefined ? pod : { ...pod, status: { ...pod.status, ...refusal } });
  }

  /** The node cannot have the pod any longer. */
  evict(uid: string, message: string): void {
    this.#workers.get(uid)?.evict(message);
  }

  /** The object is gone: whatever runs of it ends. */
  unassign(uid: string): void {
    this.#worker(uid).unassign();
  }

  /** The server has named every pod of this node: what runs of others is left over. `leftovers` are known by their files only. */
  retainOnly(assigned: ReadonlySet<string>, leftovers: readonly string[]): void {
    this.#knowsAll = true;
    const present = new Set([...this.#workers.keys(), ...this.#options.ports.containers.uids(), ...leftovers]);
    for (const uid of present) if (!assigned.has(uid)) this.unassign(uid);
  }

  /** An object that pods refer to has come, changed or gone. */
  configChanged(kind: ConfigKind, namespace: string, name: string): void {
    for (const worker of this.#workers.values()) {
      const { pod } = worker;
      if (pod !== undefined && mayConcern(pod, { kind, namespace, name })) worker.refreshFiles();
    }
  }

  /** Something in the volumes of this pod is to be renewed. */
  filesDue(uid: string): void {
    this.#workers.get(uid)?.refreshFiles();
  }

  /**
   * The engine tells of a change. Of pods that nobody has spoken of yet nothing is done before the server has. Later on an engine may come back
   * with containers that it had forgotten, as one does that is set to its former storage: those of pods that are gone meanwhile have to go too.
   */
  containersChanged(uid: string): void {
    const worker = this.#workers.get(uid);
    if (worker !== undefined) worker.wake();
    else if (this.#knowsAll && this.#options.ports.containers.ofPod(uid).some(({ removed }) => !removed))
      this.unassign(uid);
  }

  /** Circumstances have changed (the engine is back): everything is looked at again, and what failed is tried at once. */
  retryAll(): void {
    for (const worker of this.#workers.values()) worker.retry();
  }

  /** The kernel has another network table: pods that end may have been waiting for it. */
  networkChanged(): void {
    for (const worker of this.#workers.values()) {
      if (worker.pod?.metadata.deletionTimestamp !== undefined) worker.wake();
    }
  }

  probed(uid: string, containerId: string, verdict: Parameters<PodWorker['probed']>[1]): void {
    this.#workers.get(uid)?.probed(containerId, verdict);
  }

  /** What each pod was last reported as, for a server that may not know it. */
  reported(): readonly { readonly pod: Pod; readonly status: PodStatus }[] {
    return [...this.#workers.values()].flatMap(({ pod, status, assigned }) =>
      pod === undefined || !assigned || status.phase === undefined ? [] : [{ pod, status }],
    );
  }

  find(uid: string): { readonly pod: Pod | undefined; readonly status: PodStatus } | undefined {
    return this.#workers.get(uid);
  }

  /** The specification of every pod that is assigned. */
  pods(): readonly Pod[] {
    return [...this.#workers.values()].flatMap(({ pod, assigned }) => (pod !== undefined && assigned ? [pod] : []));
  }

  /** The scheduler places no two pods with one host port on a node; a pod that names its node itself is refused here, as the kubelet does. */
  #refusalOf(uid: string, pod: Pod): PodStatus | undefined {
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
    const { allocatable, ports, hostIps, onStatus, onPass } = this.#options;
    const worker = new PodWorker({
      uid,
      ports,
      hostIps,
      askRoom: (pod, granted) => resizeRefusal(pod, granted, this.#othersThan(uid), allocatable),
      onStatus: (pod, status) => {
        onStatus(pod, status);
        this.#offerRoom();
      },
      onPass,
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
    this.#offerRoom();
  }

  /** Pods that hold a part of the node besides this one. */
  #othersThan(uid: string): readonly Pod[] {
    return [...this.#workers].flatMap(([other, { pod, status }]) => {
      const isOver = isFinalPhase(status.phase);
      return other === uid || pod === undefined || isOver ? [] : [pod];
    });
  }

  /** A pod has changed or gone: others may have waited for its room. */
  #offerRoom(): void {
    for (const worker of this.#workers.values()) if (worker.waitsForRoom) worker.wake();
  }
}
