import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
import { filled, required } from '../../schema/field.ts';
import { flag, int32, int64, list, nested, quantityMap, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { fillNodeStatus } from './node-defaults.ts';

export interface NodeCondition extends BasicCondition {
  readonly lastHeartbeatTime?: string;
}

const nodeCondition: Message<NodeCondition> = message({
  name: 'core.v1.NodeCondition',
  description: 'A condition of a Node.',
  fields: {
    type: filled(text(1, 'The type: Ready, MemoryPressure, DiskPressure, PIDPressure or NetworkUnavailable.')),
    status: filled(text(2, 'The status of the condition: True, False or Unknown.')),
    lastHeartbeatTime: time(3, 'The time at which the node last reported the condition.'),
    lastTransitionTime: time(4, 'The time at which the status last changed.'),
    reason: text(5, 'A machine-readable reason in CamelCase.'),
    message: text(6, 'A human-readable explanation.'),
  },
});

export interface NodeAddress {
  readonly type: string;
  readonly address: string;
}

const nodeAddress: Message<NodeAddress> = message({
  name: 'core.v1.NodeAddress',
  description: 'An address of a node.',
  fields: {
    type: filled(text(1, 'The address type: Hostname, InternalIP, ExternalIP, InternalDNS or ExternalDNS.')),
    address: filled(text(2, 'The IP address or host name.')),
  },
});

export interface DaemonEndpoint {
  readonly Port: number;
}

const daemonEndpoint: Message<DaemonEndpoint> = message({
  name: 'core.v1.DaemonEndpoint',
  description: 'A port on a node.',
  fields: {
    Port: filled(int32(1, 'The port number.')),
  },
});

export interface NodeDaemonEndpoints {
  readonly kubeletEndpoint?: DaemonEndpoint;
}

const nodeDaemonEndpoints: Message<NodeDaemonEndpoints> = message({
  name: 'core.v1.NodeDaemonEndpoints',
  description: 'The ports of the daemons that run on a node.',
  fields: {
    kubeletEndpoint: nested(1, 'Port of the node agent.', daemonEndpoint, { default: { Port: 0 } }),
  },
});

export interface NodeSwapStatus {
  readonly capacity?: Int64;
}

const nodeSwapStatus: Message<NodeSwapStatus> = message({
  name: 'core.v1.NodeSwapStatus',
  description: 'Swap space of a node.',
  fields: {
    capacity: int64(1, 'The total swap space, in bytes.', { keepZero: true }),
  },
});

export interface NodeSystemInfo {
  readonly machineID: string;
  readonly systemUUID: string;
  readonly bootID: string;
  readonly kernelVersion: string;
  readonly osImage: string;
  readonly containerRuntimeVersion: string;
  readonly kubeletVersion: string;
  readonly kubeProxyVersion: string;
  readonly operatingSystem: string;
  readonly architecture: string;
  readonly swap?: NodeSwapStatus;
}

const nodeSystemInfo: Message<NodeSystemInfo> = message({
  name: 'core.v1.NodeSystemInfo',
  description: 'The identifiers and software versions of a node.',
  fields: {
    machineID: filled(text(1, 'The machine ID from /etc/machine-id.')),
    systemUUID: filled(text(2, 'The UUID of the hardware.')),
    bootID: filled(text(3, 'The ID of the current boot.')),
    kernelVersion: filled(text(4, 'Version of the kernel.')),
    osImage: filled(text(5, 'Name and version of the distribution.')),
    containerRuntimeVersion: filled(text(6, 'Name and version of the container engine, e.g. docker://20.10.24.')),
    kubeletVersion: filled(text(7, 'Version of the node agent.')),
    kubeProxyVersion: filled(text(8, 'Deprecated and unused.')),
    operatingSystem: filled(text(9, 'The operating system, e.g. linux.')),
    architecture: filled(text(10, 'The CPU architecture, e.g. amd64.')),
    swap: nested(11, 'Swap space.', nodeSwapStatus),
  },
});

export interface ContainerImage {
  readonly names?: readonly string[];
  readonly sizeBytes?: Int64;
}

const containerImage: Message<ContainerImage> = message({
  name: 'core.v1.ContainerImage',
  description: 'An image on a node.',
  fields: {
    names: texts(1, 'The names and digests of the image.', atomicList),
    sizeBytes: int64(2, 'The size of the image, in bytes.'),
  },
});

export interface AttachedVolume {
  readonly name: string;
  readonly devicePath: string;
}

const attachedVolume: Message<AttachedVolume> = message({
  name: 'core.v1.AttachedVolume',
  description: 'A volume attached to a node.',
  fields: {
    name: filled(text(1, 'Name of the volume.')),
    devicePath: filled(text(2, 'The device path of the volume.')),
  },
});

export interface ConfigMapNodeConfigSource {
  readonly namespace: string;
  readonly name: string;
  readonly uid?: string;
  readonly resourceVersion?: string;
  readonly kubeletConfigKey: string;
}

const configMapNodeConfigSource: Message<ConfigMapNodeConfigSource> = message({
  name: 'core.v1.ConfigMapNodeConfigSource',
  description: 'A ConfigMap with node configuration. Deprecated and unused.',
  fields: {
    namespace: required(text(1, 'The namespace of the object.')),
    name: required(text(2, 'The name of the object.')),
    uid: text(3, 'The UID of the ConfigMap.'),
    resourceVersion: text(4, 'The resource version of the ConfigMap.'),
    kubeletConfigKey: required(text(5, 'The key that holds the configuration.')),
  },
});

export interface NodeConfigSource {
  readonly configMap?: ConfigMapNodeConfigSource;
}

export const nodeConfigSource: Message<NodeConfigSource> = message({
  name: 'core.v1.NodeConfigSource',
  description: 'A source of node configuration. Deprecated and unused.',
  fields: {
    configMap: nested(2, 'A ConfigMap.', configMapNodeConfigSource),
  },
});

export interface NodeConfigStatus {
  readonly assigned?: NodeConfigSource;
  readonly active?: NodeConfigSource;
  readonly lastKnownGood?: NodeConfigSource;
  readonly error?: string;
}

const nodeConfigStatus: Message<NodeConfigStatus> = message({
  name: 'core.v1.NodeConfigStatus',
  description: 'The state of dynamic node configuration. Deprecated and unused.',
  fields: {
    assigned: nested(1, 'The assigned configuration.', nodeConfigSource),
    active: nested(2, 'The active configuration.', nodeConfigSource),
    lastKnownGood: nested(3, 'The last configuration that worked.', nodeConfigSource),
    error: text(4, 'The error from applying the configuration.'),
  },
});

export interface NodeRuntimeHandlerFeatures {
  readonly recursiveReadOnlyMounts?: boolean;
  readonly userNamespaces?: boolean;
}

const nodeRuntimeHandlerFeatures: Message<NodeRuntimeHandlerFeatures> = message({
  name: 'core.v1.NodeRuntimeHandlerFeatures',
  description: 'The features of a runtime handler.',
  fields: {
    recursiveReadOnlyMounts: flag(1, 'Whether recursive read-only mounts are supported.', { keepZero: true }),
    userNamespaces: flag(2, 'Whether user namespaces are supported.', { keepZero: true }),
  },
});

export interface NodeRuntimeHandler {
  readonly name?: string;
  readonly features?: NodeRuntimeHandlerFeatures;
}

const nodeRuntimeHandler: Message<NodeRuntimeHandler> = message({
  name: 'core.v1.NodeRuntimeHandler',
  description: 'A container runtime handler on a node.',
  fields: {
    name: text(1, 'The name of the handler. Empty for the default handler.', { keepZero: true }),
    features: nested(2, 'The supported features.', nodeRuntimeHandlerFeatures),
  },
});

export interface NodeFeatures {
  readonly supplementalGroupsPolicy?: boolean;
}

const nodeFeatures: Message<NodeFeatures> = message({
  name: 'core.v1.NodeFeatures',
  description: 'The features that a node supports.',
  fields: {
    supplementalGroupsPolicy: flag(1, 'Whether supplementalGroupsPolicy is supported.', { keepZero: true }),
  },
});

export interface NodeStatus {
  readonly capacity?: Readonly<Record<string, string>>;
  readonly allocatable?: Readonly<Record<string, string>>;
  readonly phase?: string;
  readonly conditions?: readonly NodeCondition[];
  readonly addresses?: readonly NodeAddress[];
  readonly daemonEndpoints?: NodeDaemonEndpoints;
  readonly nodeInfo?: NodeSystemInfo;
  readonly images?: readonly ContainerImage[];
  readonly volumesInUse?: readonly string[];
  readonly volumesAttached?: readonly AttachedVolume[];
  readonly config?: NodeConfigStatus;
  readonly runtimeHandlers?: readonly NodeRuntimeHandler[];
  readonly features?: NodeFeatures;
  readonly declaredFeatures?: readonly string[];
}

export const nodeStatus: Message<NodeStatus> = message({
  name: 'core.v1.NodeStatus',
  description: 'The capacity, health and system information of a node.',
  fields: {
    capacity: quantityMap(1, 'The total resources of the node.'),
    allocatable: quantityMap(2, 'The resources available to pods. Defaults to the capacity.'),
    phase: text(3, 'Deprecated and unused.'),
    conditions: list(4, 'The current conditions of the node.', nodeCondition, mergedBy('type')),
    addresses: list(5, 'The addresses of the node.', nodeAddress, mergedBy('type')),
    daemonEndpoints: nested(6, 'The ports of the daemons on the node.', nodeDaemonEndpoints, { default: {} }),
    nodeInfo: nested(7, 'Identifiers and software versions.', nodeSystemInfo, { default: {} as NodeSystemInfo }),
    images: list(8, 'The container images on the node.', containerImage, atomicList),
    volumesInUse: texts(9, 'The attachable volumes that the node is using.', atomicList),
    volumesAttached: list(10, 'The volumes that are attached to the node.', attachedVolume, atomicList),
    config: nested(11, 'Deprecated and unused.', nodeConfigStatus),
    runtimeHandlers: list(12, 'The available runtime handlers.', nodeRuntimeHandler, atomicList),
    features: nested(13, 'The features that the node supports.', nodeFeatures),
    declaredFeatures: texts(14, 'The Kubernetes feature gates that the agent implements.', atomicList),
  },
  fill: fillNodeStatus,
});
