import {
  copyLocations,
  isSameLocation,
  localVolumeLocation,
  type PersistentVolume,
  type VolumeDirectory,
  volumeCopiesOf,
  volumeHistoryOf,
} from '@berth/api';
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
      copyLocations(volumeCopiesOf(volume)).filter(
        (each) => !isSameLocation(each, volumeHistoryOf(volume).conflict?.newer),
      ),
    ].flat(),
  );
  return new Set(locations.map(({ directory, nodeName }) => `${nodeName}/${directory}`));
}
