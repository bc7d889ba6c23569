import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { extract } from 'tar-stream';
import { removeEmptyDirectory } from '../../machine/empty-directory.ts';
import type { ClusterState, DevDirectory } from '../cluster-state.ts';
import type { ClusterContainer } from './cluster-container.ts';

/** What remains in the cluster's container: nothing, data for the next `up`, or running processes. */
export type ClusterPresence = 'gone' | 'kept' | 'runs';

/** Copies the kubeconfig, and optionally the logs, from the cluster's directory to the user's. */
export async function fetchFiles(
  cluster: ClusterContainer,
  directory: DevDirectory,
  options: { readonly logs: boolean },
): Promise<ClusterPresence> {
  const [state] = (await filesAt(cluster, 'cluster.json')).values();
  if (state === undefined) return 'gone';
  for (const name of ['kubeconfig', ...(options.logs ? ['logs'] : [])]) {
    rmSync(join(directory.path, name), { recursive: true, force: true });
    for (const [path, content] of await filesAt(cluster, name)) {
      const own = join(directory.path, path);
      mkdirSync(dirname(own), { recursive: true });
      writeFileSync(own, content, { mode: 0o600 });
    }
  }
  const { frontDoor, processes } = JSON.parse(state.toString()) as ClusterState;
  return frontDoor === undefined && Object.keys(processes).length === 0 ? 'kept' : 'runs';
}

export function removeFetchedFiles(directory: DevDirectory): void {
  for (const path of [directory.kubeconfig, join(directory.path, 'logs')])
    rmSync(path, { recursive: true, force: true });
  removeEmptyDirectory(directory.path);
  if (basename(dirname(directory.path)) === '.berth') removeEmptyDirectory(dirname(directory.path));
}

/** Reads a file or subdirectory of the cluster's directory, keyed by relative path. Empty if it does not exist. */
async function filesAt({ container, directory }: ClusterContainer, name: string): Promise<ReadonlyMap<string, Buffer>> {
  const files = new Map<string, Buffer>();
  let archive: NodeJS.ReadableStream;
  try {
    archive = await container.getArchive({ path: join(directory, name) });
  } catch (error) {
    if ((error as { readonly statusCode?: number }).statusCode === 404) return files;
    throw error;
  }
  for await (const entry of archive.pipe(extract())) {
    const content = await buffer(entry);
    if (entry.header.type === 'file') files.set(entry.header.name, content);
  }
  return files;
}
