import { type Entry, entryOrigin, type Proposal, type ProposalId, type ProposalRejection } from '@berth/raft';
import type { World } from '@berth/world';
import { type Command, encodeCommand } from '../state/command.ts';
import type { StoredResult } from '../state/session-table.ts';
import type { Outcome } from '../state/state-machine.ts';
import { StoreError, type StoreErrorCode } from '../store-error.ts';
import type { ClusterView } from './cluster-view.ts';

export interface ProposerPort {
  readonly world: World;
  readonly view: ClusterView;
  /** The election timeout. Electing a new leader takes one to two times as long. */
  readonly electionMs: number;
  readonly timeoutMs: number;
  send(proposals: readonly Proposal[]): void;
}

/** The result of a command that this server proposed. */
export type Answer = Exclude<Outcome, { kind: 'nothing' | 'rejected' | 'session-expired' }>;

interface Pending {
  readonly sequence: number;
  readonly payload: Uint8Array;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: StoreError) => void;
  readonly deadline: Disposable;
  /** How often it was sent to the core, and how many of those attempts were definitely rejected. */
  attempts: number;
  rejections: number;
  lastRejection: ProposalRejection | undefined;
  /** The round of `#tryAgain` in which it was last sent to the core. */
  sentInRound: number;
}

/** Maximum number of pending commands. More are rejected with `busy`. */
const pendingMax = 8192;
/** Proposals wait at most this long for the previous batch, so that a distant leader still has several in flight. */
const batchWaitMs = 5;

const rejectionCodes: Readonly<Record<ProposalRejection, StoreErrorCode>> = {
  'no-leader': 'unavailable',
  'not-leader': 'unavailable',
  transferring: 'unavailable',
  busy: 'busy',
  'too-large': 'too-large',
  'disk-full': 'disk-full',
};
/** These rejections stop once there is a leader, so the command waits for one. */
const transient: ReadonlySet<ProposalRejection> = new Set(['no-leader', 'not-leader', 'transferring']);

/**
 * Proposes commands and resolves them when they are applied locally. A command keeps its (session, sequence) across
 * retries, so it is applied at most once. An error always states accurately whether the command may still be applied.
 */
export class Proposer {
  readonly #port: ProposerPort;
  readonly #pending = new Map<number, Pending>();
  readonly #following: Disposable;
  /** Runs only while proposals are pending. */
  #resending: Disposable | undefined;
  #session = 0;
  #opening: Promise<void> | undefined;
  #opened: { readonly nonce: string; readonly resolve: (session: number) => void } | undefined;
  #nextSequence = 1;
  #ackedBelow = 1;
  #outbox: Pending[] = [];
  /** The last proposal of the previous batch. */
  #lastSent = 0;
  #batchWait: Disposable | undefined;
  #lastLeader: number | undefined;
  #lastTerm = 0;
  #round = 0;
  #leaderlessSinceMs: number | undefined;
  #closed = false;

  constructor(port: ProposerPort) {
    this.#port = port;
    this.#leaderlessSinceMs = port.world.clock.monotonicMs();
    this.#following = port.view.onRole(() => this.#roleChanged());
  }

  get pending(): number {
    return this.#pending.size;
  }

