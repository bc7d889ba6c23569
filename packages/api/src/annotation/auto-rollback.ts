import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { canarySteps } from './canary.ts';

/** Workload annotation: roll back a failed rollout automatically. */
export const autoRollbackAnnotation = 'berth.dev/auto-rollback';

/** How long a new replica must stay ready before it replaces an old one, if the annotation is just `true`. */
const monitorSecondsDefault = 30;
const monitorSecondsMin = 5;
const monitorSecondsMax = 3_600;

/** Returns undefined if automatic rollback is disabled. Canary steps imply it. */
export function monitorSeconds(metadata: ObjectMeta): number | undefined {
  const text = metadata.annotations?.[autoRollbackAnnotation];
  return parse(text ?? '') ?? (canarySteps(metadata).length > 0 ? monitorSecondsDefault : undefined);
}

/** Parses `true`, `false` or a duration such as `45s` or `5m`. Returns undefined for `false` and invalid values. */
function parse(text: string): number | undefined {
  if (text === '') return undefined;
  if (text === 'true') return monitorSecondsDefault;
  const [, count = '', unit] = /^([0-9]{1,5})(s|m|h)$/.exec(text) ?? [];
  const seconds = Number(count) * (unit === 'h' ? 3_600 : unit === 'm' ? 60 : 1);
  return seconds >= monitorSecondsMin && seconds <= monitorSecondsMax ? seconds : undefined;
}

export function autoRollbackError(text: string): string | undefined {
  if (text === 'false' || parse(text) !== undefined) return undefined;
  return `must be "true", "false", or a time from ${monitorSecondsMin}s to 1h, e.g. "45s"`;
}
