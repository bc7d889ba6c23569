import { deepEqual } from '@berth/api';
import type { ReleaseLine, SnapshotCost, StackReleaseStatus } from '@berth/api/internal';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { ReleaseRequest } from './release-request.ts';

export interface PodRequest {
  readonly pod: string;
  readonly port: number;
  readonly host: string;
  readonly path: string;
  readonly isHttps: boolean;
  readonly cookie?: string;
}

export interface PodResponse {
  readonly status: number;
  readonly location?: string | undefined;
  /** The values of `Set-Cookie`. */
  readonly cookies?: readonly string[] | undefined;
  /** The port accepts connections on `localhost`, but not at the pod's address. */
  readonly isLoopbackOnly?: boolean;
  /** The port accepts no connection. */
  readonly isClosed?: boolean;
}

/** What a release needs of the leader, or of the command if the servers are of 0.4.0. */
export interface ReleasePorts extends Omit<DeployContext, 'terminal'> {
  /** The same for each leader. It names what the release creates, so that a repeated step finds that again. */
  readonly id: string;
  /** Whether the release continues after the end of its author's program. */
  readonly isManaged: boolean;
  readonly timeoutSeconds: number | undefined;
  /** Stores the status. If it rejects, the run ends without a result. */
  save(status: StackReleaseStatus): Promise<void>;
  /** The server's warnings since the last call, unless the client prints them itself. */
  takeWarnings?(): readonly string[];
  interruption(): 'cancelled' | 'replaced' | undefined;
  /** Waits for at most this time, and less if the stack changes or the release is interrupted. */
  untilChange(limitMs: number): Promise<void>;
  /** For the PersistentVolume with this name. Only the leader knows it. */
  snapshotCost?(volume: string): SnapshotCost;
  /** The response that a visitor would get from a pod of the namespace. Undefined if that cannot be found out. */
  requestPod?(request: PodRequest): Promise<PodResponse | undefined>;
}

/** An absent value removes the field. */
export type StatusChange = { readonly [Key in keyof StackReleaseStatus]?: StackReleaseStatus[Key] | undefined };

/** Beyond these numbers, lines are left out and shortened, so that the status can always be stored. */
const linesMax = 500;
const warningsReserve = 100;
const lineLengthMax = 1_000;

/** One leader's work on a release. What the steps print becomes part of the status. */
export class ReleaseRun<Request = ReleaseRequest> {
  readonly ports: ReleasePorts;
  readonly context: DeployContext;
  request: Request;
  #status: StackReleaseStatus;
  #saved: StackReleaseStatus;
  #isDetached = false;

  constructor(ports: ReleasePorts, request: Request, status: StackReleaseStatus) {
    const { client, codec, namespace, stack, world } = ports;
    this.ports = ports;
    this.request = request;
    this.#status = status;
    this.#saved = status;
    const sleep = async (ms: number): Promise<void> => {
      await this.save();
      await world.timers.sleep(ms);
    };
    this.context = {
      ...{ client, codec, namespace, stack },
      terminal: {
        line: (text) => this.#print({ text }),
        error: (text) => this.#print({ text, isWarning: true }),
        detail: (text) => this.#print({ text, isDetail: true }),
      },
      world: { clock: world.clock, random: world.random, timers: { sleep } },
    };
  }

  get status(): StackReleaseStatus {
    return this.#status;
  }

  /** A port has refused to continue, which says nothing about the release. */
  get isDetached(): boolean {
    return this.#isDetached;
  }

  get isCancelled(): boolean {
    return this.ports.interruption() === 'cancelled';
  }

  /** The next wait or `save` stores the change. */
  change(change: StatusChange): void {
    const entries = Object.entries({ ...this.#status, ...change });
    this.#status = Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }

  async save(change: StatusChange = {}): Promise<void> {
    for (const text of this.ports.takeWarnings?.() ?? []) this.context.terminal.error(`Warning: ${text}`);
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

  #print(given: Omit<ReleaseLine, 'phase'>): void {
    const { output = [], phase = '' } = this.#status;
    const line = { ...given, phase, text: given.text.slice(0, lineLengthMax) };
    // A new leader repeats the phase that was interrupted.
    if (output.some((each) => deepEqual(each, line))) return;
    if (output.length < linesMax + (line.isWarning ? warningsReserve : 0)) this.change({ output: [...output, line] });
  }
}
