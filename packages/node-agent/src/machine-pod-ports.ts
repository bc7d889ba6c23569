import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import type { ConfigStore } from './container/config-store.ts';
import { ContainerSpecBuilder } from './container/container-spec-builder.ts';
import { DeviceAllocator, type DeviceHolder } from './device/device-allocator.ts';
import { ContainerProcesses } from './host/container-processes.ts';
import { HostPodCgroups } from './host/pod-cgroups.ts';
import { ownerOfPod } from './image/image-ownership.ts';
import { defaultPodPidsMax } from './node/node-resources.ts';
import type { NodeNetwork } from './node-network.ts';
import type { NodeStorage } from './node-storage.ts';
import type { NodeWorkOptions } from './node-work.ts';
import type { ContainerTable } from './pod/container-table.ts';
import type { EventSink, ImageProvider, PodPorts } from './pod/pod-ports.ts';
import { StartLimiter } from './pod/start-limiter.ts';
import type { HealthChecker } from './probe/health-check.ts';
import { LifecycleHooks } from './probe/lifecycle-hooks.ts';
import { ensureSandboxImage } from './sandbox/sandbox-image.ts';
import type { MachinePodFiles } from './volume/pod-files.ts';
import { handOver } from './volume/volume-seeds.ts';

/** More concurrent starts per core only slow each other down. */
const startsPerCore = 2;

export interface OpenedParts {
  readonly containers: ContainerTable;
  readonly config: ConfigStore;
  readonly network: NodeNetwork;
  readonly files: MachinePodFiles;
  readonly storage: NodeStorage;
  readonly images: ImageProvider;
  readonly holdLog: PodPorts['holdLog'];
  readonly events: EventSink;
  readonly checker: HealthChecker;
  readonly podOf: (uid: string) => DeviceHolder['pod'];
}

function devicesOfOthers({ containers, podOf }: OpenedParts, uid: string): readonly DeviceHolder[] {
  return containers
    .existing()
    .flatMap(({ identity }) =>
      identity.role === 'sandbox' && identity.uid !== uid
        ? [{ devices: identity.devices, pod: podOf(identity.uid) }]
        : [],
    );
}

/** The implementations of the pod workers' ports on a real host. */
export function machinePodPorts(parts: NodeWorkOptions, opened: OpenedParts): PodPorts {
  const { machine, identity, scope, facts, sandboxImage, metrics, world, log } = parts;
  const { engine, directories, mounts, engineInfo, devices } = machine;
  const { containers, config, network, files, events, checker } = opened;
  const { name: nodeName, addresses: hostIps, allocatable } = facts;
  return {
    engine,
    containers,
    scope,
    restoreSandboxImage: async () => {
      await ensureSandboxImage(engine, engineInfo.architecture);
    },
    files,
    network: network.pods,
    processes: new ContainerProcesses(machine.commands),
    groups: new HostPodCgroups(machine.commands, engineInfo.cgroupDriver),
    devices: new DeviceAllocator({ inventory: devices, given: (uid) => devicesOfOthers(opened, uid) }),
    served: network.cluster,
    images: opened.images,
    handOver: (pod, container) => handOver(engine, pod, container, ownerOfPod(pod, config)),
    hooks: new LifecycleHooks({ checker, world, hostIps: () => hostIps }),
    composer: new ContainerSpecBuilder({
      engine,
      scope,
      sandboxImage,
      directories,
      mounts,
      access: opened.storage.access,
      imageVolumes: opened.storage.imageVolumes,
      config,
      cgroupDriver: engineInfo.cgroupDriver,
      inventory: devices,
      profiles: {
        seccompDirectory: directories.own(join(parts.options.kubeletDir, 'seccomp')),
        features: engineInfo.securityFeatures,
      },
      podPidsMax: parts.options.podPidsMax ?? defaultPodPidsMax(machine.pidsMax),
      nodeMemoryBytes: engineInfo.memoryBytes,
      clusterDomain: () => identity.settings.clusterDomain,
      services: () => network.cluster.current?.services ?? [],
      facts: () => ({ nodeName, hostIps, allocatable }),
    }),
    events,
    holdLog: opened.holdLog,
    countRestart: () => metrics.containerRestarts.inc(),
    starts: new StartLimiter(startsPerCore * availableParallelism()),
    world,
    log,
  };
}
