import { deepEqual, type Job } from '@berth/api';
import type { ReleaseLine, StackReleaseStatus } from '@berth/api/stack';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { ReleaseRequest } from './release-request.ts';
import { type ChangeOf, fittingLines, type StatusPorts, StatusRun } from './status-run.ts';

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

/** What a release needs of the leader. */
export interface ReleasePorts extends Omit<DeployContext, 'terminal'>, StatusPorts<StackReleaseStatus> {
  /** The same for each leader. It names what the release creates, so that a repeated step finds that again. */
  readonly id: string;
  readonly name: string;
  readonly timeoutSeconds: number | undefined;
  /** The server's warnings since the last call. */
  takeWarnings(): readonly string[];
  interruption(): 'cancelled' | 'replaced' | undefined;
  /** Whether the local volume with this name has never been mounted or filled. */
  isUnused(volume: string): boolean;
  /** The nodes are modelled, as in a fork, so no volume has files. */
  readonly hasNoData: boolean;
  /** The response that a visitor would get from a pod of the namespace. Undefined if that cannot be found out. */
  requestPod(request: PodRequest): Promise<PodResponse | undefined>;
  /** The last line in the log of a Job, with its secret values masked. Undefined if there is none or it cannot be read. */
  lastLineOf?(job: Job): Promise<string | undefined>;
}

export type StatusChange = ChangeOf<StackReleaseStatus>;

const linesMax = 500;
const warningsReserve = 100;
const lineLengthMax = 1_000;

/** What the steps print becomes part of the status, which each sleep stores. */
export class ReleaseRun<Request = ReleaseRequest> extends StatusRun<StackReleaseStatus, ReleasePorts> {
  readonly context: DeployContext;
  request: Request;

  constructor(ports: ReleasePorts, request: Request, status: StackReleaseStatus) {
    super(ports, status);
    const { client, codec, namespace, stack, world } = ports;
    this.request = request;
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

  get isCancelled(): boolean {
    return this.ports.interruption() === 'cancelled';
  }

  override save(change?: StatusChange): Promise<void> {
    for (const text of this.ports.takeWarnings()) this.context.terminal.error(`Warning: ${text}`);
    return super.save(change);
  }

  #print(given: Omit<ReleaseLine, 'phase'>): void {
    const { output = [], phase = '' } = this.status;
    const limits = { linesMax: linesMax + (given.isWarning ? warningsReserve : 0), lengthMax: lineLengthMax };
    const [line] = fittingLines(output, [{ ...given, phase }], limits);
    // A new leader repeats the phase that was interrupted.
    if (line && !output.some((each) => deepEqual(each, line))) this.change({ output: [...output, line] });
  }
}
