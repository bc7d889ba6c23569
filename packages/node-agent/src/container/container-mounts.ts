import { join, relative } from 'node:path';
import {
  type Container,
  engineSettingsKey,
  localVolumeLocation,
  type Pod,
  podClaims,
  type Volume,
  type VolumeMount,
} from '@berth/api';
import type { BindMount, DeviceMapping } from '../engine/container-spec.ts';
import { messageOf } from '../engine/engine-error.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import { expandVariables } from '../pod-spec/variable-expansion.ts';
import { bindMount, type VolumeTools } from '../volume/bind-mount.ts';
import { writeInPlace } from '../volume/files/agent-files.ts';
import { removeTree } from '../volume/files/remove-tree.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import { isMadeFromObjects, volumePath } from '../volume/pod-files.ts';
import { isMounted } from '../volume/volume-mounter.ts';

const propagations: Readonly<Record<string, BindMount['propagation']>> = {
  None: 'rprivate',
  HostToContainer: 'rslave',
  Bidirectional: 'rshared',
};

/**
 * All mounts of a container: its volumes, the hosts, hostname and resolv.conf files, and the termination message file.
 */
export async function containerMounts(
  tools: VolumeTools,
  pod: Pod,
  container: Container,
  attempt: number,
  environment: ReadonlyMap<string, string>,
): Promise<readonly BindMount[]> {
  const { directories } = tools;
  const uid = pod.metadata.uid ?? '';
  const resolvedMounts = (container.volumeMounts ?? []).map((mount) => resolveMount(pod, mount, environment));
  const parts = join(directories.subPaths(uid, container.name), String(attempt));
  if (resolvedMounts.some(({ subPath }) => subPath !== '')) await removeSubPaths(tools, uid, container.name);
  const volumes: BindMount[] = [];
  for (const [index, resolved] of resolvedMounts.entries()) {
    volumes.push(await volumeMount(tools, pod, resolved, join(parts, String(index))));
  }
  const taken = new Set(volumes.map(({ target }) => target));
  const identity = (['hosts', 'hostname', 'resolv.conf'] as const).map((file) => ({
    source: directories.identityFile(uid, file),
    target: `/etc/${file}`,
  }));
  const message = {
    source: await makeTerminationFile(directories, uid, container.name, attempt),
    target: container.terminationMessagePath ?? '/dev/termination-log',
  };
  const files = [...identity, message].filter(({ target }) => !taken.has(target));
  const all = [...volumes, ...files.map((file): BindMount => ({ ...file, readOnly: false, propagation: 'rprivate' }))];
  for (const mount of all) await makeNestedMountPoint(tools, pod, resolvedMounts, mount);
  return all;
}

/**
 * The runtime creates mount points itself, but it cannot do so in the read-only volumes that the agent writes, such as a
 * ConfigMap at `/etc/app` with a Secret at `/etc/app/tls`.
 */
async function makeNestedMountPoint(
  { access, directories }: VolumeTools,
  pod: Pod,
  resolvedMounts: readonly ResolvedMount[],
  { source, target }: BindMount,
): Promise<void> {
  const [parent] = resolvedMounts
    .map((resolved) => ({ ...resolved, below: relative(mountTarget(resolved.mount), target) }))
    .filter(({ below }) => below !== '' && below.split('/')[0] !== '..')
    .sort((a, b) => a.below.length - b.below.length);
  if (parent === undefined || !isMadeFromObjects(parent.volume)) return;
  const root = volumePath(directories, pod, parent.volume);
  const create = (await access.run('inspect', directories.own(source)))?.kind === 'directory' ? 'directory' : 'file';
  const request = { root, subPath: join(parent.subPath, parent.below), create } as const;
  await access
    .run('pin', directories.own(root), request, async () => undefined)
    .catch((error: unknown) => {
      throw configError(`the mount point ${target} in volume "${parent.volume.name}" ${messageOf(error)}`);
    });
}

/** A relative path is taken from the root, as engines do. */
function mountTarget({ mountPath }: VolumeMount): string {
  return mountPath.startsWith('/') ? mountPath : `/${mountPath}`;
}

/**
 * Checks the mounts that the pod's engine annotation calls devices. Docker grants access to every device node in such
 * a directory, and a container can create nodes in any volume that it can write. So only `hostPath` volumes qualify.
 */
export function checkDeviceVolumes(pod: Pod, container: Container, devices: readonly string[]): void {
  for (const mount of container.volumeMounts ?? []) {
    const volume = pod.spec.volumes?.find(({ name }) => name === mount.name);
    if (devices.includes(mountTarget(mount)) && volume?.hostPath === undefined)
      throw configError(
        `annotation ${engineSettingsKey(container.name)}: "devices" names ${mount.mountPath}, which must be the mount of a hostPath volume, but volume "${mount.name}" is of another kind`,
      );
  }
}

