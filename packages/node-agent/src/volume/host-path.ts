import { dirname } from 'node:path';
import type { HostPathVolumeSource } from '@berth/api';
import type { FileKind, VolumeAccess } from './files/volume-operations.ts';
import type { PodDirectories } from './pod-directories.ts';
import { mountError } from './volume-payload.ts';

const wantedKind: Readonly<Record<string, FileKind>> = {
  Directory: 'directory',
  DirectoryOrCreate: 'directory',
  File: 'file',
  FileOrCreate: 'file',
  Socket: 'socket',
  CharDevice: 'character device',
  BlockDevice: 'block device',
};

/**
 * Creates or checks a host path according to its type. Without a type, a missing directory is created, as Docker does.
 */
export async function prepareHostPath(
  { access, directories }: { readonly access: VolumeAccess; readonly directories: PodDirectories },
  volume: string,
  source: HostPathVolumeSource,
): Promise<void> {
  const { path, type = '' } = source;
  const own = directories.own(path);
  const kindOf = async (ownPath: string) => (await access.run('inspect', ownPath))?.kind;
  const found = await kindOf(own);
  if (found === undefined) {
    if (type === '' || type === 'DirectoryOrCreate') return await access.run('create', own, { kind: 'directory' });
    if (type === 'FileOrCreate' && (await kindOf(dirname(own))) === 'directory')
      return await access.run('create', own, { kind: 'file' });
  }
  const wanted = wantedKind[type];
  if (wanted === undefined || wanted === found) return;
  throw mountError(volume, `hostPath type check failed: ${path} is not a ${wanted}`);
}
