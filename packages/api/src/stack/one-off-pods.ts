import type { ObjectMeta } from '../meta/v1/object-meta.ts';

/** On a pod of `berth stack run`. It has the labels of its service for the network policies, but is not a replica. */
export const oneOffLabel = 'berth.dev/one-off';
/** The age in seconds at which the pod's client last confirmed that it is attached. An age needs no common clock. */
export const clientSeenAnnotation = 'berth.dev/client-seen';
/** The pod's containers are created, but start only when the client has attached and removed this annotation. */
export const awaitsAttachAnnotation = 'berth.dev/awaits-attach';

type Subject = { readonly metadata: ObjectMeta } | undefined;

export function isOneOff(pod: Subject): boolean {
  return pod?.metadata.labels?.[oneOffLabel] === 'true';
}

export function awaitsAttach(pod: Subject): boolean {
  return isOneOff(pod) && pod?.metadata.annotations?.[awaitsAttachAnnotation] !== undefined;
}
