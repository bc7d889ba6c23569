import type { Pod } from './pod.ts';

/**
 * The key of the annotation that overrides `restartPolicy: Always` for one container: after exit code 0 it is complete
 * and counts as ready.
 */
export function restartAnnotationKey(container: string): string {
  return `restart.berth.dev/${container}`;
}

/** The annotation's value, named after the pod-level restart policy. */
export const restartOnFailure = 'OnFailure';

export function isDoneOnSuccess({ metadata }: Pick<Pod, 'metadata'>, container: string): boolean {
  return metadata.annotations?.[restartAnnotationKey(container)] === restartOnFailure;
}
