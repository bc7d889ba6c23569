import { deepEqual, masked } from '@berth/api';
import type { LogSource, ServiceReport } from '@berth/api/stack';
import { type ProgressDisplay, type ProgressRow, progressDisplay } from '../terminal/progress-display.ts';
import type { StackContext } from './stack-context.ts';
import { jobLogTail, logTail } from './stack-logs.ts';
import { maskedLines } from './stack-secrets.ts';

/** For a stack, the output of its programs is masked. */
export type RolloutContext = StackContext | Pick<StackContext, 'client' | 'terminal' | 'world'>;

export interface ServiceLogs {
  readonly service: string;
  readonly logTail: readonly string[];
}

const marks: Readonly<Record<ServiceReport['step'], ProgressRow['mark']>> = {
  waiting: 'running',
  starting: 'running',
  manual: 'running',
  'rolling back': 'running',
  ready: 'done',
  failed: 'failed',
  'rolled back': 'failed',
  blocked: 'failed',
};

/** Shows a row for each service, and reads the output of a failing container before its pod is deleted. */
export class RolloutDisplay {
  readonly #context: RolloutContext;
  readonly #namespaceOf: (report: ServiceReport) => string;
  readonly #display: ProgressDisplay;
  readonly #logs = new Map<string, { readonly source: LogSource; readonly lines: readonly string[] }>();
  #reports: readonly ServiceReport[] = [];

  constructor(context: RolloutContext, namespaceOf: (report: ServiceReport) => string) {
    this.#context = context;
    this.#namespaceOf = namespaceOf;
    this.#display = progressDisplay(context.terminal);
  }

  /** `problem` is why the state may be outdated, or what else the services wait for. */
  async show(reports: readonly ServiceReport[], problem?: string): Promise<void> {
    this.#reports = reports;
    // Only the checkout knows a value that was substituted into a health check.
    const secrets = ('stack' in this.#context && this.#context.checkout?.secrets) || [];
    const rows = reports.map(({ name, note, step }): ProgressRow => {
      const prefix = step === 'rolling back' || step === 'rolled back' ? `${step}: ` : '';
      return { name, note: prefix + masked(note, secrets), mark: marks[step] };
    });
    this.#display.show(
      problem === undefined ? rows : [...rows, { name: 'the cluster', note: problem, mark: 'running' }],
    );
    for (const report of reports) await this.#read(report, report.evidence);
  }

  /** Leaves the rows as they are, and returns the last lines of the services that are not ready. */
  async end(): Promise<readonly ServiceLogs[]> {
    // The logs of a service that is still starting may explain a timeout.
    for (const report of this.#reports) await this.#read(report, report.unready ?? report.evidence);
    this.#display.end();
    return this.#reports.map(({ name }) => ({ service: name, logTail: this.#logs.get(name)?.lines ?? [] }));
  }

  async #read(report: ServiceReport, source: LogSource | undefined): Promise<void> {
    const known = this.#logs.get(report.name);
    if (source === undefined) return void this.#logs.delete(report.name);
    if (deepEqual(source, known?.source)) return;
    const place = { ...this.#context, namespace: this.#namespaceOf(report) };
    const { container = '', jobUid, pod } = source;
    const read = await (pod === undefined
      ? jobLogTail(place, jobUid).catch(() => [])
      : logTail(place, { failingContainer: { ...source, pod, container } }, source.isReady));
    const lines = 'stack' in place ? await maskedLines(place, read) : read;
    this.#logs.set(report.name, { source, lines: lines.length > 0 ? lines : (known?.lines ?? []) });
  }
}
