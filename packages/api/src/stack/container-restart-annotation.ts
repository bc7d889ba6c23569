import type { Pod } from '../core/v1/pod.ts';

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

/** In `whileAny`, this name stands for the pods with such a container. It counts from the first one on. */
export const scriptPods = 'pods with scripts';

export function hasScript({ metadata }: Pick<Pod, 'metadata'>): boolean {
  for (const key in metadata.annotations) if (key.startsWith(restartAnnotationKey(''))) return true;
  return false;
}

/**
 * On a pod: the container has completed, in this pod or in one that it replaces. The value is the restart count of
 * that run. Neither a new sandbox nor a new pod starts the container again.
 */
export function completionAnnotationKey(container: string): string {
  return `completed.berth.dev/${container}`;
}

/** Whether the run with this restart count has completed. A restart on request has a higher count. */
export function isMarkedComplete(pod: Pick<Pod, 'metadata'>, container: string, restartCount: number): boolean {
  const mark = pod.metadata.annotations?.[completionAnnotationKey(container)];
  return isDoneOnSuccess(pod, container) && restartCount <= Number(mark);
}

/** On a Deployment or DaemonSet: its completed containers as `REVISION/CONTAINER/NODE`, separated by commas. */
export const completionsAnnotation = 'berth.dev/completed';
