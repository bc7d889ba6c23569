import { given } from '@berth/api';
import { type BackupVolume, distinctCopies } from '@berth/api/backup';
import { parseSavedServers, type SavedContent } from '@berth/api/databases';
import type { Manifest, SavedVolume } from './backup-catalog.ts';
import { omissionsOf } from './backup-omissions.ts';
import type { ObjectFiles } from './saved-objects.ts';

export function manifestOf(
  { mounts, namespaces }: Pick<ObjectFiles, 'mounts' | 'namespaces'>,
  volumes: readonly BackupVolume[],
): Manifest {
  const stored = volumes.filter(({ state }) => state === 'Stored');
  return {
    version: 1,
    namespaces,
    volumes: stored.map(savedVolume),
    omissions: omissionsOf(mounts, stored),
    failed: volumes
      .filter(({ state }) => state !== 'Stored')
      .map(({ claim, claimUid, message = '', namespace, state }) => ({
        namespace,
        claim,
        ...(state === 'Failed' ? { claimUid, reason: message } : { reason: 'its copy was not finished' }),
      })),
  };
}

function savedVolume(volume: BackupVolume): SavedVolume {
  const { bytes = 0, claim, claimUid, directory = '', files = 0, namespace, node = '', snapshot = '' } = volume;
  const { consistency = 'Unknown', inconsistency = '' } = volume;
  const verdicts = {
    Consistent: { isConsistent: true },
    Inconsistent: { isConsistent: false, inconsistency },
    Unknown: {},
  };
  const host = given({
    hostDirectories: volume.hostDirectories,
    omittedPaths: volume.omittedPaths,
    isPin: volume.isPin,
    servers: volume.servers,
  });
  return { namespace, claim, claimUid, node, directory, snapshot, files, bytes, ...host, ...verdicts[consistency] };
}

/** The claims that are `Stored` or `Failed`. */
export function resultsIn({ failed, volumes }: Manifest): readonly BackupVolume[] {
  return [
    ...volumes.map(({ isConsistent, ...copy }): BackupVolume => {
      const known = isConsistent === true ? 'Consistent' : 'Inconsistent';
      return { ...copy, state: 'Stored', consistency: isConsistent === undefined ? 'Unknown' : known };
    }),
    ...failed.flatMap(({ claimUid, reason, ...claim }): BackupVolume[] =>
      claimUid === undefined ? [] : [{ ...claim, claimUid, state: 'Failed', message: reason }],
    ),
  ];
}

/** By claim or host path, what production had there. A volume without a record of its servers is left out. */
export function savedContents(volumes: readonly SavedVolume[]): Readonly<Record<string, SavedContent>> {
  return Object.fromEntries(
    volumes.flatMap(({ hostDirectories = [], ...volume }) => {
      const all = parseSavedServers(volume.servers);
      return [{ ...volume, path: undefined }, ...hostDirectories].flatMap(({ bytes, files, path }) => {
        const servers = all?.filter(({ hostPath }) => hostPath === path);
        return servers === undefined || files === undefined ? [] : [[path ?? volume.claim, { files, bytes, servers }]];
      });
    }),
  );
}

/** What counts as data: a shared directory once, and no claim that only pins a service. */
export function storedData(
  volumes: readonly Pick<BackupVolume, 'bytes' | 'hostDirectories' | 'isPin'>[],
): Readonly<Record<'bytes' | 'claims' | 'count', number>> & { readonly paths: readonly string[] } {
  const claims = volumes.filter(({ isPin }) => isPin !== true).length;
  const copies = distinctCopies(volumes);
  const bytes = [...volumes, ...copies].reduce((sum, each) => sum + (each.bytes ?? 0), 0);
  return { bytes, claims, count: claims + copies.length, paths: copies.map(({ path }) => path) };
}
