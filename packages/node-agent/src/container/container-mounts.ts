import { chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Container, Pod, Volume, VolumeMount } from '@berth/api';
import type { BindMount, DeviceMapping } from '../engine/container-spec.ts';
import { PodStepError } from '../pod/pod-ports.ts';
import type { MountTool } from '../volume/mount-tool.ts';
import { isMadeFromObjects, volumePath } from '../volume/pod-files.ts';
import type { PodFolders } from '../volume/pod-folders.ts';
import { openSubPath } from '../volume/sub-path.ts';
import { expandVariables } from './variable-expansion.ts';

const propagations: Readonly<Record<string, BindMount['propagation']>> = {
  None: 'rprivate',
  HostToContainer: 'rslave',
  Bidirectional: 'rshared',
};

export interface ContainerPlaces {
  readonly folders: PodFolders;
  readonly mounts: MountTool;
}

/** Everything that is mounted into a container: its volumes, and the files that carry the pod's name and the container's last words. */
export async function containerMounts(
  places: ContainerPlaces,
  pod: Pod,
  container: Container,
  attempt: number,
  environment: ReadonlyMap<string, string>,
): Promise<readonly BindMount[]> {
  const { folders } = places;
  const uid = pod.metadata.uid ?? '';
  const wishes = (container.volumeMounts ?? []).map((mount) => volumeWish(pod, mount, environment));
  const parts = join(folders.subPaths(uid, container.name), String(attempt));
  if (wishes.some(({ subPath }) => subPath !== '')) await forgetSubPaths(places, uid, container.name);
  const volumes: BindMount[] = [];
  for (const [index, wish] of wishes.entries()) {
    volumes.push(await volumeMount(places, pod, wish, join(parts, String(index))));
  }
  const taken = new Set(volumes.map(({ target }) => target));
  const identity = (['hosts', 'hostname', 'resolv.conf'] as const).map((file) => ({
    source: folders.identityFile(uid, file),
    target: `/etc/${file}`,
  }));
  const message = {
    source: await makeTerminationFile(folders, uid, container.name, attempt),
    target: container.terminationMessagePath ?? '/dev/termination-log',
  };
  const files = [...identity, message].filter(({ target }) => !taken.has(target));
  return [...volumes, ...files.map((file): BindMount => ({ ...file, readOnly: false, propagation: 'rprivate' }))];
}

/** The volumes that a container gets as block devices. */
export function blockDevices(
  folders: PodFolders,
  pod: Pod,
  { volumeDevices = [] }: Container,
): readonly DeviceMapping[] {
  return volumeDevices.map(({ devicePath, name }) => {
    const volume = pod.spec.volumes?.find((each) => each.name === name);
    if (volume === undefined || (volume.persistentVolumeClaim ?? volume.ephemeral) === undefined)
      throw configError(`volume "${name}" of the device ${devicePath} must be a claim of the pod`);
    return {
      source: volumePath(folders, pod, volume),
      target: join('/', devicePath),
      permissions: isReadOnly(volume) ? 'r' : 'rwm',
    };
  });
}

interface VolumeWish {
  readonly mount: VolumeMount;
  readonly volume: Volume;
  /** Empty for the whole volume. */
  readonly subPath: string;
}

function volumeWish(pod: Pod, mount: VolumeMount, environment: ReadonlyMap<string, string>): VolumeWish {
  const volume = pod.spec.volumes?.find(({ name }) => name === mount.name);
  if (volume === undefined)
    throw configError(`volume "${mount.name}" of the mount at ${mount.mountPath} does not exist`);
  return { mount, volume, subPath: mountedSubPath(mount, environment) };
}

async function volumeMount(
  places: ContainerPlaces,
  pod: Pod,
  { mount, volume, subPath }: VolumeWish,
  part: string,
): Promise<BindMount> {
  const root = volumePath(places.folders, pod, volume);
  const propagation = propagations[mount.mountPropagation ?? 'None'] ?? 'rprivate';
  if (subPath !== '') await mountSubPath(places, { volume: volume.name, root, subPath }, part, propagation);
  return {
    source: subPath === '' ? root : part,
    // Relative paths are taken from the root, as engines do.
    target: mount.mountPath.startsWith('/') ? mount.mountPath : `/${mount.mountPath}`,
    readOnly: mount.readOnly === true || isReadOnly(volume),
    propagation,
  };
}

function isReadOnly(volume: Volume): boolean {
  return (volume.persistentVolumeClaim ?? volume.nfs ?? volume.csi)?.readOnly === true || isMadeFromObjects(volume);
}

/** What is opened is what is mounted at `target`: the engine is never told a name that the pod can change. */
async function mountSubPath(
  { folders, mounts }: ContainerPlaces,
  wish: { readonly volume: string; readonly root: string; readonly subPath: string },
  target: string,
  propagation: BindMount['propagation'],
): Promise<void> {
  await using found = await openSubPath({ ...wish, ownRoot: folders.own(wish.root) });
  const own = folders.own(target);
  if ((await found.stat()).isDirectory()) {
    await mkdir(own, { recursive: true });
  } else {
    await mkdir(dirname(own), { recursive: true });
    await writeFile(own, '');
  }
  await mounts.mountOpen(found.fd, target, propagation);
}

/** The parts of volumes that earlier runs saw. */
async function forgetSubPaths({ folders, mounts }: ContainerPlaces, uid: string, container: string): Promise<void> {
  const path = folders.subPaths(uid, container);
  await mounts.unmountBelow(path);
  await rm(folders.own(path), { recursive: true, force: true });
}

function mountedSubPath({ subPath, subPathExpr, name }: VolumeMount, environment: ReadonlyMap<string, string>): string {
  if (subPathExpr === undefined || subPathExpr === '') return checkSubPath(subPath ?? '', name);
  const missing: string[] = [];
  const expanded = expandVariables(subPathExpr, (variable) => {
    if (!environment.has(variable)) missing.push(variable);
    return environment.get(variable);
  });
  if (missing.length > 0)
    throw configError(`failed to expand subPathExpr of volume "${name}": missing ${missing.join(', ')}`);
  return checkSubPath(expanded, name);
}

function checkSubPath(subPath: string, volume: string): string {
  if (subPath.startsWith('/') || subPath.split('/').includes('..')) {
    throw configError(
      `subPath ${JSON.stringify(subPath)} of volume "${volume}" must be relative and must not contain ".."`,
    );
  }
  return subPath;
}

/** One file for each run, so that a run cannot be blamed for what another one wrote. */
async function makeTerminationFile(
  folders: PodFolders,
  uid: string,
  container: string,
  attempt: number,
): Promise<string> {
  const path = folders.terminationFile(uid, container, attempt);
  await mkdir(dirname(folders.own(path)), { recursive: true });
  await writeFile(folders.own(path), '', { flag: 'a' });
  // Whatever user the program runs as must be able to write it.
  await chmod(folders.own(path), 0o666);
  return path;
}

function configError(message: string): PodStepError {
  return new PodStepError('CreateContainerConfigError', message);
}
