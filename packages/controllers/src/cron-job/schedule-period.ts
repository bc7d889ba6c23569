import { type CronJob, formatTime, isStopped, type Stored, scheduleSinceAnnotation } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { Now } from '../controller.ts';
import { isInFuture } from '../stored-time.ts';

/** The period in which the current schedule has applied. Only scheduled times in this period can count as missed. */
export interface SchedulePeriod {
  /** Scheduled times after this one have not been handled. */
  readonly handledUntilMs: number;
  /** The value of `scheduleSinceAnnotation`: `TIME ZONE SCHEDULE`. */
  readonly annotation: string;
}

export function schedulePeriod({ metadata, spec, status }: Stored<CronJob>, now: Now): SchedulePeriod {
  // A stopped service does not make up for its runs when it starts again.
  const schedule = isStopped({ metadata, spec }) ? 'stopped' : `${spec.timeZone ?? 'UTC'} ${spec.schedule}`;
  // A CronJob without the annotation is new, or was stored by an earlier release.
  const recorded = metadata.annotations?.[scheduleSinceAnnotation] ?? `${metadata.creationTimestamp} ${schedule}`;
  const [since = ''] = recorded.split(' ', 1);
  const sinceMs = recorded === `${since} ${schedule}` ? parseTime(since) : undefined;
  const createdMs = parseTime(metadata.creationTimestamp) ?? 0;
  const handledUntilMs = Math.max(
    sinceMs ?? Number.POSITIVE_INFINITY,
    parseTime(status?.lastScheduleTime ?? '') ?? 0,
    isInFuture(createdMs, now) ? 0 : createdMs,
  );
  if (!isInFuture(handledUntilMs, now)) return { handledUntilMs, annotation: recorded };
  // The schedule has changed, or the clock was ahead and has been corrected.
  return { handledUntilMs: now.wallMs, annotation: `${formatTime(now.wallMs)} ${schedule}` };
}
