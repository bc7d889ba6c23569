import { readFileSync } from 'node:fs';

/** Tells a command in the cluster's own container the folder in which its caller, in another one, keeps what he reads. */
export const callerFolderVariable = 'BERTH_DEV_CALLER_FOLDER';

/** Where the caller looks for kubeconfig and logs; undefined when that is where they are. */
export function callerFolder(): string | undefined {
  return process.env[callerFolderVariable];
}

/** Id of the container that this process runs in: Docker mounts its name from a folder that is called so. The machine may see such mounts of any container, at other places. */
export function ownContainerId(mounts: string = readFileSync('/proc/self/mountinfo', 'utf8')): string | undefined {
  return /\/containers\/([0-9a-f]{64})\/hostname \/etc\/hostname /.exec(mounts)?.[1];
}
