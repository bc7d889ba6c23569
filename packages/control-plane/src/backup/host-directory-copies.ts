import {
  type ApiObject,
  type Container,
  excludedMountsAnnotation,
  isWithin,
  type PersistentVolumeClaim,
  type PodSpec,
  parseExcludedMounts,
} from '@berth/api';
import {
  awaitsRestore,
  hostDirectoriesAnnotation,
  hostDirectoriesOf,
  mountSource,
  normalHostPath,
  outermostPaths,
  parseHostDirectories,
  restoreFromAnnotation,
  restoreSourceOf,
  savedHostDirectory,
} from '@berth/api/backup';
import { copiedPartName } from '@berth/api/stack';
import type { SavedVolume } from './backup-catalog.ts';

interface SavedData {
  readonly objects: readonly ApiObject[];
  readonly volumes: readonly SavedVolume[];
}

interface Destination {
  readonly namespace: string;
  readonly into: string;
  readonly claim: { readonly from: string; readonly to: string } | undefined;
}

/**
 * A copy in another namespace or under another name gets its host directories beside those of the source, and its
 * claims and pods name these. Its other host paths become read-only, so that nothing of it writes to the source's files.
 */
export function withOwnHostDirectories(saved: SavedData, { claim, into, namespace }: Destination): SavedData {
  const isRenamed = claim?.from !== claim?.to;
  if (into === namespace && !isRenamed) return saved;
  const suffix = `.copy-${into}${isRenamed ? `.${claim?.to}` : ''}`;
  const roots = outermostPaths([
    ...saved.objects.flatMap(hostDirectoriesOf),
    ...saved.volumes.flatMap(({ hostDirectories = [] }) => hostDirectories.map(({ path }) => path)),
  ]);
  const moved = (given: string): string => {
    const path = normalHostPath(given);
    const root = roots.find((each) => isWithin(each, path));
    return root === undefined ? given : root + suffix + path.slice(root.length);
  };
  // Pod specs are at different depths in workloads and their revisions.
  const objects = JSON.parse(JSON.stringify(saved.objects), (key, value) => {
    if (key === hostDirectoriesAnnotation && typeof value === 'string')
      return JSON.stringify(parseHostDirectories(value)?.map(moved));
    if (key === excludedMountsAnnotation && typeof value === 'string')
      return JSON.stringify(parseExcludedMounts(value)?.map(moved));
    if (Array.isArray(value?.containers)) return withReadOnlySources(value, roots.map(moved));
    return key === 'hostPath' && typeof value?.path === 'string' ? { ...value, path: moved(value.path) } : value;
  });
  const volumes = saved.volumes.map(({ hostDirectories, ...volume }) => ({
    ...volume,
    ...(hostDirectories && { hostDirectories: hostDirectories.map((copy) => ({ ...copy, path: moved(copy.path) })) }),
  }));
  return { objects, volumes };
}

function withReadOnlySources(spec: PodSpec, own: readonly string[]): PodSpec {
  const withMounts = ({ volumeMounts, ...container }: Container): Container => {
    const mounts = volumeMounts?.map((mount) => {
      const volume = spec.volumes?.find(({ name }) => name === mount.name);
      const path = volume?.hostPath && mountSource(volume, mount.subPath);
      return path === undefined || own.some((each) => isWithin(each, path)) ? mount : { ...mount, readOnly: true };
    });
    return { ...container, ...(mounts && { volumeMounts: mounts }) };
  };
  const { containers, initContainers, volumes } = spec;
  if (!Array.isArray(volumes)) return spec;
  const init = initContainers && { initContainers: initContainers.map(withMounts) };
  return { ...spec, containers: containers.map(withMounts), ...init };
}

/** A StackCopy gets each host directory in a claim, which is erased with it. */
export function withDirectoryClaims({ objects, volumes }: SavedData): SavedData {
  const all = volumes.flatMap(({ hostDirectories = [], ...volume }) => [
    volume,
    ...hostDirectories.map(({ bytes, path, snapshot }) => ({
      ...volume,
      ...{ bytes, snapshot, claim: copiedPartName(path), directory: savedHostDirectory },
    })),
  ]);
  return { objects, volumes: [...new Map(all.map((each) => [each.claim, each])).values()] };
}

/** Without `--replace`, existing claims keep their data, also a directory that they share with a missing claim. */
export function withoutKeptDirectories(
  { hostDirectories = [], ...volume }: SavedVolume,
  kept: readonly PersistentVolumeClaim[],
): SavedVolume {
  const paths = kept.filter((claim) => !awaitsRestore(claim)).flatMap(hostDirectoriesOf);
  const rest = hostDirectories.filter(
    ({ path }) => !paths.some((each) => isWithin(each, path) || isWithin(path, each)),
  );
  return rest.length === 0 ? volume : { ...volume, hostDirectories: rest };
}

/** A command that is repeated after an interruption continues the group of its first claims. */
export function unfinishedGroup(kept: readonly PersistentVolumeClaim[], backupUid: string): string | undefined {
  return kept
    .map(({ metadata }) => restoreSourceOf(metadata.annotations?.[restoreFromAnnotation]))
    .find((source) => source?.backupUid === backupUid && source.groupId !== undefined)?.groupId;
}
