import { join, relative, resolve } from 'node:path';
import type { Container, Pod } from '@berth/api';
import {
  behavesAsDocker,
  type DockerContainer,
  type DockerFile,
  dockerContainersOf,
  type FileAttributes,
  fileAttributesOf,
  isReadableForAll,
} from '@berth/api/stack';
import type { BindMount, ContainerSecurity, ContainerSpec } from '../engine/container-spec.ts';
import type { Engine } from '../engine/engine.ts';
import { messageOf } from '../engine/engine-error.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import { copyWithAttributes } from '../volume/files/agent-files.ts';
import { type FillRequest, fillFromImage } from '../volume/image-files.ts';
import { isMadeFromObjects, volumePath } from '../volume/pod-files.ts';
import { isAgentOwned } from './container-mounts.ts';
import { dockerIds } from './strict-user.ts';

interface Tools extends FillRequest {
  readonly engine: Engine;
  readonly config: ConfigView;
}

const identityFiles: readonly string[] = ['/etc/hosts', '/etc/hostname', '/etc/resolv.conf'];

/**
 * Gives a container of a pod that behaves as in Docker the engine's tmpfs mounts and its own `/dev/shm`, which are empty
 * at each start, and its secrets and configs as single files. It also applies the other `DockerContainer` settings.
 * Other pods stay as they are.
 */
export async function withDockerMounts(
  tools: Tools,
  pod: Pod,
  container: Container,
  spec: ContainerSpec,
): Promise<ContainerSpec> {
  if (!behavesAsDocker(pod.metadata)) return spec;
  const { files = {}, fill = [], sharesIpc = false, tmpfs: options = {}, unset = [] } = settingsOf(pod, container);
  const { directories } = tools;
  const attributesOf = readableAttributes(tools, spec);
  const copies = directories.containerFiles(pod.metadata.uid ?? '', container.name);
  const tmpfs: Record<string, readonly string[]> = {};
  const mounts: BindMount[] = [];
  for (const mount of spec.mounts) {
    const root = resolve(mount.target);
    const { name, subPath = '' } = container.volumeMounts?.find((each) => resolve('/', each.mountPath) === root) ?? {};
    const volume = pod.spec.volumes?.find((each) => each.name === name);
    const inside = filesOf(root, files, spec.mounts);
    // The pod could also mount such a claim for writing.
    const isWritableClaim = volume?.persistentVolumeClaim !== undefined && !volume.persistentVolumeClaim.readOnly;
    if (fill.includes(root) && isWritableClaim && isAgentOwned(pod, container, mount.target, tools.config))
      await fillFromImage(tools, mount);
    if (volume === undefined && identityFiles.includes(root))
      mounts.push({ ...mount, readOnly: spec.security.readOnlyRoot });
    else if (volume?.emptyDir?.medium === 'Memory' && options[root] !== undefined)
      tmpfs[root] = [...options[root], ...(mount.readOnly ? ['ro'] : [])];
    else if (volume === undefined || !isMadeFromObjects(volume) || inside.length === 0) mounts.push(mount);
    else
      for (const [target, file] of inside) {
        // Only the agent writes to this volume, so its links can be followed.
        const original = join(volumePath(directories, pod, volume), join('/', subPath, relative(root, target)));
        const source = join(copies, String(mounts.length));
        const attributes = await attributesOf(file);
        await copyWithAttributes(directories.own(original), directories.own(source), attributes).catch((cause) => {
          const message = `the file ${target} cannot be copied from volume "${name}": ${messageOf(cause)}`;
          throw new PodStepError('CreateContainerConfigError', message, { cause });
        });
        mounts.push({ ...mount, source, target });
      }
  }
  // Sysctls of the IPC namespace are set on the sandbox.
  const hasIpcSysctls = pod.spec.securityContext?.sysctls?.some((each) => !each.name.startsWith('net.')) === true;
  const isShared = sharesIpc || hasIpcSysctls || spec.ipc.kind === 'host';
  // The engine removes a variable of the image that is listed without a value.
  const given = new Set(spec.environment.map((each) => each.split('=', 1)[0]));
  const removed = unset.filter((name) => !given.has(name));
  return {
    ...spec,
    environment: [...spec.environment, ...removed],
    mounts,
    tmpfs,
    ipc: isShared ? spec.ipc : { kind: 'private' },
  };
}

function settingsOf(pod: Pod, { name }: Container): DockerContainer {
  try {
    return dockerContainersOf(pod.metadata)[name] ?? {};
  } catch (error) {
    throw new PodStepError('CreateContainerConfigError', messageOf(error), { cause: error });
  }
}

/** The files that the mount at `root` provides, which excludes those of mounts inside it. */
function filesOf(
  root: string,
  files: NonNullable<DockerContainer['files']>,
  mounts: readonly BindMount[],
): readonly (readonly [string, DockerFile])[] {
  const contains = (directory: string, path: string): boolean => `${path}/`.startsWith(`${directory}/`);
  const nested = mounts.map(({ target }) => resolve(target)).filter((each) => each !== root && contains(root, each));
  return Object.entries(files).filter(([path]) => contains(root, path) && !nested.some((each) => contains(each, path)));
}

/**
 * A local file belongs to a user of another machine. If the container's user could not read it, that user becomes its
 * owner, unless the Compose file names one.
 */
function readableAttributes(
  { engine, labels }: Tools,
  { image, security }: ContainerSpec,
): (file: DockerFile) => Promise<FileAttributes> {
  let ids: ReturnType<typeof dockerIds> | undefined;
  return async (file) => {
    const attributes = fileAttributesOf(file);
    if (file.source === undefined || file.uid !== undefined || isReadableForAll(attributes)) return attributes;
    ids ??= dockerIds({ engine, image, labels }, security);
    const [uid, ...groups] = (await ids) ?? [];
    if (uid === undefined || (uid === 0 && overridesPermissions(security))) return attributes;
    const bit = uid === attributes.uid ? 0o400 : groups.includes(attributes.gid) ? 0o040 : 0o004;
    return (attributes.mode & bit) === 0 ? { ...attributes, uid, mode: attributes.mode | 0o400 } : attributes;
  };
}

function overridesPermissions({ addCapabilities, dropCapabilities, privileged }: ContainerSecurity): boolean {
  const includes = (list: readonly string[]): boolean =>
    list.some((each) => /^(?:ALL|(?:CAP_)?DAC_OVERRIDE)$/i.test(each));
  return privileged || includes(addCapabilities) || !includes(dropCapabilities);
}