  async propose(command: Command): Promise<Answer> {
    if (this.#closed) throw new StoreError('closed', 'the store is shutting down');
    if (this.#pending.size >= pendingMax)
      throw new StoreError('busy', `${pendingMax} writes are already pending on this server`);
    const endMs = this.#port.world.clock.monotonicMs() + this.#port.timeoutMs;
    while (this.#session === 0) {
      this.#opening ??= this.#openSession();
      await this.#opening;
    }
    return await this.#submit(encodeCommand(command), Math.max(1, endMs - this.#port.world.clock.monotonicMs()));
  }

  /** Handles an applied entry. An entry of this server's session resolves a pending command. */
  applied(entry: Entry, outcome: Outcome): void {
    if (outcome.kind === 'session-opened' && outcome.nonce === this.#opened?.nonce)
      this.#opened.resolve(outcome.session);
    const { session, sequence } = entryOrigin(entry);
    if (session !== this.#session || session === 0) return;
    const pending = this.#take(sequence);
    if (pending === undefined) return;
    if (outcome.kind === 'rejected') pending.reject(new StoreError(outcome.code, outcome.message));
    else if (outcome.kind === 'session-expired') this.#expired(pending);
    else if (outcome.kind === 'nothing') pending.reject(unknownOutcome());
    else pending.resolve(outcome);
  }

  /** The core definitely did not append these proposals in this attempt. */
  rejected(ids: readonly ProposalId[], reason: ProposalRejection, lowDisks: readonly number[] = []): void {
    const text = reason === 'disk-full' ? this.#port.view.fullDiskReason(lowDisks) : rejectionText(reason);
    for (const { sequence } of ids) {
      const pending = this.#pending.get(sequence);
      if (pending === undefined) continue;
      pending.rejections += 1;
      pending.lastRejection = reason;
      if (transient.has(reason)) continue;
      if (pending.rejections === pending.attempts) this.#fail(pending, rejectionCodes[reason], text);
    }
    this.#giveUpWithoutLeader();
  }

  /** A snapshot replaced the state. Only its session table shows which pending commands were applied. */
  stateReplaced(resultOf: (session: number, sequence: number) => StoredResult | undefined): void {
    for (const { sequence } of [...this.#pending.values()]) {
      const result = resultOf(this.#session, sequence);
      if (result !== undefined) this.#take(sequence)?.resolve({ kind: 'repeated', result });
    }
  }

  close(): void {
    this.#closed = true;
    this.#following[Symbol.dispose]();
    this.#resending?.[Symbol.dispose]();
    for (const pending of [...this.#pending.values()]) this.#fail(pending, 'closed', 'the store is shutting down');
  }

  #submit(payload: Uint8Array, timeoutMs: number): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const sequence = this.#nextSequence++;
      const deadline = this.#port.world.timers.after(timeoutMs, () => this.#late(sequence));
      const none = { attempts: 0, rejections: 0, lastRejection: undefined, sentInRound: 0 };
      const pending: Pending = { sequence, payload, resolve, reject, deadline, ...none };
      this.#pending.set(sequence, pending);
      this.#resending ??= this.#port.world.timers.every(this.#port.electionMs / 2, () => this.#tryAgain());
      this.#send(pending);
      this.#giveUpWithoutLeader();
    });
  }

  /** Opens a session with a command that has no session itself. A duplicate is harmless. */
  async #openSession(): Promise<void> {
    const { world } = this.#port;
    const nonce = world.random.uuid();
    const { promise, resolve } = Promise.withResolvers<number>();
    this.#opened = { nonce, resolve };
    const payload = encodeCommand({ kind: 'open-session', nonce, wallMs: world.clock.wallMs() });
    const propose = (): void => this.#port.send([{ session: 0, sequence: 0, ackedBelow: 0, payload }]);
    const { promise: failed, reject } = Promise.withResolvers<never>();
    const startMs = world.clock.monotonicMs();
    using _again = world.timers.every(this.#port.electionMs / 2, () => {
      const waitedMs = world.clock.monotonicMs() - startMs;
      if (this.#closed) reject(new StoreError('closed', 'the store is shutting down'));
      else if (!this.#port.view.hasLeader && waitedMs > 2 * this.#port.electionMs)
        reject(new StoreError('unavailable', this.#port.view.leaderlessReason()));
      else if (waitedMs > this.#port.timeoutMs)
        reject(new StoreError('unavailable', 'the leader did not respond; the write was not sent'));
      else propose();
    });
    using _role = this.#port.view.onRole(propose);
    propose();
    try {
      this.#session = await Promise.race([promise, failed]);
      this.#nextSequence = 1;
      this.#ackedBelow = 1;
    } finally {
      this.#opening = undefined;
    }
  }

  #send(pending: Pending): void {
    if (!this.#port.view.hasLeader) return;
    pending.attempts += 1;
    pending.sentInRound = this.#round;
    this.#outbox.push(pending);
    if (this.#outbox.length > 1) return;
    const { timers } = this.#port.world;
    if (pending.attempts === 1 && this.#pending.has(this.#lastSent))
      this.#batchWait = timers.after(batchWaitMs, () => this.#flush());
    else timers.soon(() => this.#flush());
  }

  /**
   * Sends the proposals of one event loop turn together, or all that were made while the previous batch was in flight. A
   * message between threads and a sync of the log cost as much as many writes.
   */
  #flush(): void {
    const session = this.#session;
    const ackedBelow = this.#ackedBelow;
    const wanted = this.#outbox.filter(({ sequence }) => this.#pending.has(sequence));
    this.#outbox = [];
    this.#batchWait = undefined;
    this.#lastSent = wanted.at(-1)?.sequence ?? 0;
    const proposals = wanted.map(({ sequence, payload }) => ({ session, sequence, ackedBelow, payload }));
    if (proposals.length > 0) this.#port.send(proposals);
  }

  #roleChanged(): void {
    const { leader, term } = this.#port.view.role;
    const now = this.#port.world.clock.monotonicMs();
    if (leader === undefined) this.#leaderlessSinceMs ??= now;
    else this.#leaderlessSinceMs = undefined;
    if (leader === this.#lastLeader && term === this.#lastTerm) return;
    this.#lastLeader = leader;
    this.#lastTerm = term;
    // The new leader may not have received the proposals that were sent to its predecessor.
    if (leader !== undefined) for (const pending of this.#pending.values()) this.#send(pending);
  }

  /**
   * Resends proposals, because a proposal or its rejection may have been lost. The leader appends every proposal it
   * receives, so each unanswered attempt adds a round of backoff, to avoid appending a slow proposal twice. On
   * the leader nothing can be lost, so only rejected proposals are sent again.
   */
  #tryAgain(): void {
    if (this.#pending.size === 0) {
      this.#resending?.[Symbol.dispose]();
      this.#resending = undefined;
    }
    this.#giveUpWithoutLeader();
    this.#round += 1;
    const isLeader = this.#port.view.role.role === 'leader';
    for (const pending of this.#pending.values()) {
      const { attempts, rejections, sentInRound } = pending;
      if (isLeader && attempts > rejections) continue;
      if (attempts > 0 && this.#round - sentInRound > attempts - rejections) this.#send(pending);
    }
  }

  /** Fails pending commands after a whole election without a leader, unless they may already be in the log. */
  #giveUpWithoutLeader(): void {
    if (this.#leaderlessSinceMs === undefined) return;
    if (this.#port.world.clock.monotonicMs() - this.#leaderlessSinceMs < 2 * this.#port.electionMs) return;
    const reason = this.#port.view.leaderlessReason();
    for (const pending of [...this.#pending.values()])
      if (pending.rejections === pending.attempts) this.#fail(pending, 'unavailable', reason);
  }

  #late(sequence: number): void {
    const pending = this.#pending.get(sequence);
    if (pending === undefined) return;
    if (pending.rejections < pending.attempts) {
      this.#take(sequence)?.reject(unknownOutcome());
      return;
    }
    const { lastRejection } = pending;
    const text = lastRejection === undefined ? this.#port.view.leaderlessReason() : rejectionText(lastRejection);
    this.#fail(pending, lastRejection === undefined ? 'unavailable' : rejectionCodes[lastRejection], text);
  }

  /** The session was evicted; whether the command was applied before cannot be known. The next one opens a new session. */
  #expired(pending: Pending): void {
    this.#session = 0;
    pending.reject(unknownOutcome());
    for (const other of [...this.#pending.values()]) this.#take(other.sequence)?.reject(unknownOutcome());
  }

  #fail(pending: Pending, code: StoreErrorCode, message: string): void {
    this.#take(pending.sequence)?.reject(new StoreError(code, message));
  }

  #take(sequence: number): Pending | undefined {
    const pending = this.#pending.get(sequence);
    if (pending === undefined) return undefined;
    pending.deadline[Symbol.dispose]();
    this.#pending.delete(sequence);
    if (sequence === this.#lastSent && this.#batchWait !== undefined) {
      this.#batchWait[Symbol.dispose]();
      this.#batchWait = undefined;
      this.#port.world.timers.soon(() => this.#flush());
    }
    // Sequences rise in the order of the map: the first one still waiting is the lowest.
    const [lowest] = this.#pending.keys();
    this.#ackedBelow = lowest ?? this.#nextSequence;
    return pending;
  }
}

function unknownOutcome(): StoreError {
  return new StoreError('timeout', 'request timed out: the write may have been applied, or may still be applied');
}

function rejectionText(reason: ProposalRejection): string {
  const texts: Readonly<Record<ProposalRejection, string>> = {
    'no-leader': 'there is no leader',
    'not-leader': 'the leader has just stepped down',
    transferring: 'a leadership transfer is in progress',
    busy: 'the leader has too many uncommitted writes',
    'too-large': 'the write exceeds the maximum size of a log entry',
    'disk-full': 'the disk of the leader, or of a majority of the members, is full',
  };
  return texts[reason];
}
