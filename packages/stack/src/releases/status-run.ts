import { deepEqual } from '@berth/api';

/** An absent value removes the field. */
export type ChangeOf<Status> = { readonly [Key in keyof Status]?: Status[Key] | undefined };

export interface StatusPorts<Status> {
  /** Stores the status. If it rejects, the run ends without a result. */
  save(status: Status): Promise<void>;
  /** Waits for at most this time, and less if a workload changes or the run is interrupted. */
  untilChange(limitMs: number): Promise<void>;
}

/** The added lines that fit after the present ones, shortened, so that a status can always be stored. */
export function fittingLines<Line extends { readonly text: string }>(
  present: readonly Line[],
  added: readonly Line[],
  { lengthMax, linesMax }: Readonly<Record<'lengthMax' | 'linesMax', number>>,
): readonly Line[] {
  const fitting = added.slice(0, Math.max(0, linesMax - present.length));
  return fitting.map((line) => ({ ...line, text: line.text.slice(0, lengthMax) }));
}

/** One leader's work on a release or a copy. The next leader continues from the stored status. */
export class StatusRun<Status extends object, Ports extends StatusPorts<Status>> {
  readonly ports: Ports;
  #status: Status;
  #saved: Status;
  #isDetached = false;

  constructor(ports: Ports, status: Status) {
    this.ports = ports;
    this.#status = status;
    this.#saved = status;
  }

  get status(): Status {
    return this.#status;
  }

  /** A port has refused to continue, as it does when the leader changes. That says nothing about the stack. */
  get isDetached(): boolean {
    return this.#isDetached;
  }

  /** The next `save` stores the change. */
  change(change: ChangeOf<Status>): void {
    const entries = Object.entries({ ...this.#status, ...change });
    this.#status = Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as Status;
  }

  async save(change: ChangeOf<Status> = {}): Promise<void> {
    this.change(change);
    const status = this.#status;
    if (!deepEqual(status, this.#saved)) await this.#detaching(this.ports.save(status));
    this.#saved = status;
  }

  untilChange(limitMs: number): Promise<void> {
    return this.#detaching(this.ports.untilChange(limitMs));
  }

  async #detaching(call: Promise<void>): Promise<void> {
    await call.catch((error: unknown) => {
      this.#isDetached = true;
      throw error;
    });
  }
}
