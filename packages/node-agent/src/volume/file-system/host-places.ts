import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { formatBytes } from '@berth/api';
import { writeFileAtomically } from '@berth/world';
import type { HostCommands } from '../../host/host-commands.ts';
import { undefinedIfMissing } from '../../host/missing-file.ts';
import { type DiskSpace, diskSpace } from '../../node/host-facts.ts';
import { readText } from '../files/agent-files.ts';
import { markerName } from '../volume-disk.ts';
import { BootMount, mountFields } from './boot-mount.ts';
import { requireEmptyDisk } from './empty-disk.ts';
import type { Places } from './file-system-journal.ts';
import {
  emptyRecord,
  type FileSystemPaths,
  type FileSystemRecord,
  fileSystemPaths,
  type Observation,
  type OwnPlace,
  type VolumePlace,
} from './file-system-record.ts';
import { HostScripts } from './host-script.ts';
import { tuneScript } from './loop-file.ts';
import { firstSizeBytes, growableBytes, outerReserveBytes } from './loop-size.ts';
import { xfsOptions } from './xfs-options.ts';

/** Unlike `mountpoint`, findmnt reads only the mount table. */
const isMounted = 'is_mounted() { findmnt -M "$1" >/dev/null; }';

/** A loop device is released shortly after its unmount, and udev names a new file system shortly after mkfs. */
const mountScript = `${isMounted}
mkdir -p -m 700 "$1"
for attempt in 1 2 3 4 5; do
  is_mounted "$1" && exit 0
  [ $attempt = 1 ] || sleep 0.3
  error=$(mount -t "$3" -o "$4" -- "$2" "$1" 2>&1) || true
done
is_mounted "$1" || { echo "$2 cannot be mounted: $error" >&2; exit 1; }`;

/** The mount may still be busy for a moment with a process that was killed. */
const closeScript = `${isMounted}
for attempt in $(seq 50); do
  is_mounted "$1" || break
  error=$(umount "$1" 2>&1) || sleep 0.2
done
! is_mounted "$1" || { echo "$error" >&2; exit 1; }
[ ! -d "$1" ] || rmdir "$1"`;

/** blkid reads the device itself, because its cache and udev's may be older than the file system. */
const observeScript = `found=$(findmnt -n -v -o FSTYPE,SOURCE -M "$1" | tail -n 1)
case $found in
  '') ;;
  xfs\\ *) echo "mounted $(blkid -p -s UUID -o value \${found#xfs})" ;;
  *) echo mounted ;;
esac`;

export interface HostPlacesOptions {
  readonly commands: Pick<HostCommands, 'filePrefix' | 'startOnHost'>;
  readonly dataDir: string;
  readonly usesSystemd: boolean;
  /** Tests use another directory. */
  readonly etc?: string | undefined;
}

/** The places of the volumes on a real machine. */
export class HostPlaces implements Places {
  readonly paths: FileSystemPaths;
  readonly scripts: HostScripts;
  readonly boot: BootMount;
  readonly own: (path: string) => string;

  constructor({ commands, dataDir, etc = '/etc', usesSystemd }: HostPlacesOptions) {
    this.paths = fileSystemPaths(dataDir);
    this.scripts = new HostScripts(commands, dataDir);
    this.own = (path) => commands.filePrefix + path;
    this.boot = new BootMount({ scripts: this.scripts, paths: this.paths, own: this.own, etc, usesSystemd });
  }

  async read(): Promise<FileSystemRecord> {
    if (!(await this.exists(this.paths.record))) return emptyRecord;
    await this.scripts.settle();
    return JSON.parse((await readText(this.own(this.paths.record))) ?? '') as FileSystemRecord;
  }

  write(record: FileSystemRecord): Promise<void> {
    return writeFileAtomically(this.own(this.paths.record), `${JSON.stringify(record, undefined, 2)}\n`, {
      durable: true,
    });
  }

  async exists(path: string): Promise<boolean> {
    return (await lstat(this.own(path)).catch(undefinedIfMissing)) !== undefined;
  }

  async observe(): Promise<Observation> {
    const { oldDirectory, volumes } = this.paths;
    const [state, uuid] = (await this.scripts.run(observeScript, volumes)).split(' ');
    return {
      isMounted: state === 'mounted',
      uuid,
      hasMarker: await this.exists(join(volumes, markerName)),
      hasOldDirectory: await this.exists(oldDirectory),
    };
  }

