import { buildVersionAnnotation, hostnameLabel, offlineStartLabel, removeAfterAnnotation } from '@berth/api';
import { ownBuild } from '@berth/upgrade';
import type { AgentOptions } from './agent-options.ts';
import { deviceCapacity } from './device/device-inventory.ts';
import { diskSpace, nodeSystemInfo } from './node/host-facts.ts';
import { nodeAllocatable, nodeCapacity, type ResourceList } from './node/node-resources.ts';
import type { ChangingFacts, NodeFacts } from './node/node-status.ts';
import type { Host } from './open-host.ts';

/** Collects the properties of the Node at the agent's start. */
export async function describeNode(options: AgentOptions, host: Host, nodeIp: string): Promise<NodeFacts> {
  const { cpus, memoryBytes, architecture } = host.engineFacts.fixed;
  const { totalBytes: diskBytes } = await diskSpace(host.directories.own(options.dataDir));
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
      [buildVersionAnnotation]: ownBuild().version,
      ...(options.removeAfter === undefined ? {} : { [removeAfterAnnotation]: options.removeAfter }),
    },
    providerId: options.providerId,
    taints: options.taints,
    addresses: [nodeIp],
    ...(await changingFacts(options, host, nodeCapacity({ cpus, memoryBytes, diskBytes }, options.podsMax))),
  };
}

/** Reads the engine's facts and the devices again. Rejects if the engine does not respond. */
export async function refreshFacts(options: AgentOptions, host: Host, facts: NodeFacts): Promise<ChangingFacts> {
  await host.devices.refresh(await host.engineFacts.refresh());
  return await changingFacts(options, host, facts.capacity);
}

async function changingFacts(options: AgentOptions, host: Host, fixedCapacity: ResourceList): Promise<ChangingFacts> {
  const engine = host.engineFacts.current;
  const capacity = { ...fixedCapacity, ...deviceCapacity(host.devices.current) };
  return {
    capacity,
    allocatable: nodeAllocatable(capacity, options.reserved),
    runtimes: engine.runtimes,
    recursiveReadOnlyRuntimes: engine.recursiveReadOnlyRuntimes ?? [],
    system: await nodeSystemInfo(engine, host.commands.filePrefix),
  };
}
