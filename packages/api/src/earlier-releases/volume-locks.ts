import { switchReason, volumeAccess } from '../core/v1/volume-access.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';

type Annotated = { readonly metadata: ObjectMeta };

/** An export of 0.3.0. Use `volumeAccess`. */
export function volumeLock(volume: Annotated): string | undefined {
  return switchReason(volumeAccess(volume));
}

/** An export of 0.3.0. Use `volumeAccess`. */
export function historyLock(volume: Annotated): string | undefined {
  const { reason, state } = volumeAccess(volume);
  return state === 'outdated' ? reason : undefined;
}
