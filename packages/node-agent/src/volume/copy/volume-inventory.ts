import { join } from 'node:path';
import { checkDnsSubdomain, type VolumeDirectory } from '@berth/api';
import type { HostCommands } from '../../host/host-commands.ts';
import { listNames, readText } from '../files/agent-files.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { copyStateOf } from './copy-records.ts';

/** The directories in this node's volume directory, for `berth volume list`. */
export async function volumeInventory(
  commands: Pick<HostCommands, 'runOnHost'>,
  directories: PodDirectories,
): Promise<readonly VolumeDirectory[]> {
  const names = (await listNames(directories.own(directories.persistent))).filter(
    (name) => checkDnsSubdomain(name) === undefined,
  );
  if (names.length === 0) return [];
  // Files that disappear meanwhile are no reason to fail.
  const command = [
    '-c',
    'timeout 20 du -s -k -x -- "$@" 2>/dev/null || true',
    'sh',
    ...names.map((name) => directories.persistentVolume(name)),
  ];
  const lines = (await commands.runOnHost('sh', command).catch(() => '')).split('\n');
  const inventory: VolumeDirectory[] = [];
  for (const directory of names) {
    const line = lines.find((each) => each.endsWith(`/${directory}`));
    const claim = (await readText(directories.own(join(directories.persistent, '.claims', directory))))?.trim();
    inventory.push({
      directory,
      ...(line !== undefined && { usedBytes: Number.parseInt(line, 10) * 1024 }),
      ...(claim !== undefined && { claim }),
      ...((await copyStateOf(directories, directory)) === 'incomplete' && { isIncomplete: true }),
    });
  }
  return inventory;
}
