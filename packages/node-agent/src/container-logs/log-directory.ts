import { join } from 'node:path';
import type { MemberIdentity } from '../pod-model/container-identity.ts';
import { makeDirectory, removeIfEmpty } from '../volume/files/agent-files.ts';
import { ignoring, OpenPath } from '../volume/files/open-path.ts';
import { defaultLogDir } from '../volume/pod-directories.ts';
import { logFileMode } from './rotated-file.ts';

/** One run of a container. */
export interface LoggedContainer extends Pick<MemberIdentity, 'attempt' | 'container' | 'namespace' | 'pod' | 'uid'> {
  readonly id: string;
}

const nameBytesMax = 255;

export function logFileName({ attempt }: LoggedContainer): string {
  return `${attempt}.log`;
}

/** The pod's name is shortened where the whole would not be a valid file name. */
function fitted(before: string, pod: string, after: string): string {
  return before + pod.slice(0, nameBytesMax - before.length - after.length) + after;
}

function podDirectoryName({ namespace, pod, uid }: LoggedContainer): string {
  return fitted(`${namespace}_`, pod, `_${uid}`);
}

function linkName({ container, id, namespace, pod }: LoggedContainer): string {
  return fitted('', pod, `_${namespace}_${container}-${id}.log`);
}

/**
 * The kubelet's layout: `pods/NAMESPACE_POD_UID/CONTAINER/ATTEMPT.log`, and links `containers/POD_NAMESPACE_CONTAINER-ID.log`. Log shippers often
 * mount these directories writable, so no link below `pods` and `containers` is followed. Calls must not overlap.
 */
export class LogDirectory {
  /** The path on the host. */
  readonly path: string;
  readonly #pods: string;
  readonly #containers: string;

  /** `filePrefix` is the prefix through which this process reaches host paths. */
  constructor(path: string, filePrefix: string) {
    this.path = path;
    this.#pods = join(filePrefix, path, 'pods');
    this.#containers = join(filePrefix, path, 'containers');
  }

  /** Shippers mount both directories, so they exist before the first container does. */
  async prepare(): Promise<void> {
    for (const path of [this.#pods, this.#containers]) await makeDirectory(path);
  }

  /** Creates the file of a container, and then the link: a shipper that finds a link without a target does not look at it again. */
  async open(logged: LoggedContainer): Promise<OpenPath> {
    await this.prepare();
    await using pods = await OpenPath.trusted(this.#pods);
    await using pod = await subdirectory(pods, podDirectoryName(logged));
    await using directory = await subdirectory(pod, logged.container);
    await (await directory.appendTo(logFileName(logged), logFileMode)).close();
    await using containers = await OpenPath.trusted(this.#containers);
    // A directory elsewhere is seen at another path by shippers than on the machine; a relative link works for both.
    const root = this.path === defaultLogDir ? defaultLogDir : '..';
    const target = join(root, 'pods', podDirectoryName(logged), logged.container, logFileName(logged));
    await containers.createSymbolicLink(linkName(logged), target).catch(ignoring('EEXIST'));
    return await pod.directory(logged.container);
  }

  /** Removes the link and the files of one run, and the directories that become empty. */
  async remove(logged: LoggedContainer): Promise<void> {
    const missing = ignoring('ENOENT', 'ENOTDIR');
    await using containers = await OpenPath.trusted(this.#containers).catch(missing);
    await containers?.unlink(linkName(logged));
    await using pods = await OpenPath.trusted(this.#pods).catch(missing);
    await using pod = await pods?.directory(podDirectoryName(logged)).catch(missing);
    await using directory = await pod?.directory(logged.container).catch(missing);
    for (const name of (await directory?.names()) ?? []) {
      if (`${name}.`.startsWith(`${logFileName(logged)}.`)) await directory?.unlink(name);
    }
    await pod?.removeEmptyDirectory(logged.container).catch(missing);
    await pods?.removeEmptyDirectory(podDirectoryName(logged)).catch(missing);
  }

  async removeIfEmpty(): Promise<void> {
    for (const path of [this.#pods, this.#containers]) await removeIfEmpty(path);
  }
}

async function subdirectory(parent: OpenPath, name: string): Promise<OpenPath> {
  await parent.makeDirectory(name, 0o755);
  return await parent.directory(name);
}
