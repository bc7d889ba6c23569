import { deepEqual } from '@berth/api';
import {
  type CountedDatabase,
  copyNamespace,
  type RefusedConnection,
  type ReportLine,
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

/** Claims of a backup that must be on one node. */
export interface BackupPlacement {
  /** Their names in the source. */
  readonly claims: readonly string[];
  readonly bytes: number;
  /** Their services need files or labels of the node that has the claims now. */
  readonly isBound: boolean;
}

/** Where a claim has its data, and the data that it has last set aside. */
export interface ClaimPlace {
  readonly nodeName: string;
  readonly setAside?: { readonly atMs: number; readonly nodeName: string; readonly isNodeReady: boolean };
}

/** How the hosts of a preview get certificates. The authority's limits allow the next order at `nextOrderMs`. */
export type PreviewCertificates =
  { readonly kind: 'none' | 'wildcard' } | { readonly kind: 'ordered'; readonly nextOrderMs: number };

/** What a copy needs of the leader. `namespace` is that of the source, and the client has the author's rights. */
export interface CopyPorts extends Omit<DeployContext, 'terminal'> {
  readonly copy: StackCopy;
  /** Stores the status. If it rejects, the run ends without a verdict. */
  save(status: StackCopyStatus): Promise<void>;
  /** Waits for at most this time, and less if a workload of the copy changes. */
  untilChange(limitMs: number): Promise<void>;
  requestPod(namespace: string, request: PodRequest): Promise<PodResponse | undefined>;
  /** Why the nodes have no room for a copy of these claims of the source. Undefined if they have. */
  missingRoom(claims: readonly string[]): Promise<string | undefined>;
  /** A node with room for the claims, and another than their own if possible. */
  nodeFor(placement: BackupPlacement): Promise<{ readonly nodeName: string } | { readonly obstacle: string }>;
  /** By the name of each bound local claim of the namespace. */
  placesOf(namespace: string): Promise<ReadonlyMap<string, ClaimPlace>>;
  certificatesFor(host: string): Promise<PreviewCertificates>;
  /** It has the rights of a server, which alone may write routes into a sealed namespace. */
  readonly routeClient: DeployContext['client'];
  refusals(): Promise<RefusalReport>;
  countTables(limitSeconds: number): Promise<readonly CountedDatabase[]>;
}

/** An absent value removes the field. */
export type CopyChange = { readonly [Key in keyof StackCopyStatus]?: StackCopyStatus[Key] | undefined };

/** Beyond these numbers, lines are left out and shortened, so that the status can always be stored. */
const linesMax = 200;
const textLengthMax = 2_000;

const silent = { line: () => undefined, error: () => undefined };

/** One leader's work on a copy. */
export class CopyRun {
  readonly ports: CopyPorts;
  readonly source: DeployContext;
  readonly target: DeployContext;
  #status: StackCopyStatus;
  #isDetached = false;

  constructor(ports: CopyPorts) {
    this.ports = ports;
    this.#status = ports.copy.status ?? {};
    this.source = { ...ports, terminal: silent };
    this.target = { ...this.source, namespace: copyNamespace(ports.copy) };
  }

  get status(): StackCopyStatus {
    return this.#status;
  }

  /** The status cannot be stored, which says nothing about the stack. */
  get isDetached(): boolean {
    return this.#isDetached;
  }

  /** `lines` are added to the report. A phase stores them with its end, so that a repeated phase adds none twice. */
  async save({ message, ...change }: CopyChange, lines: readonly ReportLine[] = []): Promise<void> {
    const added = lines.map((line) => ({ ...line, text: line.text.slice(0, textLengthMax) }));
    const report = [...(change.report ?? this.#status.report ?? []), ...added].slice(0, linesMax);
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
