import { filled } from '../../schema/field.ts';
import { flag, int32, int64, integers, list, nested, quantityMap, text, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { type ResourceRequirements, resourceRequirements } from './container-resources.ts';

export interface ContainerStateWaiting {
  readonly reason?: string;
  readonly message?: string;
}

const containerStateWaiting: Message<ContainerStateWaiting> = message({
  name: 'core.v1.ContainerStateWaiting',
  description: 'The container is waiting to start or restart.',
  fields: {
    reason: text(1, 'A machine-readable reason, e.g. CrashLoopBackOff.'),
    message: text(2, 'A human-readable explanation.'),
  },
});

export interface ContainerStateRunning {
  readonly startedAt?: string;
}

const containerStateRunning: Message<ContainerStateRunning> = message({
  name: 'core.v1.ContainerStateRunning',
  description: 'The container is running.',
  fields: {
    startedAt: time(1, 'The time at which the container started.'),
  },
});

export interface ContainerStateTerminated {
  readonly exitCode: number;
  readonly signal?: number;
  readonly reason?: string;
  readonly message?: string;
  readonly startedAt?: string;
  readonly finishedAt?: string;
  readonly containerID?: string;
}

const containerStateTerminated: Message<ContainerStateTerminated> = message({
  name: 'core.v1.ContainerStateTerminated',
  description: 'The container has terminated.',
  fields: {
    exitCode: filled(int32(1, 'The exit code with which the main process terminated.')),
    signal: int32(2, 'The signal that terminated the container.'),
    reason: text(3, 'A machine-readable reason, e.g. Completed or OOMKilled.'),
    message: text(4, 'The termination message of the container.'),
    startedAt: time(5, 'The time at which the container started.'),
    finishedAt: time(6, 'The time at which the container terminated.'),
    containerID: text(7, 'The ID of the container, in the form docker://ID.'),
  },
});

export interface ContainerState {
  readonly waiting?: ContainerStateWaiting;
  readonly running?: ContainerStateRunning;
  readonly terminated?: ContainerStateTerminated;
}

const containerState: Message<ContainerState> = message({
  name: 'core.v1.ContainerState',
  description: 'The state of a container. At most one field is set; none means waiting.',
  fields: {
    waiting: nested(1, 'Set while the container is waiting to start.', containerStateWaiting),
    running: nested(2, 'Set while the container is running.', containerStateRunning),
    terminated: nested(3, 'Set after the container has terminated.', containerStateTerminated),
  },
});

export interface VolumeMountStatus {
  readonly name: string;
  readonly mountPath: string;
  readonly readOnly?: boolean;
  readonly recursiveReadOnly?: string;
}

const volumeMountStatus: Message<VolumeMountStatus> = message({
  name: 'core.v1.VolumeMountStatus',
  description: 'The status of a volume mount.',
  fields: {
    name: filled(text(1, 'Name of the volume.')),
    mountPath: filled(text(2, 'Path in the container.')),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
    recursiveReadOnly: text(4, 'Whether nested mounts are also read-only.', { keepZero: true }),
  },
});

export interface LinuxContainerUser {
  readonly uid: Int64;
  readonly gid: Int64;
  readonly supplementalGroups?: readonly number[];
}

const linuxContainerUser: Message<LinuxContainerUser> = message({
  name: 'core.v1.LinuxContainerUser',
  description: 'User and groups of the first process in a container.',
  fields: {
    uid: filled(int64(1, 'The user ID.')),
    gid: filled(int64(2, 'The primary group ID.')),
    supplementalGroups: integers(3, 'The supplementary group IDs.', atomicList),
  },
});

export interface ContainerUser {
  readonly linux?: LinuxContainerUser;
}

const containerUser: Message<ContainerUser> = message({
  name: 'core.v1.ContainerUser',
  description: 'The user identity of the first process in a container.',
  fields: {
    linux: nested(1, 'The user and groups on Linux.', linuxContainerUser),
  },
});

export interface ResourceHealth {
  readonly resourceID: string;
  readonly health?: string;
}

const resourceHealth: Message<ResourceHealth> = message({
  name: 'core.v1.ResourceHealth',
  description: 'The health of one device.',
  fields: {
    resourceID: filled(text(1, 'The ID of the device.')),
    health: text(2, 'Healthy, Unhealthy or Unknown.'),
  },
});

export interface ResourceStatus {
  readonly name: string;
  readonly resources?: readonly ResourceHealth[];
}

const resourceStatus: Message<ResourceStatus> = message({
  name: 'core.v1.ResourceStatus',
  description: 'The health of the devices of one resource.',
  fields: {
    name: filled(text(1, 'The name of the resource.')),
    resources: list(2, 'The health of each device.', resourceHealth, { listType: 'map', mapKeys: ['resourceID'] }),
  },
});

export interface ContainerStatus {
  readonly name: string;
  readonly state?: ContainerState;
  readonly lastState?: ContainerState;
  readonly ready: boolean;
  readonly restartCount: number;
  readonly image: string;
  readonly imageID: string;
  readonly containerID?: string;
  readonly started?: boolean;
  readonly allocatedResources?: Readonly<Record<string, string>>;
  readonly resources?: ResourceRequirements;
  readonly volumeMounts?: readonly VolumeMountStatus[];
  readonly user?: ContainerUser;
  readonly allocatedResourcesStatus?: readonly ResourceStatus[];
  readonly stopSignal?: string;
}

export const containerStatus: Message<ContainerStatus> = message({
  name: 'core.v1.ContainerStatus',
  description: 'The observed state of a container.',
  fields: {
    name: filled(text(1, 'Name of the container.')),
    state: nested(2, 'The current state of the container.', containerState, { default: {} }),
    lastState: nested(3, 'The last termination state of the container.', containerState, { default: {} }),
    ready: filled(flag(4, 'Whether the container is running and passes its readiness probe, if it has one.')),
    restartCount: filled(int32(5, 'The number of times that the container was restarted.')),
    image: filled(text(6, 'The image, as named by the pod or the container runtime.')),
    imageID: filled(text(7, 'The digest or ID of the image.')),
    containerID: text(8, 'The ID of the container, in the form docker://ID.'),
    started: flag(9, 'Whether the container has passed its startup probe.', { keepZero: true }),
    allocatedResources: quantityMap(10, 'The resources that the node has allocated to the container.'),
    resources: nested(11, 'The requests and limits currently applied.', resourceRequirements),
    volumeMounts: list(12, 'The status of the volume mounts.', volumeMountStatus, mergedBy('mountPath')),
    user: nested(13, 'The user identity with which the first process started.', containerUser),
    allocatedResourcesStatus: list(14, 'The health of the allocated devices.', resourceStatus, mergedBy('name')),
    stopSignal: text(15, 'The effective stop signal of the container.', { keepZero: true }),
  },
});
