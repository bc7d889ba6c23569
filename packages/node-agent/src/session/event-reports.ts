import type { Pod } from '@berth/api';
import type { EventSink, PodEvent } from '../pod-model/pod-ports.ts';
import type { ReportQueue } from './report-queue.ts';

const lists = { init: 'initContainers', container: 'containers', debug: 'ephemeralContainers' } as const;

/** Sends pod events to the servers, which store them as Events. */
export class EventReports implements EventSink {
  readonly #reports: ReportQueue;

  constructor(reports: ReportQueue) {
    this.#reports = reports;
  }

  emit(pod: Pod, { type, container, role, reason, message }: PodEvent): void {
    const { namespace = '', name = '', uid = '' } = pod.metadata;
    const list = lists[role];
    const fieldPath = container === '' ? '' : `spec.${list}{${container}}`;
    this.#reports.event({ namespace, podName: name, podUid: uid, fieldPath, type, reason, message });
  }
}
