import { conflict, type Kind, type Pod, resources, type Stored } from '@berth/api';
import {
  type AdmissionRequest,
  type AdmissionStep,
  isStorableName,
  type ObjectCache,
  type ObjectDraft,
  storageKey,
} from '@berth/registry';
import { devicesAnnotation, NodeRoom } from '@berth/scheduler';
import type { Revision } from '@berth/store';
import {
  forgetReservations,
  invalidateReservations,
  type Reservation,
  type ReservationKeys,
  ReservationQueue,
  reservationKeysIn,
  reservationRange,
} from './reservation-queue.ts';

type StateReader = AdmissionRequest['reader'];

/** The cached nodes and pods. */
type CapacityCache = Pick<ObjectCache, 'of' | 'waitFor'>;

const { nodes, pods } = resources;
const bindings = { group: '', resource: 'pods/binding' };

/**
 * Admits a binding only if the node has capacity for the pod, counted as the scheduler does. A pod that is created with
 * a node name, or resized, bypasses scheduling, so it makes in-flight bindings to that node check again.
 */
export function nodeCapacity(cache: CapacityCache): AdmissionStep {
  const reservations = new BindingReservations(cache);
  return {
    name: 'node-capacity',
    appliesTo: isConcerned,
    async admit(draft, { additionalOps, operation, reader }) {
      const pod = draft as ObjectDraft & Stored<Pod>;
      const { nodeName = '' } = pod.spec ?? {};
      if ((operation === 'create' || operation === 'resize') && nodeName !== '')
        additionalOps.addOperations(invalidateReservations(nodeName, pod.metadata.uid));
      if (operation !== 'bind') return;
      const answer = await reservations.take(nodeName, pod, reader);
      if (answer.kind === 'full') throw conflict(bindings, pod.metadata.name, answer.why);
      const { reservation, devices } = answer;
      additionalOps.addCondition(...reservation.compare);
      additionalOps.addOperations(...reservation.success);
      additionalOps.whenSettled((at) => (at === undefined ? reservation.dropped() : reservation.written(at)));
      if (devices !== undefined)
        draft.metadata.annotations = { ...draft.metadata.annotations, [devicesAnnotation]: devices };
    },
    release: (node, additionalOps) => additionalOps.addOperations(forgetReservations(node.metadata.name)),
  };
}

function isConcerned(kind: Kind, operation: string): boolean {
  if (kind.resource === nodes.resource) return operation === 'delete';
  return kind.resource === pods.resource && (operation === 'create' || operation === 'bind' || operation === 'resize');
}

type ReservationAnswer =
  /** `devices` is the annotation value for a pod that requests devices and has no assignment yet. */
  | { readonly kind: 'reserved'; readonly reservation: Reservation; readonly devices: string | undefined }
  /** `why` explains why the pod does not fit. */
  | { readonly kind: 'full'; readonly why: string };

/**
 * Prevents nodes from being overcommitted, whichever client binds pods and through whichever server. A binding is
 * written only if no other was written since its capacity check. If two bindings saw the same free capacity, the second
 * checks again.
 */
class BindingReservations {
  readonly #cache: CapacityCache;
  readonly #fit = new NodeRoom();
  /** At most one queue for each node, which the next binding joins. It is kept after all its bindings are written. */
  readonly #queues = new Map<string, ReservationQueue>();

  constructor(cache: CapacityCache) {
    this.#cache = cache;
  }

  /** `pod` is the pod as it would be bound, except for the devices in the result. */
  async take(nodeName: string, pod: Stored<Pod>, reader: StateReader): Promise<ReservationAnswer> {
    if (!isStorableName(nodeName)) return noNode(nodeName);
    if (reader.isNewest) await this.#catchUp(nodeName, reader);
    const answer = await this.#join(nodeName, pod, reader);
    // A rejection is valid only if it is based on the store's current state.
    if (answer.kind === 'full' && !reader.used) await this.#catchUp(nodeName, reader);
    return answer;
  }

  /**
   * Joins the queue of in-flight bindings, or starts one. There must be no `await` between choosing a queue and
   * entering it.
   */
  async #join(nodeName: string, pod: Stored<Pod>, reader: StateReader): Promise<ReservationAnswer> {
    for (;;) {
      const queue = this.#queues.get(nodeName);
      if (queue !== undefined && queue.pending.size > 0) {
        if (queue.isOpen) return this.#reserve(nodeName, pod, queue);
        await queue.opened;
        continue;
      }
      const turns = await this.#catchUp(nodeName, reader);
      const isSame = this.#queues.get(nodeName) === queue;
      if (isSame && (queue?.pending.size ?? 0) === 0)
        return this.#reserve(nodeName, pod, queue?.isAt(turns) === true ? queue : this.#newQueue(nodeName, turns));
    }
  }

  #newQueue(nodeName: string, turns: ReservationKeys): ReservationQueue {
    const queue = new ReservationQueue(nodeName, turns, () => {
      if (this.#queues.get(nodeName) === queue) this.#queues.delete(nodeName);
    });
    return queue;
  }

  /** Waits for the cache to reach the reader's revision. */
  async #catchUp(nodeName: string, reader: StateReader): Promise<ReservationKeys> {
    const { kvs, revision } = await reader.range(reservationRange(nodeName));
    await this.#cache.waitFor(revision);
    return reservationKeysIn(nodeName, kvs);
  }

  #reserve(nodeName: string, pod: Stored<Pod>, queue: ReservationQueue): ReservationAnswer {
    const node = this.#cache.of(nodes).get(nodeName);
    if (node === undefined) {
      this.#queues.delete(nodeName);
      return noNode(nodeName);
    }
    const { uid } = pod.metadata;
    const fit = this.#fit.look(node, this.#othersOn(nodeName, uid, queue), pod);
    if (fit.kind === 'short') return { kind: 'full', why: `the pod does not fit on node ${nodeName}: ${fit.why}` };
    this.#queues.set(nodeName, queue);
    const reservation = queue.enter(
      withDevices(pod, fit.devices),
      uid,
      {
        key: storageKey(nodes, { name: nodeName }),
        target: 'mod',
        is: '=',
        revision: Number(node.metadata.resourceVersion) as Revision,
      },
      (at) => this.#cache.waitFor(at),
    );
    return { kind: 'reserved', reservation, devices: fit.devices };
  }

  #othersOn(nodeName: string, uid: string, { pending }: ReservationQueue): readonly Pod[] {
    const others: Pod[] = this.#cache
      .of(pods)
      .by('node', nodeName)
      .filter(({ metadata }) => metadata.uid !== uid && !pending.has(metadata.uid));
    for (const [other, pod] of pending) if (other !== uid) others.push(pod);
    return others;
  }
}

/** Returns a copy, because footprints are cached by object identity and this pod was checked without its devices. */
function withDevices(pod: Stored<Pod>, devices: string | undefined): Stored<Pod> {
  if (devices === undefined) return pod;
  const annotations = { ...pod.metadata.annotations, [devicesAnnotation]: devices };
  return { ...pod, metadata: { ...pod.metadata, annotations } };
}

function noNode(nodeName: string): ReservationAnswer {
  return { kind: 'full', why: `node ${nodeName} does not exist` };
}
