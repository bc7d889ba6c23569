import type { ObjectMeta } from '../meta/v1/object-meta.ts';

/** On a stopped workload: the number of replicas with which it starts again, or `stoppedByRestore`. */
export const stoppedAnnotation = 'berth.dev/stopped';
/** Its code is newer than the restored data, so `berth stack start` leaves it to a deploy. */
export const stoppedByRestore = 'restore';

/** The annotation alone stops a DaemonSet. Any other kind runs again as soon as a user reverts the field in its spec. */
export function isStopped({ metadata, spec = {} }: { readonly metadata: ObjectMeta; readonly spec?: object }): boolean {
  if (metadata.annotations?.[stoppedAnnotation] === undefined) return false;
  if ('replicas' in spec) return spec.replicas === 0;
  if ('parallelism' in spec) return spec.parallelism === 0;
  return !('suspend' in spec) || spec.suspend === true;
}
