/** The topology labels of a node, from the widest to the narrowest. */
export const regionLabel = 'topology.kubernetes.io/region';
export const zoneLabel = 'topology.kubernetes.io/zone';
export const hostnameLabel = 'kubernetes.io/hostname';

/** On a Node: the version and the commit of its agent. `kubeletVersion` is the Kubernetes version. */
export const buildVersionAnnotation = 'berth.dev/version';
/** On a Node whose agent takes captures, and can receive the standby copies that are made from them. */
export const captureVersionAnnotation = 'berth.dev/capture-version';