  async create(place: OwnPlace, neededBytes: number): Promise<void> {
    const usage = await this.scripts.run('mkfs.xfs 2>&1 || true');
    if (place.kind === 'Disk') {
      const { device, uuid } = place;
      const found = await requireEmptyDisk(this.scripts, { device, ownPath: this.own(device), ownUuid: uuid });
      // Without -f, mkfs.xfs itself refuses a disk that has got a signature since.
      const overwrite = found.signatures.length > 0 ? ['-f'] : [];
      await this.scripts.run('mkfs.xfs "$@"', ...overwrite, ...xfsOptions(usage, uuid), device);
    } else {
      const { loopFile } = this.paths;
      const outer = await diskSpace(this.own(this.paths.dataDir));
      const sizeBytes = loopSizeFor(outer, neededBytes, this.paths);
      await this.scripts.run('umask 077; set -C; : >"$1"; fallocate -l "$2" "$1"', loopFile, String(sizeBytes));
      const options = xfsOptions(usage, place.uuid, { sizeBytes, diskBytes: outer.totalBytes });
      await this.scripts.run('mkfs.xfs "$@"', ...options, loopFile);
    }
    await this.#mount(place, this.paths.copyMount);
    await this.scripts.run('umask 077; chmod 700 "$1"; : >"$1/$2"; sync -f "$1"', this.paths.copyMount, markerName);
  }

  /** Resolves with the path at which the volumes are copied into this place. */
  async openCopy(place: VolumePlace): Promise<string> {
    const path = place.kind === 'Directory' ? this.paths.oldDirectory : this.paths.copyMount;
    if (place.kind !== 'Directory') await this.#mount(place, path);
    // rsync deletes everything else there, so it must be the right file system.
    if (!(await this.exists(join(path, markerName)))) throw new Error(`${path} does not have the file ${markerName}`);
    return path;
  }

  async closeCopy(): Promise<void> {
    await this.scripts.run(closeScript, this.paths.copyMount);
  }

  async detach(place: VolumePlace): Promise<void> {
    const { dataDir, oldDirectory, volumes } = this.paths;
    // The unmount is lazy, because a shell or a measurement of sizes may have the directory open.
    const script =
      place.kind === 'Directory'
        ? '[ -e "$2" ] || mv -T "$1" "$2"; mkdir -p -m 700 "$1"; sync "$3"'
        : `${isMounted}\n! is_mounted "$1" || { sync -f "$1" || true; umount --lazy "$1"; }`;
    await this.scripts.run(script, volumes, oldDirectory, dataDir);
  }

  async attach(place: VolumePlace): Promise<void> {
    const { dataDir, oldDirectory, volumes } = this.paths;
    // A rename replaces a directory only if it is empty.
    if (place.kind === 'Directory')
      await this.scripts.run('mv -T "$2" "$1"; sync "$3"', volumes, oldDirectory, dataDir);
    else await this.#mount(place, volumes);
  }

  mountAtBoot(place: VolumePlace): Promise<void> {
    return this.boot.apply(place);
  }

  async erase({ kind }: VolumePlace): Promise<void> {
    const { loopFile, oldDirectory } = this.paths;
    if (kind !== 'Directory' && kind !== 'LoopFile') return;
    const path = kind === 'Directory' ? oldDirectory : loopFile;
    await this.scripts.runIsolated('rm -rf --one-file-system "$1"; sync "$(dirname "$1")"', [path], {});
  }

  async #mount(place: Exclude<VolumePlace, { kind: 'Directory' }>, point: string): Promise<void> {
    const { options, source, type } = mountFields(place, this.paths);
    await this.scripts.run(mountScript, point, source, type, options);
    if (place.kind === 'LoopFile') await this.scripts.run(tuneScript, point);
  }
}

/** Throws if the disk has no room for the loop file. */
export function loopSizeFor(outer: DiskSpace, neededBytes: number, { dataDir }: FileSystemPaths): number {
  const sizeBytes = firstSizeBytes(outer, neededBytes);
  if (sizeBytes !== undefined) return sizeBytes;
  const missing = formatBytes(
    neededBytes + 2 ** 30 - growableBytes(outer) + Math.max(0, outerReserveBytes(outer) - outer.freeBytes),
  );
  throw new Error(
    `${dataDir} has ${formatBytes(outer.freeBytes)} free and keeps ${formatBytes(outerReserveBytes(outer))} for images and logs, so a loop file needs ${missing} more: free that space, or use a second disk`,
  );
}
