import type { ObjectMeta } from '../meta/v1/object-meta.ts';

/**
 * The spec of a stack's pod is the nearest equivalent in Kubernetes. The annotations with this prefix say what a node does
 * beyond it, to behave as Docker does. So other clusters and earlier agents, which ignore them, still run the pod.
 */
export const dockerAnnotationPrefix = 'docker.berth.dev/';

export const dockerBehaviorAnnotation = 'docker.berth.dev/behavior';

/** Whether a pod, or the pods of a template, restart and resolve names as containers do in Docker. */
export function behavesAsDocker(metadata: ObjectMeta | undefined): boolean {
  return metadata?.annotations?.[dockerBehaviorAnnotation] === 'true';
}

/** On a pod, with the value `none`: it has only a loopback interface, and its address leads nowhere. */
export const networkModeAnnotation = 'docker.berth.dev/network';

export function hasNoNetwork(metadata: ObjectMeta | undefined): boolean {
  return metadata?.annotations?.[networkModeAnnotation] === 'none';
}
