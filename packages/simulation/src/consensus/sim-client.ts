import type { SeededRandom } from '@berth/world';
import type { Call, Operation, Outcome } from '../history/history.ts';
import { type Command, encodeCommand } from './command.ts';
import type { Result } from './key-value-machine.ts';
import type { Process } from './process.ts';
import type { Simulation } from './simulation.ts';

/** Clients number their reads from a small range: ids repeat, and must not matter (rule 32). */
const maxReadId = 20;
const timeoutUs = 12_000_000;
/** Fraction of the operations for which a client switches servers without a reason. */
const roaming = 0.1;

/**
 * A client that runs one operation at a time. It retries with the same session and sequence on any server until it gets
 * a response or gives up with an unknown outcome (rule 60). It records its results in the history.
 */
export class SimClient {
  readonly #simulation: Simulation;
  readonly #id: number;
  readonly #random: SeededRandom;
  /** How long it waits for a response before it retries. */
  readonly #answerUs: number;
  #session = 0;
  #sequence = 1;
  #server = 0;
  #values = 0;
  #stopped = false;
  /** What it last saw under each key, for comparisons with a chance to succeed. */
  readonly #seen = new Map<string, string | undefined>();

  constructor(simulation: Simulation, id: number, random: SeededRandom) {
    this.#simulation = simulation;
    this.#id = id;
    this.#random = random;
    this.#server = random.between(0, 6);
    this.#answerUs = random.logUniform(200_000, 2_000_000);
    this.#pause();
  }

  stop(): void {
    this.#stopped = true;
  }

  #pause(): void {
    const { queue, plan } = this.#simulation;
    queue.after(this.#random.waiting(plan.load.thinkMs) * 1000, () => {
      if (this.#stopped) return;
      if (this.#session === 0) this.#register();
      else this.#operate();
    });
  }

  /** Opens a session with a command that has no session itself. A retry may leave an unused session behind. */
  #register(): void {
    const origin = { session: 0, sequence: this.#simulation.nextNonce(), ackedBelow: 0 };
    this.#ask<Result>(
      (process, answer) => process.requests.propose(this.#encode(process, { op: 'register' }), origin, answer),
      (result: Result | undefined) => {
        if (result?.status === 'registered') {
          this.#session = result.session;
          this.#sequence = 1;
        } else this.#server = this.#random.between(0, 6);
        this.#pause();
      },
    );
  }

