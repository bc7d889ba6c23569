import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
import { filled, required } from '../../schema/field.ts';
import { int64, list, nested, quantityMap, text, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { addressText, dnsSubdomain, ipAddress, qualifiedName } from '../../schema/text-formats.ts';
import { type ResourceRequirements, resourceRequirements } from './container-resources.ts';
import { type ContainerStatus, containerStatus } from './container-status.ts';
import { fillPodStatus } from './pod-defaults.ts';

export interface PodCondition extends BasicCondition {
  readonly lastProbeTime?: string;
  readonly observedGeneration?: Int64;
}

const podCondition: Message<PodCondition> = message({
  name: 'core.v1.PodCondition',
  description: 'A condition of a pod.',
  fields: {
    type: required(
      text(1, 'The type of the condition, e.g. PodScheduled, Initialized, ContainersReady or Ready.', {
        format: qualifiedName,
      }),
    ),
    status: filled(text(2, 'The status of the condition: True, False or Unknown.')),
    lastProbeTime: time(3, 'The time at which the condition was last checked.'),
    lastTransitionTime: time(4, 'The time at which the status last changed.'),
    reason: text(5, 'A machine-readable reason in CamelCase.'),
    message: text(6, 'A human-readable explanation.'),
    observedGeneration: int64(7, 'Generation of the pod that was observed.'),
  },
});

export interface PodIP {
  readonly ip: string;
}

const podIP: Message<PodIP> = message({
  name: 'core.v1.PodIP',
  description: 'An address of a pod.',
  fields: {
    ip: required(text(1, 'The IP address.', { format: ipAddress })),
  },
});

export interface HostIP {
  readonly ip: string;
}

const hostIP: Message<HostIP> = message({
  name: 'core.v1.HostIP',
  description: 'An address of a node.',
  fields: {
    ip: required(text(1, 'The IP address.', { format: ipAddress })),
  },
});

export interface PodResourceClaimStatus {
  readonly name: string;
  readonly resourceClaimName?: string;
}

const podResourceClaimStatus: Message<PodResourceClaimStatus> = message({
  name: 'core.v1.PodResourceClaimStatus',
  description: 'The ResourceClaim that was created for a pod.',
  fields: {
    name: filled(text(1, 'Name of the entry of resourceClaims.')),
    resourceClaimName: text(2, 'The name of the created ResourceClaim.', { keepZero: true }),
  },
});

export interface PodStatus {
  readonly phase?: string;
  readonly conditions?: readonly PodCondition[];
  readonly message?: string;
  readonly reason?: string;
  readonly hostIP?: string;
  readonly podIP?: string;
  readonly startTime?: string;
  readonly containerStatuses?: readonly ContainerStatus[];
  readonly qosClass?: string;
  readonly initContainerStatuses?: readonly ContainerStatus[];
  readonly nominatedNodeName?: string;
  readonly podIPs?: readonly PodIP[];
  readonly ephemeralContainerStatuses?: readonly ContainerStatus[];
  readonly resize?: string;
  readonly resourceClaimStatuses?: readonly PodResourceClaimStatus[];
  readonly hostIPs?: readonly HostIP[];
  readonly observedGeneration?: Int64;
  readonly allocatedResources?: Readonly<Record<string, string>>;
  readonly resources?: ResourceRequirements;
}

export const podStatus: Message<PodStatus> = message({
  name: 'core.v1.PodStatus',
  description: 'The observed state of a pod.',
  fields: {
    phase: text(
      1,
      'Pending until all containers have started, then Running, then Succeeded or Failed. Unknown if the state is unavailable.',
    ),
    conditions: list(2, 'The current conditions of the pod.', podCondition, mergedBy('type')),
    message: text(3, 'A human-readable explanation of the phase.'),
    reason: text(4, 'A machine-readable reason for the phase, e.g. Evicted or NodeLost.'),
    hostIP: text(5, 'The IP address of the node.', { format: addressText }),
    podIP: text(6, 'The IP address of the pod.', { format: addressText }),
    startTime: time(7, 'The time at which the node accepted the pod.'),
    containerStatuses: list(8, 'The status of each container.', containerStatus, atomicList),
    qosClass: text(9, 'The quality of service class, derived from the requests and limits.', {
      values: ['BestEffort', 'Burstable', 'Guaranteed'],
    }),
    initContainerStatuses: list(10, 'The status of each init container.', containerStatus, atomicList),
    nominatedNodeName: text(11, 'The node on which pods are being preempted for this pod.', { format: dnsSubdomain }),
    podIPs: list(12, 'All addresses of the pod.', podIP, mergedBy('ip')),
    ephemeralContainerStatuses: list(13, 'The status of each ephemeral container.', containerStatus, atomicList),
    resize: text(14, 'The state of an in-place resize.'),
    resourceClaimStatuses: list(15, 'The ResourceClaims created for the pod.', podResourceClaimStatus, {
      ...mergedBy('name'),
      patchStrategy: 'merge,retainKeys',
    }),
    hostIPs: list(16, 'All addresses of the node.', hostIP, { ...atomicList, patchStrategy: 'merge', mergeKey: 'ip' }),
    observedGeneration: int64(17, 'The generation of the pod that its node has observed.'),
    allocatedResources: quantityMap(19, 'The pod-level resources that the node has allocated.'),
    resources: nested(20, 'The pod-level requests and limits currently applied.', resourceRequirements),
  },
  fill: fillPodStatus,
});
