import { posix } from 'node:path';
import { type ApiObject, isWithin, type PodSpec, valuesAtFields } from '@berth/api';
import { normalHostPath, savedFileName, savedHostDirectory } from '@berth/api/backup';
import { stackLabel } from '@berth/api/stack';
import type { SavedVolume } from './backup-catalog.ts';

/** A mount of a service's container, as the service had it at the time of a backup. */
export interface SavedMount {
  /** In the container. */
  readonly path: string;
  /** The claim that it mounts, if any. */
  readonly claim: string | undefined;
  /** Absent if the backup lacks its files. */
  readonly copy?: MountCopy;
}

export interface MountCopy {
  readonly volume: SavedVolume;
  readonly snapshot: string;
  /** The absolute path in that snapshot. */
  readonly path: string;
  /** Set for the copy of a host directory. */
  readonly hostPath?: string;
}

/** By the name of each service of the stack. `objects` and `volumes` are those of its namespace. */
export function savedMounts(
  objects: readonly ApiObject[],
  volumes: readonly SavedVolume[],
  stack: string,
): ReadonlyMap<string, readonly SavedMount[]> {
  const specs = objects
    .filter(({ metadata }) => metadata.labels?.[stackLabel] === stack && !metadata.ownerReferences?.length)
    // The Job of a single run can have other mounts than its service.
    .toSorted((a, b) => Number(b.kind === 'Job') - Number(a.kind === 'Job'))
    .flatMap((object) =>
      ['spec.template.spec', 'spec.jobTemplate.spec.template.spec'].flatMap(
        (field) => valuesAtFields(object, field) as readonly PodSpec[],
      ),
    );
  return new Map(
    specs.flatMap((spec) =>
      spec.containers.map(({ name, volumeMounts = [] }) => {
        const mounts = volumeMounts.map(({ mountPath, name: source, subPath = '' }): SavedMount => {
          const { hostPath, persistentVolumeClaim } = spec.volumes?.find((each) => each.name === source) ?? {};
          const claim = persistentVolumeClaim?.claimName;
          const copy = hostPath
            ? hostCopy(volumes, normalHostPath(`${hostPath.path}/${subPath}`))
            : claimCopy(volumes, claim, subPath);
          return { path: normalHostPath(mountPath), claim, ...(copy && { copy }) };
        });
        return [name, mounts] as const;
      }),
    ),
  );
}

function claimCopy(volumes: readonly SavedVolume[], claim: string | undefined, subPath: string): MountCopy | undefined {
  const volume = volumes.find((each) => each.claim === claim && each.isPin !== true);
  return volume && { volume, snapshot: volume.snapshot, path: posix.resolve('/', volume.directory, subPath) };
}

function hostCopy(volumes: readonly SavedVolume[], path: string): MountCopy | undefined {
  for (const volume of volumes)
    for (const { isFile, path: hostPath, snapshot } of volume.hostDirectories ?? [])
      if (isWithin(hostPath, path)) {
        const rest = isFile ? `/${savedFileName}` : path.slice(hostPath.length);
        return { volume, snapshot, hostPath, path: `/${savedHostDirectory}${rest}` };
      }
  return undefined;
}

/** The innermost mount that contains the path. */
export function mountAt(mounts: readonly SavedMount[], path: string): SavedMount | undefined {
  return mounts.filter((each) => isWithin(each.path, path)).toSorted((a, b) => b.path.length - a.path.length)[0];
}
