import { readFile, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { onSharedTick, type World } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import { ContainerProcesses } from './cgroup/container-processes.ts';
import { CopyCgroup } from './cgroup/copy-cgroup.ts';
import { HostPodCgroups } from './cgroup/pod-cgroups.ts';
import { StartLimiter } from './concurrency/start-limiter.ts';
import { ContainerSpecBuilder } from './container/container-spec-builder.ts';
import { OpenFilesLimit } from './container/open-files-limit.ts';
import { handOver } from './container/volume-seeds.ts';
import { DeviceAllocator, type DeviceHolder } from './device/device-allocator.ts';
import { belongsToContainer } from './host/process-owner.ts';
import type { NodeIdentity } from './identity/node-identity.ts';
import { ownerOfPod } from './image/image-ownership.ts';
import type { EngineImageProvider } from './image/image-provider.ts';
import type { Log } from './logging/log.ts';
import type { AgentInstruments } from './metrics/agent-metrics.ts';
import { memoryAvailableBytes } from './node/host-facts.ts';
import { defaultPodPidsMax } from './node/node-resources.ts';
import type { NodeFacts } from './node/node-status.ts';
import type { NodeNetwork } from './node-network.ts';
import type { NodeStorage } from './node-storage.ts';
import type { OfflineStart } from './offline/offline-start.ts';
import type { Host } from './open-host.ts';
import type { NodeScope } from './pod-model/container-identity.ts';
import type { ContainerTable } from './pod-model/container-table.ts';
import { isMember } from './pod-model/observed-container.ts';
import type { EventSink, PodPorts } from './pod-model/pod-ports.ts';
import type { ConfigStore } from './pod-spec/config-store.ts';
import type { HealthChecker } from './probe/health-check.ts';
import { LifecycleHooks } from './probe/lifecycle-hooks.ts';
import { ensureSandboxImage } from './sandbox/sandbox-image.ts';
import type { HostPodFiles } from './volume/pod-files.ts';

/** More concurrent starts per core only slow each other down. */
const startsPerCore = 2;
const oomGroupsEveryMs = 60_000;

/** What is known about the node before its components are created. */
export interface NodeContext {
  readonly options: AgentOptions;
  readonly host: Host;
  readonly identity: NodeIdentity;
  readonly scope: NodeScope;
  readonly facts: NodeFacts;
  readonly sandboxImage: string;
  readonly hasSpareSandbox: () => boolean;
  /** Absent without `--offline-start`. */
  readonly offline?: OfflineStart | undefined;
  readonly metrics: AgentInstruments;
  readonly world: World;
  readonly log: Log;
}

export interface PodComponents {
  readonly containers: ContainerTable;
  readonly config: ConfigStore;
  readonly network: NodeNetwork;
  readonly served: PodPorts['served'];
  readonly files: HostPodFiles;
  readonly storage: NodeStorage;
  readonly images: EngineImageProvider;
  readonly holdLog: PodPorts['holdLog'];
  readonly events: EventSink;
  readonly checker: HealthChecker;
  readonly podOf: (uid: string) => DeviceHolder['pod'];
}

function devicesOfOthers({ containers, podOf }: PodComponents, uid: string): readonly DeviceHolder[] {
  return containers
    .existing()
    .flatMap(({ identity }) =>
      identity.role === 'sandbox' && identity.uid !== uid
        ? [{ devices: identity.devices, pod: podOf(identity.uid) }]
        : [],
    );
}

export function copyCgroupOf({ commands, engineFacts }: Host): CopyCgroup {
  return new CopyCgroup({ commands, engine: engineFacts.fixed, availableBytes: memoryAvailableBytes });
}

/** The implementations of the pod workers' ports on a real host. */
export function hostPodPorts(context: NodeContext, components: PodComponents): PodPorts {
  const { host, identity, scope, facts, sandboxImage, metrics, world, log } = context;
  const { engine, directories, mounts, engineFacts, devices } = host;
  const inventory = () => devices.current;
  const { containers, config, network, files, events, checker } = components;
  const { name: nodeName, addresses: hostIps, allocatable } = facts;
  const copies = copyCgroupOf(host);
  const openFiles = new OpenFilesLimit({ containers, timers: world.timers });
  return {
    engine,
    containers,
    scope,
    restoreSandboxImage: async () => {
      await ensureSandboxImage(engine, engineFacts.fixed.architecture);
    },
    files,
    network: network.pods,
    processes: new ContainerProcesses(host.commands),
    groups: new HostPodCgroups(host.commands, engineFacts.fixed),
    unenforced: engineFacts.fixed.unenforced,
    openFilesMax: (sandboxId, signal) => openFiles.of(sandboxId, signal),
    devices: new DeviceAllocator({ inventory, given: (uid) => devicesOfOthers(components, uid) }),
    served: components.served,
    previous: context.offline,
    images: components.images,
    handOver: (pod, container) => handOver(engine, pod, container, ownerOfPod(pod, config)),
    hooks: new LifecycleHooks({ checker, world, hostIps: () => hostIps }),
    composer: new ContainerSpecBuilder({
      engine,
      scope,
      sandboxImage,
      hasSpare: context.hasSpareSandbox,
      async limitCopies(sandboxId) {
        // The observed state may not have the sandbox's start yet.
        const { state } = await engine.inspect(sandboxId);
        if (state.kind !== 'running') throw new Error('the sandbox of the pod does not run');
        await copies.limit(state.pid);
      },
      keptImage: (pod, container) => components.images.checkedImage(pod, container),
      directories,
      mounts,
      access: components.storage.access,
      imageVolumes: components.storage.imageVolumes,
      config,
      engineFacts,
      inventory,
      profiles: {
        seccompDirectory: directories.own(join(context.options.kubeletDir, 'seccomp')),
        features: engineFacts.fixed.securityFeatures,
      },
      podPidsMax: context.options.podPidsMax ?? defaultPodPidsMax(host.pidsMax),
      clusterDomain: () => identity.settings.clusterDomain,
      services: () => [...(network.cluster.current?.services.values() ?? [])],
      facts: () => ({ nodeName, hostIps, allocatable }),
    }),
    events,
    stopCauses: {
      write: (uid, container, text) => writeFile(directories.own(directories.stopCauseFile(uid, container)), text),
      read: (uid, container) => readFile(directories.own(directories.stopCauseFile(uid, container)), 'utf8'),
    },
    holdLog: components.holdLog,
    countRestart: () => metrics.containerRestarts.inc(),
    starts: new StartLimiter(startsPerCore * availableParallelism()),
    world,
    log,
  };
}

/** systemd resets `memory.oom.group` whenever it writes the settings of a container's scope again. */
export function keepOomGroups({ host, world }: NodeContext, containers: ContainerTable): Disposable | undefined {
  if (host.engineFacts.fixed.cgroupDriver !== 'systemd') return undefined;
  const processes = new ContainerProcesses(host.commands);
  const setAll = async (): Promise<void> => {
    for (const { id } of containers.existing().filter(isMember)) {
      const state = containers.get(id)?.state;
      if (state?.kind === 'running' && (await belongsToContainer(state.pid, id)))
        await processes.enableOomGroupKill(state.pid);
    }
  };
  return onSharedTick(world.timers, oomGroupsEveryMs, () => void setAll());
}