  #operate(): void {
    const { plan, history, queue } = this.#simulation;
    // A client that never switched servers would never reach a stale leader.
    if (this.#random.chance(roaming)) this.#server = this.#random.between(0, 6);
    const key = `k${this.#random.between(1, plan.load.keys)}`;
    const call = this.#randomCall(key);
    const operation = history.invoke(this.#id, key, call, queue.nowUs);
    const deadlineUs = queue.nowUs + timeoutUs;
    if (call.kind === 'read') this.#read(operation, this.#random.between(1, maxReadId), deadlineUs);
    else this.#write(operation, deadlineUs, true);
  }

  #randomCall(key: string): Call {
    const roll = this.#random.fraction();
    if (roll < 0.4) return { kind: 'read' };
    const value = `${this.#id}.${this.#values++}`;
    if (roll < 0.7) return { kind: 'put', value };
    if (roll < 0.78) return { kind: 'delete' };
    return { kind: 'cas', expect: this.#seen.get(key), value };
  }

  #write(operation: Operation, deadlineUs: number, certain: boolean): void {
    const origin = { session: this.#session, sequence: this.#sequence, ackedBelow: this.#sequence };
    const command = commandOf(operation);
    this.#ask<Result>(
      (process, answer) => process.requests.propose(this.#encode(process, command), origin, answer),
      (result: Result | undefined, rejected) => {
        const { queue } = this.#simulation;
        const outcome = result === undefined ? undefined : outcomeOf(result);
        if (outcome !== undefined) {
          this.#finish(operation, outcome);
          this.#sequence++;
          this.#pause();
        } else if (result?.status === 'expired') this.#giveUp(operation, certain);
        else if (queue.nowUs > deadlineUs || this.#stopped) this.#giveUp(operation, certain && rejected);
        else {
          this.#server = this.#random.between(0, 6);
          queue.after(this.#random.between(1, 100) * 1000, () =>
            this.#write(operation, deadlineUs, certain && rejected),
          );
        }
      },
    );
  }

  /** Abandons the operation and the session. Unless every attempt was rejected, the outcome is unknown. */
  #giveUp(operation: Operation, certainlyNotDone: boolean): void {
    if (certainlyNotDone) this.#simulation.history.withdraw(operation);
    this.#session = 0;
    this.#pause();
  }

  #read(operation: Operation, id: number, deadlineUs: number): void {
    this.#ask<Outcome>(
      (process, answer) =>
        process.requests.read(id, (index) => {
          if (index === undefined) {
            answer(undefined, true);
            return;
          }
          const { machine } = process.applier;
          const found = machine.read(operation.key);
          const { revision } = machine;
          answer({ kind: 'seen', revision, value: found?.value, modRevision: found?.modRevision ?? 0 }, true);
        }),
      (outcome) => {
        const { queue } = this.#simulation;
        if (outcome !== undefined) this.#finish(operation, outcome);
        else if (queue.nowUs <= deadlineUs && !this.#stopped) {
          // Retry with the same ID, half of the time on the same server: a late response must not serve the retry (rule
          // 32).
          if (this.#random.chance(0.5)) this.#server = this.#random.between(0, 6);
          queue.after(this.#random.between(1, 50) * 1000, () => this.#read(operation, id, deadlineUs));
          return;
        } else this.#simulation.history.withdraw(operation);
        this.#pause();
      },
    );
  }

  #finish(operation: Operation, outcome: Outcome): void {
    operation.returnedUs = this.#simulation.queue.nowUs;
    operation.outcome = outcome;
    if (outcome.kind === 'seen') this.#seen.set(operation.key, outcome.value);
    else this.#seen.set(operation.key, operation.call.kind === 'delete' ? undefined : valueWritten(operation.call));
  }

  /**
   * Sends a request to the current server. `done` is called once: without a result, with whether the request was
   * rejected.
   */
  #ask<R>(
    question: (process: Process, answer: (result: R | undefined, certain: boolean) => void) => void,
    done: (result: R | undefined, rejected: boolean) => void,
  ): void {
    const { queue } = this.#simulation;
    let open = true;
    const settle = (result: R | undefined, rejected: boolean): void => {
      if (!open) return;
      open = false;
      done(result, rejected);
    };
    queue.after(this.#answerUs, () => settle(undefined, false));
    queue.after(this.#tripUs(), () => {
      const process = this.#simulation.serverAt(this.#server);
      if (process === undefined) {
        settle(undefined, true);
        return;
      }
      process.run(() =>
        question(process, (result, certain) => {
          queue.after(this.#tripUs(), () => settle(result, result === undefined && certain));
        }),
      );
    });
  }

  #encode(process: Process, command: Command): Uint8Array {
    const { padBytes } = this.#simulation.plan.load;
    const pad = padBytes > 0 && this.#random.chance(0.1) ? padBytes : 0;
    return encodeCommand({ command, wallMs: process.member.wallMs() }, pad);
  }

  #tripUs(): number {
    return this.#random.between(100, 2_000);
  }
}

function commandOf({ call, key }: Operation): Command {
  switch (call.kind) {
    case 'put':
      return { op: 'put', key, value: call.value };
    case 'delete':
      return { op: 'delete', key };
    case 'cas':
      return { op: 'cas', key, expect: call.expect, value: call.value };
    case 'read':
      throw new Error('a read is not a command');
  }
}

function outcomeOf(result: Result): Outcome | undefined {
  if (result.status === 'done') return { kind: 'written', revision: result.revision };
  if (result.status !== 'mismatch') return undefined;
  const { revision, found } = result;
  return { kind: 'seen', revision, value: found?.value, modRevision: found?.modRevision ?? 0 };
}

function valueWritten(call: Call): string | undefined {
  return call.kind === 'put' || call.kind === 'cas' ? call.value : undefined;
}
