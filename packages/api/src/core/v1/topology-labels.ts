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
/** Records the labels that the agent last reported, to distinguish a user's edits from the agent's changes. */
export const agentLabelsAnnotation = 'berth.dev/labels-of-agent';
