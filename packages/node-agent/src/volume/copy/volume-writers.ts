import { type FenceTask, type Pod, podClaims } from '@berth/api';
import type { HostCommands } from '../../host/host-commands.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { podsMounting } from './copy-records.ts';

export interface WriterPorts {
  readonly commands: Pick<HostCommands, 'readMountTable'>;
  readonly directories: PodDirectories;
  /** The pods that are assigned to this node. */
  pods(): readonly Pod[];
}

export function podsOfClaim({ pods }: WriterPorts, claim: string): readonly Pod[] {
  return pods().filter((pod) => podClaims(pod).some(({ name }) => `${pod.metadata.namespace}/${name}` === claim));
}

/** The UIDs of the pods that a failover must stop. Containers can outlive their pod's object, but not its mounts. */
export async function possibleWriters(
  ports: WriterPorts,
  { claim, directory }: Pick<FenceTask, 'claim' | 'directory'>,
): Promise<readonly string[]> {
  const assigned = podsOfClaim(ports, claim).map(({ metadata }) => metadata.uid ?? '');
  return [...new Set([...assigned, ...(await podsMounting(ports.commands, ports.directories, directory))])];
}