/** The targets of the mounts that become recursively read-only. An older Docker would ignore the option. */
export function recursiveTargets(
  { volumeMounts = [] }: Container,
  { isSupported }: { readonly isSupported: boolean },
): readonly string[] {
  if (isSupported)
    return volumeMounts
      .filter(({ recursiveReadOnly = 'Disabled' }) => recursiveReadOnly !== 'Disabled')
      .map(mountTarget);
  const required = volumeMounts.find(({ recursiveReadOnly }) => recursiveReadOnly === 'Enabled');
  if (required === undefined) return [];
  throw configError(
    `the mount at ${required.mountPath} has recursiveReadOnly: Enabled, which this node does not support: it needs Docker 25, Linux 5.12 and runc 1.1 or later. Upgrade the node, or use IfPossible`,
  );
}

/** Whether the agent created what is mounted at `target`, as opposed to a host path or a network volume. */
export function isAgentOwned(pod: Pod, container: Container, target: string, config: ConfigView): boolean {
  const name = container.volumeMounts?.find((mount) => mountTarget(mount) === target)?.name;
  const volume = pod.spec.volumes?.find((each) => each.name === name);
  if (volume === undefined || !isMounted(volume)) return volume?.hostPath === undefined;
  const claimName = podClaims(pod).find((each) => each.volume === name)?.name ?? '';
  const { volumeName = '' } = config.get('PersistentVolumeClaim', pod.metadata.namespace ?? '', claimName)?.spec ?? {};
  const persistent = config.get('PersistentVolume', '', volumeName);
  return persistent !== undefined && localVolumeLocation(persistent) !== undefined;
}

/** The volumes that a container gets as block devices. */
export function blockDevices(
  { access, directories }: VolumeTools,
  pod: Pod,
  { volumeDevices = [] }: Container,
): Promise<readonly DeviceMapping[]> {
  const deviceOf = async ({ devicePath, name }: (typeof volumeDevices)[number]): Promise<DeviceMapping> => {
    const volume = pod.spec.volumes?.find((each) => each.name === name);
    if (volume === undefined || (volume.persistentVolumeClaim ?? volume.ephemeral) === undefined)
      throw configError(`volume "${name}" of the device ${devicePath} must be a claim of the pod`);
    const source = volumePath(directories, pod, volume);
    // An ephemeral container is added after the volume was mounted and its mode was checked.
    if ((await access.run('inspect', directories.own(source)))?.kind === 'directory')
      throw configError(`volume "${name}" of the device ${devicePath} must have volumeMode Block, found Filesystem`);
    return { source, target: join('/', devicePath), permissions: isReadOnly(volume) ? 'r' : 'rwm' };
  };
  return Promise.all(volumeDevices.map(deviceOf));
}

interface ResolvedMount {
  readonly mount: VolumeMount;
  readonly volume: Volume;
  /** Empty for the whole volume. */
  readonly subPath: string;
}

function resolveMount(pod: Pod, mount: VolumeMount, environment: ReadonlyMap<string, string>): ResolvedMount {
  const volume = pod.spec.volumes?.find(({ name }) => name === mount.name);
  if (volume === undefined)
    throw configError(`volume "${mount.name}" of the mount at ${mount.mountPath} does not exist`);
  return { mount, volume, subPath: mountedSubPath(mount, environment) };
}

async function volumeMount(
  tools: VolumeTools,
  pod: Pod,
  { mount, volume, subPath }: ResolvedMount,
  part: string,
): Promise<BindMount> {
  const root = volumePath(tools.directories, pod, volume);
  const propagation = propagations[mount.mountPropagation ?? 'None'] ?? 'rprivate';
  // The engine would block on an unresponsive file system, which would delay the starts of other pods.
  if (isMounted(volume) || volume.hostPath !== undefined)
    await tools.access.run('inspect', tools.directories.own(root));
  // Pods share the files of an image, so nothing is created there.
  const create = volume.image === undefined ? 'directory' : 'nothing';
  if (subPath !== '')
    await bindMount(tools, { root, subPath, create }, part, propagation).catch((error: unknown) => {
      throw configError(`subPath ${JSON.stringify(subPath)} of volume "${volume.name}" ${messageOf(error)}`);
    });
  return {
    source: subPath === '' ? root : part,
    target: mountTarget(mount),
    readOnly: mount.readOnly === true || isReadOnly(volume),
    propagation,
  };
}

function isReadOnly(volume: Volume): boolean {
  if (volume.image !== undefined) return true;
  return (volume.persistentVolumeClaim ?? volume.nfs ?? volume.csi)?.readOnly === true || isMadeFromObjects(volume);
}

/** Removes the subPath mounts of earlier runs. */
async function removeSubPaths({ directories, mounts }: VolumeTools, uid: string, container: string): Promise<void> {
  const path = directories.subPaths(uid, container);
  await mounts.unmountBelow(path);
  await removeTree(directories.own(path));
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

/** Each run begins with an empty file, so that it never reports the message of an earlier run. */
async function makeTerminationFile(
  directories: PodDirectories,
  uid: string,
  container: string,
  attempt: number,
): Promise<string> {
  const path = directories.terminationFile(uid, container, attempt);
  // Whatever user the program runs as must be able to write it.
  await writeInPlace(directories.own(path), Buffer.alloc(0), 0o666);
  return path;
}

function configError(message: string): PodStepError {
  return new PodStepError('CreateContainerConfigError', message);
}
