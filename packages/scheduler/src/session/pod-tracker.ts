import { parseTime } from '@berth/api/basics';
import type { Cluster } from '../cluster/cluster.ts';
import { devicesAnnotation } from '../pod/device-demand.ts';
import { type GangSpec, gangSpecOf } from '../pod/gang-spec.ts';
import type { LabelSet } from '../pod/label-set.ts';
import { defaultSchedulerName, type SpecFacts } from '../pod/pod-spec.ts';
import { type PodId, podState } from '../pod/pod-table.ts';
import type { SchedulingView } from '../pod/scheduling-view.ts';
import type { PendingQueue } from '../queue/pending-queue.ts';

/** Receives notifications about tracked pods. */
export interface PodTrackerListener {
  /** The pod is no longer parked, because it was removed or changed. */
  unpark(pod: PodId): void;
  /** The pod has left its node or lost its nomination. */
  onGone(pod: PodId): void;
  /** A pod that belongs to a gang was added. */
  onGang(pod: PodId, note: GangSpec): void;
  /** The pod was removed from the session, or leaves its gang. */
  onForgotten(pod: PodId): void;
  /** No pod has these labels any more. */
  onLabelsDropped(labels: LabelSet): void;
}

interface ParsedPod {
  readonly spec: SpecFacts;
  readonly labels: LabelSet;
  /** The annotation. */
  readonly devices: string | undefined;
  readonly pinned: 0 | 1;
  readonly terminating: 0 | 1;
}

/**
 * Applies stored pods to the cluster state and the queue. A placement that the session made holds until the store
 * reports the pod's node, or the caller reports that the binding failed.
 */
export class PodTracker {
  readonly #cluster: Cluster;
  readonly #queue: PendingQueue;
  readonly #isOurs: (schedulerName: string) => boolean;
  readonly #listener: PodTrackerListener;
  /** Pods bound to nodes that are not known, by name of the node. */
  readonly #strays = new Map<string, Set<PodId>>();
  #lastTime = '';
  #lastTimeMs = 0;

  constructor(
    cluster: Cluster,
    queue: PendingQueue,
    isOurs: (schedulerName: string) => boolean,
    listener: PodTrackerListener,
  ) {
    this.#cluster = cluster;
    this.#queue = queue;
    this.#isOurs = isOurs;
    this.#listener = listener;
  }

  upsert(pod: SchedulingView): void {
    const { uid } = pod;
    if (!this.#isRelevant(pod)) {
      this.remove(uid);
      return;
    }
    const { pods } = this.#cluster;
    const parsed = this.#parse(pod);
    let id = pods.find(uid);
    if (id < 0) {
      id = pods.add(uid, pod.name);
      pods.created[id] = this.#parseCreationTime(pod.created);
      if (isSet(pod.promisedNode)) pods.promises.set(id, pod.promisedNode);
      this.#describe(id, parsed);
      const note = gangSpecOf(pod);
      if (note !== undefined) this.#listener.onGang(id, note);
    } else {
      this.#update(id, parsed);
      if (pod.group !== undefined) this.#regroup(id, pod);
    }
    this.#settle(id, pod);
  }

  remove(uid: string): void {
    const { pods } = this.#cluster;
    const id = pods.find(uid);
    if (id < 0) return;
    this.#recheckIfQueued(id);
    this.#withdraw(id);
    this.#listener.onForgotten(id);
    this.#forget(pods.specs[id] as SpecFacts, pods.labels[id] as LabelSet);
    pods.remove(id);
  }

  /** The pod waits for a decision again, as if it had never been placed. */
  release(id: PodId): void {
    if (this.#cluster.pods.state[id] !== podState.assumed) return;
    this.#withdraw(id);
    this.#enqueue(id);
  }

  /** Places a waiting pod as if it had just been scheduled to the node. Returns false if the pod is not waiting. */
  assume(id: PodId, slot: number): boolean {
    const { pods } = this.#cluster;
    const isWaiting = pods.state[id] === podState.pending || pods.state[id] === podState.parked;
    if (!isWaiting) return false;
    this.#withdraw(id);
    pods.state[id] = podState.assumed;
    this.#place(id, slot);
    return true;
  }

  /** Whether node affinity pins the pod to one node, as for DaemonSet pods. */
  isPinned(id: PodId): boolean {
    return this.#cluster.pods.pinned[id] === 1;
  }

  /** Adds a hypothetical pod for what-if questions. It is not queued. */
  addHypothetical(pod: SchedulingView, uid: string): PodId {
    const parsed = this.#parse(pod);
    const id = this.#cluster.pods.add(uid, pod.name);
    this.#describe(id, parsed);
    return id;
  }

  removeHypothetical(id: PodId): void {
    const { pods } = this.#cluster;
    this.#forget(pods.specs[id] as SpecFacts, pods.labels[id] as LabelSet);
    pods.remove(id);
  }

  /** Places the pods that were bound to a node before the session knew that node. */
  adopt(nodeName: string, slot: number): void {
    for (const id of this.#strays.get(nodeName) ?? []) this.#place(id, slot);
    this.#strays.delete(nodeName);
  }

  /** The pod's node is gone from the cluster while the pod is still bound to it, or was about to be. */
  orphan(id: PodId, nodeName: string): void {
    this.#listener.onGone(id);
    if (this.#cluster.pods.state[id] === podState.bound) {
      this.#stray(id, nodeName);
      return;
    }
    this.#listener.unpark(id);
    this.#enqueue(id);
  }

  /**
   * Finished pods are ignored. Pods of other schedulers matter only once they are bound, and terminating pods are not
   * scheduled.
   */
  #isRelevant({ phase, nodeName, placing }: SchedulingView): boolean {
    if (phase === 'over') return false;
    if (isSet(nodeName)) return true;
    return phase !== 'terminating' && this.#isOurs(placing.schedulerName ?? defaultSchedulerName);
  }

  /** Caches the last parsed timestamp, because many pods are created in the same second. */
  #parseCreationTime(text: string): number {
    if (text !== this.#lastTime) {
      this.#lastTime = text;
      this.#lastTimeMs = parseTime(text) ?? 0;
    }
    return this.#lastTimeMs;
  }

