import { resolve } from 'node:path';
import type { Logger } from 'pino';
import { readFileIfPresent, writeSecretFile } from '../security/secret-file.ts';

/** Names the marker file instead of the default. */
export const markerVariable = 'BERTH_MARKER_FILE';

/**
 * The file outside the data directory which says that a server has run with that directory. With it, an empty directory is a missing disk and not a new
 * cluster. The default directory belongs to the machine, so its marker is on the root disk.
 */
export function markerFileOf(dataDir: string): string {
  const path = resolve(dataDir);
  return path === '/var/lib/berth/server' ? '/etc/berth/server.marker' : `${path}.marker`;
}

/** To be called before a cluster is founded in `dataDir`. Throws when a server has run here before. */
export async function refuseIfMarked(markerFile: string | undefined, dataDir: string): Promise<void> {
  const text = markerFile === undefined ? undefined : await readFileIfPresent(markerFile);
  if (text === undefined) return;
  throw new Error(
    `${dataDir} holds no cluster, but ${markerFile} says that one has run here (${text.trim()}). If the disk is not mounted, mount it. ` +
      'If the data is lost, join the other servers with --join, or run "berth snapshot restore". ' +
      `To found a new, empty cluster, delete ${markerFile}`,
  );
}

/** A server whose marker cannot be written still runs, for example on a read-only root file system. */
export async function writeMarker(
  { log, options }: { readonly log: Logger; readonly options: { name: string; dataDir: string; markerFile?: string } },
  clusterId: string,
): Promise<void> {
  const { dataDir, markerFile, name } = options;
  if (markerFile === undefined) return;
  const text = `server ${name} of cluster ${clusterId}, data directory ${resolve(dataDir)}\n`;
  try {
    if ((await readFileIfPresent(markerFile)) !== text) await writeSecretFile(markerFile, text);
  } catch (error) {
    log.warn(
      { markerFile, err: error },
      `the marker file cannot be written, so an empty data directory would found a new cluster: set ${markerVariable} to a writable path`,
    );
  }
}
