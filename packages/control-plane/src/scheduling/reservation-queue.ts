import type { Pod } from '@berth/api';
import { type Compare, type KeyRange, type KeyValue, type Operation, prefixRange, type Revision } from '@berth/store';

/** The two store keys of a node: `opening` identifies the current queue, and `turn` counts its bindings. */
export interface ReservationKeys {
  readonly opening: KeyValue | undefined;
  readonly turn: KeyValue | undefined;
}

/** The conditions and additional operations of a binding's transaction. */
interface Condition {
  /** The binding is to be written only while these hold. */
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
}

/**
 * Capacity reserved on a node for a pod that is about to be bound. Exactly one of the two methods is called eventually.
 */
export interface Reservation extends Condition {
  /** The binding was written. */
  written(at: Revision): void;
  /** The binding was not written, or its outcome is unknown. */
  dropped(): void;
}

const text = new TextEncoder();

/** Where the keys of a node are. */
export function reservationRange(nodeName: string): KeyRange {
  return prefixRange(`/berth/scheduling/turns/${nodeName}/`);
}

export function reservationKeysIn(nodeName: string, kvs: readonly KeyValue[]): ReservationKeys {
  const find = (wanted: string): KeyValue | undefined => kvs.find(({ key }) => key === wanted);
  return { opening: find(keyOf(nodeName, 'opening')), turn: find(keyOf(nodeName, 'turn')) };
}

/**
 * Invalidates all in-flight bindings to the node, so that they check its capacity again. `owner` is stored only for
 * debugging.
 */
export function invalidateReservations(nodeName: string, owner: string): Operation {
  return { kind: 'put', key: keyOf(nodeName, 'opening'), value: text.encode(owner) };
}

/** Deletes the keys of a node that is being deleted. */
export function forgetReservations(nodeName: string): Operation {
  return { kind: 'delete', ...reservationRange(nodeName) };
}

function keyOf(nodeName: string, name: 'opening' | 'turn'): string {
  return `/berth/scheduling/turns/${nodeName}/${name}`;
}

/**
 * Pipelines the bindings of one server to one node. The first binding opens the queue: it writes the node's `opening`
 * key on condition that nothing was bound since its capacity check, which invalidates the in-flight bindings of other
 * servers. The revision of that write identifies the queue. Each later binding requires that revision and increments
 * `turn`. If one binding fails, those behind it fail too, because their checks included its pod.
 */
export class ReservationQueue {
  /** By uid: pods whose bindings are in flight, or are too recent for the cache to show. */
  readonly pending: Map<string, Pod> = new Map();
  /** Resolves when the queue is open, or never will be. */
  readonly opened: Promise<void>;
  readonly #nodeName: string;
  readonly #turns: ReservationKeys;
  readonly #settleAnswer: () => void;
  readonly #onEnd: () => void;
  #opening: Revision | undefined;
  #nextTurn: number;

  /** `onEnd` is called, possibly more than once, when no further binding may join. */
  constructor(nodeName: string, turns: ReservationKeys, onEnd: () => void) {
    const answered = Promise.withResolvers<void>();
    this.opened = answered.promise;
    this.#settleAnswer = answered.resolve;
    this.#nodeName = nodeName;
    this.#turns = turns;
    this.#onEnd = onEnd;
    this.#nextTurn = turns.turn?.version ?? 0;
  }

  get isOpen(): boolean {
    return this.#opening !== undefined;
  }

  /** Whether the stored keys match this queue's next position. Not meaningful while bindings are in flight. */
  isAt({ opening, turn }: ReservationKeys): boolean {
    return this.#opening === opening?.modRevision && this.#nextTurn === (turn?.version ?? 0);
  }

  /** `seen` resolves once the cache contains a revision. `compare` is an additional condition for the transaction. */
  enter(pod: Pod, uid: string, compare: Compare, seen: (at: Revision) => Promise<void>): Reservation {
    const { compare: conditions, success } =
      this.#opening === undefined ? this.#first(uid) : this.#next(this.#opening, uid);
    this.pending.set(uid, pod);
    const leave = (isWritten: boolean): void => {
      this.pending.delete(uid);
      if (!isWritten) this.#onEnd();
    };
    return {
      compare: [...conditions, compare],
      success,
      written: (at) => {
        this.#opening ??= at;
        this.#settleAnswer();
        const written = (): void => leave(true);
        void seen(at).then(written, written);
      },
      dropped: () => {
        leave(false);
        this.#settleAnswer();
      },
    };
  }

  #first(owner: string): Condition {
    const { opening, turn } = this.#turns;
    const unchanged = (name: 'opening' | 'turn', kv: KeyValue | undefined): Compare => {
      const key = keyOf(this.#nodeName, name);
      return { key, target: 'mod', is: '=', revision: kv?.modRevision ?? (0 as Revision) };
    };
    return {
      compare: [unchanged('opening', opening), unchanged('turn', turn)],
      success: [invalidateReservations(this.#nodeName, owner)],
    };
  }

  #next(opening: Revision, owner: string): Condition {
    const turn = keyOf(this.#nodeName, 'turn');
    const version = this.#nextTurn;
    this.#nextTurn += 1;
    return {
      compare: [
        { key: keyOf(this.#nodeName, 'opening'), target: 'mod', is: '=', revision: opening },
        { key: turn, target: 'version', is: '=', version },
      ],
      success: [{ kind: 'put', key: turn, value: text.encode(owner) }],
    };
  }
}
