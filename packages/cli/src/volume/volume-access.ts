import {
  conflictOf,
  directoryRoles,
  isSameLocation,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  provisionedName,
  type VolumeDirectory,
  volumeAccess,
} from '@berth/api';
import { copyLocations, copyStateOf } from '@berth/api/volume-copy';
import type { World } from '@berth/world';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface VolumeContext {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: Pick<World, 'clock' | 'timers'>;
}

export interface ClaimName {
  readonly namespace: string;
  readonly name: string;
}

export function claimPath({ name, namespace }: ClaimName): string {
  return `/api/v1/namespaces/${encodeURIComponent(namespace)}/persistentvolumeclaims/${encodeURIComponent(name)}`;
}

export async function itemsOf<T>(client: ApiClient, path: string): Promise<readonly T[]> {
  return (await client.json<{ readonly items: readonly T[] }>({ path })).items;
}

/** A `catch` handler that returns undefined for one HTTP status. */
export function ifStatus(code: number): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof ApiFailure && error.code === code)) throw error;
  };
}

/** Needs the permission `nodes/proxy`. */
export function directoriesOf(client: ApiClient, nodeName: string): Promise<readonly VolumeDirectory[]> {
  return client.json({ path: `/api/v1/nodes/${encodeURIComponent(nodeName)}/proxy/volumes` });
}

/** `NODE/DIRECTORY` of every copy of the volumes, except those that have newer data than their volume. */
export function knownDirectories(volumes: readonly PersistentVolume[]): ReadonlySet<string> {
  const locations = volumes.flatMap((volume) =>
    [
      localVolumeLocation(volume) ?? [],
      copyLocations(copyStateOf(volume)).filter(
        (each) => !isSameLocation(each, conflictOf(volumeAccess(volume))?.newer),
      ),
    ].flat(),
  );
  return new Set(locations.map(({ directory, nodeName }) => `${nodeName}/${directory}`));
}

/**
 * The UID of the claim that the directory was made for, if the given claim only has the same name as its last one.
 * Undefined also if the directory's name has no UID, as with the copies of an adopted volume.
 */
export function namesakeUid(
  { claim, directory }: VolumeDirectory,
  { metadata: { name, namespace, uid }, spec }: PersistentVolumeClaim,
): string | undefined {
  const volumeName = provisionedName(directory);
  // A retained volume keeps its name when a new claim is bound to it.
  if (claim !== `${namespace}/${name}` || volumeName === spec?.volumeName) return undefined;
  const madeFor = volumeName?.slice('pvc-'.length);
  return madeFor === uid ? undefined : madeFor;
}

/** Whether the directory has replaced data of a volume whose restore has not finished. */
export function isHeldByRestore(volumes: readonly PersistentVolume[], node: string, name: string): boolean {
  return volumes
    .flatMap(directoryRoles)
    .some(
      ({ directory, nodeName, role }) =>
        nodeName === node && directory === name && role.kind === 'former' && role.isHeld,
    );
}
