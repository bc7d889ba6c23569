import { resolve } from 'node:path';
import type { Logger } from 'pino';
import { readFileIfPresent, writeSecretFile } from '../pki/secret-file.ts';

/** The environment variable that overrides the path of the marker file. */
export const markerVariable = 'BERTH_MARKER_FILE';

/**
 * The path of the marker file, which lies outside the data directory and records that a server has used it. With a
 * marker, an empty directory means a missing disk and not a new cluster. The default directory's marker is on the root
 * disk.
 */
export function markerFileOf(dataDir: string): string {
  const path = resolve(dataDir);
  return path === '/var/lib/berth/server' ? '/etc/berth/server.marker' : `${path}.marker`;
}

/** Call before bootstrapping a cluster in `dataDir`. Throws if a server has run there before. */
export async function assertNoMarker(markerFile: string | undefined, dataDir: string): Promise<void> {
  const text = markerFile === undefined ? undefined : await readFileIfPresent(markerFile);
  if (text === undefined) return;
  throw new Error(
    `${dataDir} holds no cluster, but ${markerFile} says that one has run here (${text.trim()}). If the disk is not mounted, mount it. ` +
      'If the data is lost, join the other servers with --join, or run "berth snapshot restore". ' +
      `To create a new, empty cluster, delete ${markerFile}`,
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
      `the marker file cannot be written, so an empty data directory would create a new cluster: set ${markerVariable} to a writable path`,
    );
  }
}
