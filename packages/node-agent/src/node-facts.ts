import {
  buildVersionAnnotation,
  captureVersionAnnotation,
  hostnameLabel,
  offlineStartLabel,
  overlayVersionAnnotation,
  removeAfterAnnotation,
  weightsVersionAnnotation,
} from '@berth/api';
import { ownBuild } from '@berth/upgrade';
import type { AgentOptions } from './agent-options.ts';
import { deviceCapacity } from './device/device-inventory.ts';
import { diskSpace, nodeSystemInfo } from './node/host-facts.ts';
import { nodeAllocatable, nodeCapacity } from './node/node-resources.ts';
import type { NodeFacts } from './node/node-status.ts';
import type { Host } from './open-host.ts';

/** Collects the static properties of the Node. */
export async function describeNode(options: AgentOptions, host: Host, nodeIp: string): Promise<NodeFacts> {
  const { engineInfo, commands, directories } = host;
  const { cpus, memoryBytes, architecture } = engineInfo;
  const { totalBytes: diskBytes } = await diskSpace(directories.own(options.dataDir));
  const capacity = {
    ...nodeCapacity({ cpus, memoryBytes, diskBytes }, options.podsMax),
    ...deviceCapacity(host.devices),
  };
  return {
    name: options.name,
    labels: {
      // The node's name, not the machine's: several nodes may share one machine, and pods are spread by this label.
      [hostnameLabel]: options.name,
      'kubernetes.io/os': 'linux',
      'kubernetes.io/arch': architecture,
      // The deprecated labels, which kubelets also set. Some manifests still select nodes by them.
      'beta.kubernetes.io/os': 'linux',
      'beta.kubernetes.io/arch': architecture,
      ...options.labels,
      ...(options.offlineStartMs === undefined ? {} : { [offlineStartLabel]: 'true' }),
    },
    annotations: {
      [captureVersionAnnotation]: '1',
      [overlayVersionAnnotation]: '1',
      [buildVersionAnnotation]: ownBuild().version,
      [weightsVersionAnnotation]: ownBuild().version,
      ...(options.removeAfter === undefined ? {} : { [removeAfterAnnotation]: options.removeAfter }),
    },
    providerId: options.providerId,
    taints: options.taints,
    addresses: [nodeIp],
    capacity,
    allocatable: nodeAllocatable(capacity, options.reserved),
    runtimes: engineInfo.runtimes,
    system: await nodeSystemInfo(engineInfo, commands.filePrefix),
  };
}
