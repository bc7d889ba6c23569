import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { savedHostDirectory } from '@berth/api/backup';
import { isSnapshotDirectory } from '@berth/api/volume-copy';
import type { HostCommands } from '../host/host-commands.ts';
import { hostOutput } from '../host/host-output.ts';
import { bindRealDirectory, copyArguments, requireWithoutLinks } from '../volume/file-system/tree-commands.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';

interface SnapshotPorts {
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly directories: PodDirectories;
}

/** A pod that mounts a parent can put links into the target, so the copy goes through a mount that follows none. */
const untrustedCopy = `
set -eu
target=$1
shift
mkdir -p "$target"
${bindRealDirectory('"$2"', '"$target"')}
${requireWithoutLinks('"$target"', 'the restore of a host directory')}
exec cp ${copyArguments.join(' ')} "$1" "$target/${savedHostDirectory}"
`;

/** Reads snapshots for restores. No pod can change one, so it needs no capture. A `place` is relative to `volumes`. */
export class SnapshotFiles {
  readonly #ports: SnapshotPorts;

  constructor(ports: SnapshotPorts) {
    this.#ports = ports;
  }

  async sizeOf(place: string, signal: AbortSignal): Promise<number> {
    return 1024 * Number.parseInt(await this.#run(['du', '-sk', this.#pathOf(place)], signal), 10);
  }

  /** Creates `target` in a directory that no pod can reach. */
  async copy(place: string, target: string, signal: AbortSignal): Promise<void> {
    await this.#copy(['cp', ...copyArguments], place, target, signal);
  }

  /** Creates the saved host directory inside `staging`. */
  async copyUntrusted(place: string, staging: string, signal: AbortSignal): Promise<void> {
    // Among the volumes, the mount point would count as an orphan.
    const mountPoint = join(dirname(this.#ports.directories.persistent), 'restore-mount');
    await this.#copy(['unshare', '--mount', 'sh', '-c', untrustedCopy, 'sh', mountPoint], place, staging, signal);
  }

  async #copy(command: readonly string[], place: string, target: string, signal: AbortSignal): Promise<void> {
    await this.#run([...command, this.#pathOf(place), target], signal);
    // A removal begins with a rename, so a snapshot that still exists was complete throughout the copy.
    await this.#run(['stat', this.#pathOf(place)], signal);
  }

  #run(command: readonly string[], signal: AbortSignal): Promise<string> {
    return text(hostOutput(this.#ports.commands, command, signal));
  }

  #pathOf(place: string): string {
    if (!isSnapshotDirectory(place.replace(/\/\d+$/, '')))
      throw new Error(`${JSON.stringify(place)} is not a snapshot`);
    return this.#ports.directories.persistentVolume(place);
  }
}
