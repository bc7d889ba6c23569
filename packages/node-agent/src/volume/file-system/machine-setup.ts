import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { formatBytes } from '@berth/api';
import { messageOf, realWorld } from '@berth/world';
import { HostCommands } from '../../host/host-commands.ts';
import { diskSpace } from '../../node/host-facts.ts';
import { listNames } from '../files/agent-files.ts';
import { PodDirectories } from '../pod-directories.ts';
import { markerName, VolumeDisk } from '../volume-disk.ts';
import { checkNewTarget } from './conversion-plan.ts';
import { fileSystemType } from './file-system-facts.ts';
import { FileSystemJournal } from './file-system-journal.ts';
import { describePlace, isAt, isOwn } from './file-system-record.ts';
import { HostPlaces } from './host-places.ts';
import { hasReflinks } from './tree-commands.ts';

/** The ID of the conversion with which a new node gets its file system. */
const setupId = 'setup';

export interface MachineOptions {
  readonly dataDir: string;
  readonly machinePid?: number | undefined;
  /** Tests use another directory than `/etc`. */
  readonly etc?: string | undefined;
}

export interface SetupOptions extends MachineOptions {
  /** An empty disk. Without it, the volumes get a loop file. */
  readonly disk?: string | undefined;
  readonly usesSystemd: boolean;
}

export interface SetupResult {
  /** `in use`: the node is not new, or an administrator has set up its volumes. `unavailable` is only for a loop file. */
  readonly outcome: 'created' | 'present' | 'in use' | 'unavailable';
  /** Where the volumes are, or why they get no loop file. */
  readonly text: string;
  /** The disk that an earlier setup or conversion has formatted. */
  readonly disk?: string;
}

function placesOf({ dataDir, etc, machinePid }: MachineOptions, usesSystemd: boolean): HostPlaces {
  return new HostPlaces({ commands: new HostCommands(machinePid), dataDir, etc, usesSystemd });
}

/**
 * Gives the volumes of a new node a file system with reflinks. No agent may be running on a new node. It is a
 * conversion without data, so it can be repeated after an interruption. Rejects if the named disk cannot be used.
 */
export async function setUpVolumes(options: SetupOptions): Promise<SetupResult> {
  const { dataDir, disk } = options;
  const places = placesOf(options, options.usesSystemd);
  const { own, paths } = places;
  const journal = new FileSystemJournal(places, realWorld.clock);
  for (const path of [dataDir, paths.volumes])
    await mkdir(own(path), { recursive: true, mode: path === dataDir ? 0o755 : 0o700 });
  const hasRun = (await listNames(dataDir)).some((name) => name === 'identity' || name === 'node.json');
  if (!hasRun) await journal.removeOldData(setupId);
  const record = await places.read();
  const { current } = record;
  if (isOwn(current))
    return {
      outcome: 'present',
      text: describePlace(current, paths, 'current'),
      ...(current.kind === 'Disk' && { disk: current.device }),
    };
  const text = `${await fileSystemType(own(paths.volumes))} at ${paths.volumes}`;
  if (disk === undefined && (await hasReflinks(own(paths.volumes)))) return { outcome: 'present', text };
  if (hasRun || !(await isUnused(places))) return { outcome: 'in use', text };
  try {
    const { target } = await checkNewTarget(places, record, { disk, neededBytes: 0 });
    const directories = new PodDirectories({ root: own(''), dataDir, runtimeDir: '' });
    // From here on, no agent of any release starts a pod while the file system is not mounted.
    await new VolumeDisk(directories, realWorld.timers).mark();
    await journal.begin(setupId, { kind: 'Directory' }, target, 0);
    await journal.switchOver();
    await journal.removeOldData(setupId);
    const { totalBytes } = await diskSpace(own(paths.volumes));
    return { outcome: 'created', text: `${describePlace(target, paths, 'current')} with ${formatBytes(totalBytes)}` };
  } catch (error) {
    await journal.abandon();
    if (disk !== undefined) throw error;
    return { outcome: 'unavailable', text: messageOf(error) };
  }
}

/** For the agent's flag `--loop-file`. */
export async function requireLoopFile({ dataDir, machinePid }: MachineOptions): Promise<void> {
  const { outcome, text } = await setUpVolumes({ dataDir, machinePid, usesSystemd: false });
  if (outcome === 'unavailable') throw new Error(`--loop-file is not possible: ${text}`);
}

async function isUnused(places: HostPlaces): Promise<boolean> {
  const { own, paths, scripts } = places;
  const { hasMarker, hasOldDirectory, isMounted } = await places.observe();
  const isLink = (await scripts.run('[ ! -L "$1" ] || echo link', paths.volumes)) !== '';
  // The disk of an administrator may be missing at the moment.
  const isExpected =
    (await places.boot.fstabLine()) !== '' ||
    (!hasMarker && (await places.exists(join(paths.dataDir, 'volumes-marked'))));
  const isEmpty = (await listNames(own(paths.volumes))).every((name) => name === markerName);
  return isEmpty && !isMounted && !isLink && !isExpected && !hasOldDirectory;
}

/**
 * Unmounts what Berth has mounted, so that the data directory can be deleted, and removes its units. An agent mounts it
 * again. `emptiesDisk` deletes the volumes on a disk, which are not in the data directory. No pod may be running.
 */
export async function releaseVolumes(options: MachineOptions & { readonly emptiesDisk?: boolean }): Promise<void> {
  const places = placesOf(options, false);
  const record = await places.read();
  const { conversion, current } = record;
  if (conversion !== undefined) await places.closeCopy();
  const own = [current, conversion?.step === 'switching' ? conversion.target : undefined].find(isOwn);
  if (own === undefined) return;
  if (options.emptiesDisk === true && own.kind === 'Disk' && isAt(own, await places.observe(), record))
    await places.scripts.runIsolated('find "$1" -xdev -mindepth 1 -delete', [places.paths.volumes], {});
  await places.detach(own);
  await places.mountAtBoot({ kind: 'Directory' });
}
