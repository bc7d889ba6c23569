import type { RefusedConnection } from '@berth/api';
import type { DataReport, DataRequest, DataStep } from '@berth/api/databases';
import { copyNamespace, type ReportLine, type StackCopy, type StackCopyStatus } from '@berth/api/stack';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { PodRequest, PodResponse } from '../releases/release-run.ts';
import { type ChangeOf, fittingLines, type StatusPorts, StatusRun } from '../releases/status-run.ts';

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
export interface CopyPorts extends Omit<DeployContext, 'terminal'>, StatusPorts<StackCopyStatus> {
  readonly copy: StackCopy;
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
  /** By the name of each measured pod of the copy. */
  usedCores(): Promise<ReadonlyMap<string, number>>;
  /** Rejects if a node does not answer. */
  readData(request: DataRequest, progress: (text: string) => void): Promise<DataReport>;
}

export type CopyChange = ChangeOf<StackCopyStatus>;

const limits = { linesMax: 200, lengthMax: 2_000 };
const defaultTimeoutSeconds = 600;
const silent = { line: () => undefined, error: () => undefined };

export class CopyRun extends StatusRun<StackCopyStatus, CopyPorts> {
  readonly source: DeployContext;
  readonly target: DeployContext;

  constructor(ports: CopyPorts) {
    super(ports, ports.copy.status ?? {});
    this.source = { ...ports, terminal: silent };
    this.target = { ...this.source, namespace: copyNamespace(ports.copy) };
  }

  get timeoutSeconds(): number {
    return this.ports.copy.spec.timeoutSeconds ?? defaultTimeoutSeconds;
  }

  /** Shows the nodes' progress in the status meanwhile. */
  async readData(
    step: DataStep,
    details: Pick<DataRequest, 'delivered' | 'excusesScripts' | 'limitSeconds'> = {},
  ): Promise<DataReport> {
    let saving = Promise.resolve();
    const report = await this.ports.readData({ step, patienceSeconds: this.timeoutSeconds, ...details }, (text) => {
      // A status that cannot be stored also fails the next save, which ends the run.
      if (text !== '') saving = saving.then(() => this.save({ message: text })).catch(() => undefined);
    });
    await saving;
    return report;
  }

  /** `lines` are added to the report. A phase stores them with its end, so that a repeated phase adds none twice. */
  override save({ message, ...change }: CopyChange = {}, lines: readonly ReportLine[] = []): Promise<void> {
    const earlier = change.report ?? this.status.report ?? [];
    const report = [...earlier, ...fittingLines(earlier, lines, limits)];
    return super.save({ ...change, report, message: message?.slice(0, limits.lengthMax) });
  }
}
