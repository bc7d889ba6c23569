import { ApiError, isClientError, type Pod, type PodStatus, resources, type Stored } from '@berth/api';
import type { Registry, WriteContext } from '@berth/registry';
import { WorkStatus, type World } from '@berth/world';
import type { Logger } from 'pino';
import { mergedPodStatus } from './pod-status-merge.ts';
import { mayRetry, retryPause } from './retry-pause.ts';

export interface PodStatusWriterOptions {
  readonly registry: Registry;
  readonly world: World;
  readonly log: Logger;
  /** The maximum number of concurrent writes, across all nodes. */
  readonly concurrency?: number;
}

/** An agent's latest report about one of its pods. */
export interface PodReport {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly status: PodStatus | undefined;
  /** Nothing of the pod is left on the node. */
  readonly gone: boolean;
}

/** The node and session that a report comes from. */
export interface Reporter {
  readonly nodeName: string;
  readonly context: WriteContext;
  /** Aborted when the session ends. Pending reports are then dropped, and the next session reports again. */
  readonly signal: AbortSignal;
}

interface Entry {
  readonly reporter: Reporter;
  report: PodReport;
  /** The report has changed since the last write started. */
  isWaiting: boolean;
  isWorking: boolean;
}

const { pods } = resources;

const defaultConcurrency = 64;

/**
 * Writes agents' pod reports to the store. Only the latest report of each pod is queued, so a burst costs one write per
 * pod and memory is bounded by the number of pods.
 */
export class PodStatusWriter {
  readonly #options: PodStatusWriterOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #waiting: Entry[] = [];
  #working = 0;

  constructor(options: PodStatusWriterOptions) {
    this.#options = options;
  }

  /** Reports not yet written. */
  get pending(): number {
    return this.#entries.size;
  }

  report(reporter: Reporter, report: PodReport): void {
    const key = `${reporter.nodeName}/${report.uid}`;
    let entry = this.#entries.get(key);
    if (entry === undefined || entry.reporter !== reporter) {
      entry = { reporter, report, isWaiting: false, isWorking: false };
      this.#entries.set(key, entry);
    } else {
      // A `gone` report has no status, so keep the previous one.
      entry.report = { ...report, status: report.status ?? entry.report.status };
    }
    if (!entry.isWaiting && !entry.isWorking) this.#waiting.push(entry);
    entry.isWaiting = true;
    this.#pump();
  }

  #pump(): void {
    const limit = this.#options.concurrency ?? defaultConcurrency;
    while (this.#working < limit) {
      const entry = this.#waiting.shift();
      if (entry === undefined) return;
      this.#working += 1;
      void this.#work(entry).finally(() => {
        this.#working -= 1;
        this.#pump();
      });
    }
  }

  async #work(entry: Entry): Promise<void> {
    const { log, world } = this.#options;
    entry.isWorking = true;
    const { signal, nodeName } = entry.reporter;
    using status = new WorkStatus('nodeReports', { world, subject: `${nodeName}, pod status` });
    for (let attempt = 0; entry.isWaiting && !signal.aborted;) {
      entry.isWaiting = false;
      try {
        await this.#write(entry.reporter, entry.report);
        status.succeeded();
      } catch (error) {
        log.warn(
          { node: nodeName, pod: entry.report.name, namespace: entry.report.namespace, err: error },
          'pod status not written',
        );
        if (!mayRetry(error)) break;
        entry.isWaiting = true;
        if (!isClientError(error)) status.failed(error);
        await retryPause(world.timers, attempt++, signal).catch(() => undefined);
      }
    }
    entry.isWorking = false;
    const key = `${nodeName}/${entry.report.uid}`;
    if (this.#entries.get(key) === entry) this.#entries.delete(key);
  }

  async #write(reporter: Reporter, report: PodReport): Promise<void> {
    const { registry } = this.#options;
    const { namespace, name } = report;
    try {
      if (!report.gone) {
        await this.#writeStatus(reporter, report);
        return;
      }
      const pod = (await registry.read(pods, { namespace, name }, { kind: 'linearizable' })).object();
      if (!isOf(pod, reporter, report) || pod.metadata.deletionTimestamp === undefined) return;
      // The owner of a finalizer needs to see the pod's final status.
      if ((pod.metadata.finalizers ?? []).length > 0) await this.#writeStatus(reporter, report);
      const request = { gracePeriodSeconds: 0, preconditions: { uid: report.uid } };
      await registry.delete(pods, { namespace, name }, request, reporter.context);
    } catch (error) {
      // The pod no longer exists, so there is nothing to write.
      if (error instanceof ApiError && error.reason === 'NotFound') return;
      throw error;
    }
  }

  async #writeStatus(reporter: Reporter, report: PodReport): Promise<void> {
    const { namespace, name, status } = report;
    if (status === undefined) return;
    await this.#options.registry.modify(
      pods,
      { namespace, name },
      'status',
      (pod) => {
        // Checked again on a conflict, because the other write may be a later session's report.
        if (reporter.signal.aborted || !isOf(pod, reporter, report)) return undefined;
        return mergedPodStatus(pod, status);
      },
      reporter.context,
    );
  }
}

/** A node may report only on its own pods, and not on a later pod with the same name. */
function isOf(pod: Stored<Pod>, reporter: Reporter, report: PodReport): boolean {
  return pod.metadata.uid === report.uid && pod.spec.nodeName === reporter.nodeName;
}
