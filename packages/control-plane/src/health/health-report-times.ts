import { type ApiObject, formatTime, resources } from '@berth/api';
import type { HealthReport } from '@berth/api/health';
import type { AdmissionStep } from '@berth/registry';
import type { Clock } from '@berth/world';

/** The time to live of a HealthReport counts from the server's clock, because the reporter's may be wrong. */
export function healthReportTimes(clock: Pick<Clock, 'wallMs'>): AdmissionStep {
  return {
    name: 'health-report-times',
    appliesTo: ({ resource }, operation) =>
      resource === resources.healthReports.resource && (operation === 'create' || operation === 'update'),
    complete(draft, request) {
      const { spec } = draft as ApiObject as Partial<HealthReport>;
      if (spec === undefined) return;
      const before = (request.before as ApiObject as HealthReport | undefined)?.spec;
      const now = formatTime(clock.wallMs());
      draft['spec'] = { ...spec, reportedAt: now, since: before?.state === spec.state ? (before.since ?? now) : now };
    },
  };
}