  /** Throws for an invalid pod, before anything has changed. */
  #parse(pod: SchedulingView): ParsedPod {
    const spec = this.#cluster.specs.acquire(pod, pod.owner === '' ? pod.namespace : pod.owner);
    const labels = this.#cluster.labelsOf(pod);
    labels.references += 1;
    const devices = pod.annotations[devicesAnnotation];
    const pinned = pod.pin === undefined ? 0 : 1;
    return { spec, labels, devices, pinned, terminating: pod.phase === 'terminating' ? 1 : 0 };
  }

  #describe(id: PodId, { spec, labels, devices, pinned, terminating }: ParsedPod): void {
    const { pods } = this.#cluster;
    if (devices !== undefined && spec.devices.length > 0) pods.deviceNotes.set(id, devices);
    pods.specs[id] = spec;
    pods.priorities[id] = spec.priority;
    pods.labels[id] = labels;
    pods.terminating[id] = terminating;
    pods.pinned[id] = pinned;
  }

  /** Applies the changes of a known pod, and recounts it if it is placed. */
  #update(id: PodId, next: ParsedPod): void {
    const { pods } = this.#cluster;
    const spec = pods.specs[id] as SpecFacts;
    const labels = pods.labels[id] as LabelSet;
    if (next.spec !== spec || next.labels !== labels || next.terminating !== pods.terminating[id]) {
      const slot = pods.slot[id] as number;
      this.#recheckIfQueued(id);
      if (slot >= 0) this.#cluster.unplace(id);
      this.#describe(id, next);
      if (slot >= 0) this.#place(id, slot);
      if (pods.state[id] === podState.parked) {
        this.#listener.unpark(id);
        this.#enqueue(id);
      } else if (pods.state[id] === podState.nominated) {
        this.#listener.unpark(id);
        this.#queue.push(id);
      }
    }
    this.#forget(spec, labels);
  }

  /** Unlike the annotations of a gang, a PodGroup can appear or change while its pods wait. */
  #regroup(id: PodId, pod: SchedulingView): void {
    this.#listener.onForgotten(id);
    const note = gangSpecOf(pod);
    if (note !== undefined) this.#listener.onGang(id, note);
    if (this.#cluster.pods.state[id] !== podState.parked) return;
    this.#listener.unpark(id);
    this.#enqueue(id);
  }

  /** A queued pod may stand for the parked pods of its class, so the next one must take its place. */
  #recheckIfQueued(id: PodId): void {
    if (this.#queue.has(id)) this.#cluster.version += 1;
  }

  /** Updates the pod's state and node to match the store. */
  #settle(id: PodId, { nodeName, phase, pin }: SchedulingView): void {
    const { pods, nodes } = this.#cluster;
    const state = pods.state[id];
    if (isSet(nodeName)) {
      const slot = nodes.slotOf(nodeName);
      const isThere = slot >= 0 && pods.slot[id] === slot;
      if (!isThere) {
        this.#withdraw(id);
        if (slot >= 0) this.#place(id, slot);
        else this.#stray(id, nodeName);
      }
      if (pods.pinned[id] === 1) pods.nodeNames.set(id, nodeName);
      pods.state[id] = podState.bound;
      return;
    }
    if (state === podState.assumed || state === podState.parked || state === podState.nominated) return;
    if (phase === 'gated') {
      this.#queue.remove(id);
      pods.state[id] = podState.gated;
      return;
    }
    if (pin !== undefined) pods.nodeNames.set(id, pin);
    this.#queue.remove(id);
    this.#enqueue(id);
  }

  /** Places the pod on the devices recorded in its annotation. */
  #place(id: PodId, slot: number): void {
    const { pods, devices } = this.#cluster;
    this.#cluster.place(id, slot, devices.parse(pods.deviceNotes.get(id)));
  }

  #enqueue(id: PodId): void {
    this.#cluster.pods.state[id] = podState.pending;
    this.#queue.push(id);
  }

  /** Removes the pod from the queue, the parked pods and its node. */
  #withdraw(id: PodId): void {
    const { pods } = this.#cluster;
    this.#queue.remove(id);
    this.#listener.unpark(id);
    if ((pods.slot[id] as number) >= 0) {
      this.#cluster.unplace(id);
      this.#listener.onGone(id);
    }
    if (this.#strays.size === 0) return;
    const nodeName = pods.nodeNames.get(id) ?? '';
    const strays = this.#strays.get(nodeName);
    if (strays?.delete(id) === true && strays.size === 0) this.#strays.delete(nodeName);
  }

  #stray(id: PodId, nodeName: string): void {
    this.#cluster.pods.nodeNames.set(id, nodeName);
    const strays = this.#strays.get(nodeName);
    if (strays === undefined) this.#strays.set(nodeName, new Set([id]));
    else strays.add(id);
  }

  #forget(spec: SpecFacts, labels: LabelSet): void {
    this.#cluster.specs.release(spec);
    labels.references -= 1;
    if (labels.references > 0) return;
    this.#cluster.dropLabels(labels);
    this.#listener.onLabelsDropped(labels);
  }
}

function isSet(text: string | undefined): text is string {
  return text !== undefined && text !== '';
}
