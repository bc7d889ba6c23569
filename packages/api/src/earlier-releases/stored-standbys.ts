import {
  olderThanRestore,
  parseStandby,
  refreshLocation,
  storedStandby,
  withAttempt,
} from '../core/v1/standby-state.ts';
import type { CopyAttempt, VolumeStandby } from '../core/v1/volume-copies.ts';

/** An export of 0.3.0. Use `refreshLocation`. */
export function refreshTarget(stored: VolumeStandby): NonNullable<VolumeStandby['replacement']> {
  const standby = parseStandby(stored);
  return { ...refreshLocation(standby), ...(standby.attempt && { attempt: standby.attempt }) };
}

/** An export of 0.3.0. Use `withAttempt`. */
export function withRefreshAttempt(stored: VolumeStandby, attempt: CopyAttempt | undefined): VolumeStandby {
  return storedStandby(withAttempt(parseStandby(stored), attempt));
}

/** An export of 0.3.0. Use `olderThanRestore`. */
export function afterRestore(stored: VolumeStandby): VolumeStandby {
  return storedStandby(olderThanRestore(parseStandby(stored)));
}
