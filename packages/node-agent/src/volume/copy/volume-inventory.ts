import { join } from 'node:path';
import { checkDnsSubdomain, formatTime, type VolumeDirectory } from '@berth/api';
import type { HostCommands } from '../../host/host-commands.ts';
import { listNames, readText } from '../files/agent-files.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { readRecord } from '../records/directory-records.ts';
import { deletedMsOf, isData, lastVolumeOf, volumeRetentionMsDefault } from '../records/directory-rules.ts';

/** The directories in this node's volume directory, for `berth volume list`. `only` selects one, without its size. */
export async function volumeInventory(
  commands: Pick<HostCommands, 'runOnHost'>,
  directories: PodDirectories,
  {
    only,
    retentionMs = volumeRetentionMsDefault,
  }: { readonly only?: string | undefined; readonly retentionMs?: number } = {},
): Promise<readonly VolumeDirectory[]> {
  const names = (await listNames(directories.own(directories.persistent))).filter(
    (name) => checkDnsSubdomain(name) === undefined && (only ?? name) === name,
  );
  if (names.length === 0) return [];
  // Files that disappear meanwhile are no reason to fail.
  const command = [
    '-c',
    'timeout 20 du -s -k -x -- "$@" 2>/dev/null || true',
    'sh',
    ...names.map((name) => directories.persistentVolume(name)),
  ];
  const lines = only === undefined ? (await commands.runOnHost('sh', command).catch(() => '')).split('\n') : [];
  const inventory: VolumeDirectory[] = [];
  for (const directory of names) {
    const line = lines.find((each) => each.endsWith(`/${directory}`));
    const claim = (await readText(directories.own(join(directories.persistent, '.claims', directory))))?.trim();
    const record = await readRecord(directories, directory);
    const replacedMs = isData(record) ? record.replacedMs : undefined;
    const [deletedMs, volumeUid] = [deletedMsOf(record), lastVolumeOf(record)];
    inventory.push({
      directory,
      ...(line !== undefined && { usedBytes: Number.parseInt(line, 10) * 1024 }),
      ...(claim !== undefined && { claim }),
      ...(record?.state === 'incomplete' && { isIncomplete: true }),
      ...(record?.state === 'abandoned' && { isAbandoned: true }),
      ...(replacedMs !== undefined && { keptUntil: formatTime(replacedMs + retentionMs) }),
      ...(deletedMs !== undefined && { deletedAt: formatTime(deletedMs) }),
      ...(volumeUid !== undefined && { volumeUid }),
    });
  }
  return inventory;
}
