import { readFileSync } from 'node:fs';
import Docker from 'dockerode';
import { boundingSet } from '../elevation/capabilities.ts';
import { ownContainerId } from './container-caller.ts';

/** The container of this engine that the process runs in; undefined if it runs directly on the engine's host. */
export async function ownContainer(socketPath: string): Promise<Docker.ContainerInspectInfo | undefined> {
  const id = ownContainerId();
  if (id === undefined) return undefined;
  return new Docker({ socketPath })
    .getContainer(id)
    .inspect()
    .catch((error: { readonly statusCode?: number }) => {
      // An engine that runs inside this container does not know the container.
      if (error.statusCode === 404) return undefined;
      throw error;
    });
}

/** Whether the container has the host namespaces and capabilities that a local cluster needs. */
export function hasHostAccess({ HostConfig: { NetworkMode, PidMode } }: Docker.ContainerInspectInfo): boolean {
  const rights = boundingSet(readFileSync('/proc/self/status', 'utf8'));
  return NetworkMode === 'host' && PidMode === 'host' && rights.includes('SYS_ADMIN') && rights.includes('NET_ADMIN');
}

/**
 * The PID of a host process, through which a containerized agent sees the same files as the engine. Undefined if this
 * process does not run in a container of the engine.
 */
export async function machinePid(socketPath: string): Promise<number | undefined> {
  const container = await ownContainer(socketPath);
  if (container === undefined) return undefined;
  if (!hasHostAccess(container))
    throw new Error(
      "this container needs the host's network and PID namespaces and the SYS_ADMIN and NET_ADMIN capabilities",
    );
  const parent = /^PPid:\s+(\d+)$/m.exec(readFileSync(`/proc/${container.State.Pid}/status`, 'utf8'))?.[1];
  return Number(parent);
}
