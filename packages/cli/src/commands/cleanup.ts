import { resolve } from 'node:path';
import { cleanup } from '@berth/node-agent';

export interface CleanupFlags {
  readonly name: string;
  readonly dataDir: string;
  /** A process in the host's mount namespace, for a cleanup from inside a container. */
  readonly machinePid?: number;
}

/** Removes what a stopped agent has left on this machine. */
export async function cleanUpAfterAgent({ dataDir, machinePid, name }: CleanupFlags): Promise<void> {
  const hostAccess = machinePid === undefined ? {} : { machinePid };
  await cleanup({ nodeName: name, dataDir: resolve(dataDir), ...hostAccess });
}
