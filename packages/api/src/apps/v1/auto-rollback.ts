import type { ObjectMeta } from '../../meta/v1/object-meta.ts';

/** On a workload: a release that fails is undone. */
export const autoRollbackAnnotation = 'berth.dev/auto-rollback';

/** How long a new copy has to stay ready before it takes the place of an old one, if `true` is all that is said. */
const monitorSecondsDefault = 30;
const monitorSecondsMin = 5;
const monitorSecondsMax = 3_600;

/** Undefined: releases are not undone. */
export function monitorSeconds({ annotations }: ObjectMeta): number | undefined {
  const text = annotations?.[autoRollbackAnnotation];
  return text === undefined ? undefined : parse(text);
}

/** `true` and `false`, or a time such as `45s` or `5m`. Undefined for `false` and for what is neither. */
function parse(text: string): number | undefined {
  if (text === 'true') return monitorSecondsDefault;
  const [, count = '', unit] = /^([0-9]{1,5})(s|m|h)$/.exec(text) ?? [];
  const seconds = Number(count) * (unit === 'h' ? 3_600 : unit === 'm' ? 60 : 1);
  return seconds >= monitorSecondsMin && seconds <= monitorSecondsMax ? seconds : undefined;
}

export function autoRollbackFault(text: string): string | undefined {
  if (text === 'false' || parse(text) !== undefined) return undefined;
  return `must be "true", "false", or a time from ${monitorSecondsMin}s to 1h, e.g. "45s"`;
}
