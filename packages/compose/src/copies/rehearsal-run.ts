import { deepEqual } from '@berth/api';
import {
  type CountedDatabase,
  copyNamespace,
  type RefusedConnection,
  type RehearsalLine,
  type StackCopy,
  type StackCopyStatus,
} from '@berth/api/internal';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { PodRequest, PodResponse } from '../phases/release-run.ts';

export interface RefusalReport {
  readonly connections: readonly RefusedConnection[];
  /** These nodes have not said what they have refused. */
  readonly silentNodes: readonly string[];
}

/** What a rehearsal needs of the leader. `namespace` is that of the source, and the client has the author's rights. */
export interface RehearsalPorts extends Omit<DeployContext, 'terminal'> {
  readonly copy: StackCopy;
  /** Stores the status. If it rejects, the run ends without a verdict. */
  save(status: StackCopyStatus): Promise<void>;
  /** Waits for at most this time, and less if a workload of the copy changes. */
  untilChange(limitMs: number): Promise<void>;
  requestPod(namespace: string, request: PodRequest): Promise<PodResponse | undefined>;
  /** Why the nodes have no room for a copy of these claims of the source. Undefined if they have. */
  missingRoom(claims: readonly string[]): Promise<string | undefined>;
  refusals(): Promise<RefusalReport>;
  countTables(limitSeconds: number): Promise<readonly CountedDatabase[]>;
}

/** An absent value removes the field. */
export type CopyChange = { readonly [Key in keyof StackCopyStatus]?: StackCopyStatus[Key] | undefined };

/** Beyond these numbers, lines are left out and shortened, so that the status can always be stored. */
const linesMax = 200;
const textLengthMax = 2_000;

const silent = { line: () => undefined, error: () => undefined };

/** One leader's work on a rehearsal. */
export class RehearsalRun {
  readonly ports: RehearsalPorts;
  readonly source: DeployContext;
  readonly target: DeployContext;
  #status: StackCopyStatus;
  #isDetached = false;

  constructor(ports: RehearsalPorts) {
    this.ports = ports;
    this.#status = ports.copy.status ?? {};
    this.source = { ...ports, terminal: silent };
    this.target = { ...this.source, namespace: copyNamespace(ports.copy) };
  }

  get status(): StackCopyStatus {
    return this.#status;
  }

  /** The status cannot be stored, which says nothing about the release. */
  get isDetached(): boolean {
    return this.#isDetached;
  }

  /** `lines` are added to the report. A phase stores them with its end, so that a repeated phase adds none twice. */
  async save({ message, ...change }: CopyChange, lines: readonly RehearsalLine[] = []): Promise<void> {
    const added = lines.map((line) => ({ ...line, text: line.text.slice(0, textLengthMax) }));
    const report = [...(this.#status.report ?? []), ...added].slice(0, linesMax);
    const entries = Object.entries({ ...this.#status, ...change, report, message: message?.slice(0, textLengthMax) });
    const status = Object.fromEntries(entries.filter(([, value]) => value !== undefined));
    if (deepEqual(status, this.#status)) return;
    await this.ports.save(status).catch((error: unknown) => {
      this.#isDetached = true;
      throw error;
    });
    this.#status = status;
  }
}
