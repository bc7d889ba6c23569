import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { parseDurationMs } from '../text/duration.ts';
import { checkDnsSubdomain } from '../text/name-format.ts';
import { parseTime } from '../text/time.ts';

/** Requests on the claim of a local volume. The controller removes them when they are done or rejected. */
export const moveToAnnotation = 'berth.dev/move-to';
export const moveFromAnnotation = 'berth.dev/move-from';
export const failoverFromAnnotation = 'berth.dev/failover-from';
/** With the same value as `failover-from`, the request overrides an obstacle of placement. */
export const failoverForceAnnotation = 'berth.dev/failover-force';
/** The last of these requests that has succeeded, as `KEY=NODE`. All of them share one condition. */
export const switchedByAnnotation = 'berth.dev/switched-by';

export const standbyIntervalAnnotation = 'berth.dev/standby-interval';
const standbyZoneAnnotation = 'berth.dev/standby-zone';
export const standbyPauseAnnotation = 'berth.dev/standby-pause';
const failoverAfterAnnotation = 'berth.dev/failover-after';
export const standbyAnnotations: readonly string[] = [
  standbyIntervalAnnotation,
  standbyZoneAnnotation,
  standbyPauseAnnotation,
  failoverAfterAnnotation,
];

/** True during a move, with its step as the reason. Afterwards false, with the reason `Moved` or why it did not. */
export const movingCondition = 'berth.dev/Moving';
/** True if a complete standby copy exists. Its `lastProbeTime` is the time of the copy's data. */
export const standbyCondition = 'berth.dev/Standby';
/** Present if the claim can fail over only together with others. False while one of them prevents that. */
export const standbyGroupCondition = 'berth.dev/StandbyGroup';
/** Present while the claim's pods could not start on its complete standby copy. The message names the obstacle. */
export const failoverBlockedCondition = 'berth.dev/FailoverBlocked';

const day = 86_400;
/** The least and the greatest value of each duration, in seconds. */
const ranges: Readonly<Record<DurationKey, readonly [least: number, most: number, text: string]>> = {
  [standbyIntervalAnnotation]: [10, 7 * day, '10s to 168h'],
  [standbyPauseAnnotation]: [1, 60, '1s to 60s'],
  [failoverAfterAnnotation]: [30, day, '30s to 24h'],
};

type DurationKey = typeof standbyIntervalAnnotation | typeof standbyPauseAnnotation | typeof failoverAfterAnnotation;

export interface StandbyRequest {
  readonly intervalSeconds: number;
  readonly zone: string | undefined;
  readonly pauseSeconds: number | undefined;
  /** Undefined if only a command starts a failover. */
  readonly failoverSeconds: number | undefined;
}

export function standbyRequestOf({ metadata }: { readonly metadata: ObjectMeta }): StandbyRequest | undefined {
  const intervalSeconds = secondsOf(standbyIntervalAnnotation, metadata.annotations?.[standbyIntervalAnnotation]);
  if (intervalSeconds === undefined) return undefined;
  return {
    intervalSeconds,
    zone: metadata.annotations?.[standbyZoneAnnotation],
    pauseSeconds: secondsOf(standbyPauseAnnotation, metadata.annotations?.[standbyPauseAnnotation]),
    failoverSeconds: secondsOf(failoverAfterAnnotation, metadata.annotations?.[failoverAfterAnnotation]),
  };
}

/** The time of the data in the claim's standby copy. Undefined if it has none. */
export function standbyTimeMs({ status }: PersistentVolumeClaim): number | undefined {
  const condition = status?.conditions?.find(({ type }) => type === standbyCondition);
  return condition?.status === 'True' ? parseTime(condition.lastProbeTime ?? '') : undefined;
}

/** The reason of the condition `berth.dev/Standby` while the copy has data that a restore has replaced. */
export const olderThanRestoreReason = 'OlderThanRestore';

export function isStandbyOlderThanRestore({ status }: PersistentVolumeClaim): boolean {
  return status?.conditions?.find(({ type }) => type === standbyCondition)?.reason === olderThanRestoreReason;
}

interface ValueSchema {
  readonly description: string;
  validate(text: string): string | undefined;
}

export function durationSchema(key: DurationKey): ValueSchema {
  const description = `a duration from ${ranges[key][2]}`;
  return {
    description,
    validate: (text) => (secondsOf(key, text) === undefined ? `must be ${description}` : undefined),
  };
}

export const nodeNameSchema: ValueSchema = {
  description: 'the name of a node',
  validate: (text) => (checkDnsSubdomain(text) === undefined ? undefined : 'must be the name of a node'),
};

function secondsOf(key: DurationKey, text = ''): number | undefined {
  const seconds = Math.floor((parseDurationMs(text) ?? 0) / 1_000);
  const [least, most] = ranges[key];
  return seconds >= least && seconds <= most ? seconds : undefined;
}
