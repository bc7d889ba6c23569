import { resources } from '@berth/api';
import { healthReportExpiryMs } from '@berth/api/health';
import type { Controller, Plan } from './controller.ts';
import { objectKey } from './object-key.ts';

const { healthReports } = resources;

/** Deletes HealthReports whose time to live has passed, unless they ask for a warning instead. */
export const healthReportExpiryController: Controller = {
  name: 'health-report-expiry',
  watches: [{ resource: healthReports.resource, keys: (object) => [objectKey(object)] }],
  reconcile(view, key, now): Plan {
    const report = view.of(healthReports).get(key);
    if (report?.spec.whenExpired !== 'Remove' || report.metadata.deletionTimestamp !== undefined) return { writes: [] };
    const remainingMs = healthReportExpiryMs(report, now.wallMs) - now.wallMs;
    if (remainingMs > 0) return { writes: [], requeueAfterMs: remainingMs };
    const { resourceVersion, uid } = report.metadata;
    return {
      writes: [{ kind: 'delete', resource: healthReports.resource, key: objectKey(report), uid, resourceVersion }],
    };
  },
};
