/** The topology labels of a node, from the widest to the narrowest. */
export const regionLabel = 'topology.kubernetes.io/region';
export const zoneLabel = 'topology.kubernetes.io/zone';
export const hostnameLabel = 'kubernetes.io/hostname';

/** `true` on a Node whose agent saves its pods and their Secrets to disk. Only the agent's flag decides it. */
export const offlineStartLabel = 'berth.dev/offline-start';
/** The least `--offline-start`. A shorter time could be over before a machine has booted and waited for a server. */
export const offlineStartMinutesMin = 5;

/** On a Node: the version and the commit of its agent. `kubeletVersion` is the Kubernetes version. */
export const buildVersionAnnotation = 'berth.dev/version';
/** On a Node whose agent takes captures, and can receive the standby copies that are made from them. */
export const captureVersionAnnotation = 'berth.dev/capture-version';
/**
 * On a Node whose agent applies the shares of canaries. It repeats the agent's version, because an annotation stays when
 * an earlier agent is installed again.
 */
export const weightsVersionAnnotation = 'berth.dev/weights-version';
