import { basename, dirname, join, relative } from 'node:path';
import type { Container, Pod } from '@berth/api';
import { KeyedMutex } from '@berth/world';
import type { Engine } from '../engine/engine.ts';
import { EngineError, messageOf } from '../engine/engine-error.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import { listNames, makeDirectory } from './files/agent-files.ts';
import { ignoring, OpenPath } from './files/open-path.ts';
import { removeEntry } from './files/remove-tree.ts';
import { unpackArchive } from './files/unpack-archive.ts';
import type { PodDirectories } from './pod-directories.ts';

export interface ImageVolumesOptions {
  readonly engine: Pick<Engine, 'imageFiles' | 'inspectImage'>;
  readonly commands: Pick<HostCommands, 'runOnHost'>;
  readonly directories: PodDirectories;
  /** Identify the node, see `Engine.imageFiles`. */
  readonly labels: Readonly<Record<string, string>>;
}

/** Docker adds these to the root of every container. They are not part of the image. */
const addedFiles = ['.dockerenv', 'dev/console', 'etc/hostname', 'etc/hosts', 'etc/mtab', 'etc/resolv.conf'];
const addedDirectories = ['dev/pts', 'dev/shm', 'dev', 'etc', 'proc', 'sys'];

const partialSuffix = '.partial';

export interface MountedImage {
  /** The volume's name. */
  readonly name: string;
  readonly reference: string;
  readonly pullPolicy: string | undefined;
}

/** The image volumes that a container mounts. */
export function imageVolumesOf(
  { spec: { volumes = [] } }: Pod,
  { volumeMounts = [] }: Container,
): readonly MountedImage[] {
  return volumes.flatMap(({ image, name }) =>
    image !== undefined && volumeMounts.some((mount) => mount.name === name)
      ? [{ name, reference: image.reference ?? '', pullPolicy: image.pullPolicy }]
      : [],
  );
}

/**
 * Volumes of the kind `image`. Each image is unpacked once per node, into a directory named after its id. A pod's volume
 * is a link to that directory, and the directory is removed when no pod links to it.
 */
export class ImageVolumes {
  readonly #options: ImageVolumesOptions;
  /** By directory: unpacking and removal do not overlap. */
  readonly #mutex = new KeyedMutex();
  /** By link: containers of one pod get the same files. */
  readonly #links = new KeyedMutex();
  readonly #unpacking = new Set<string>();

  constructor(options: ImageVolumesOptions) {
    this.#options = options;
  }

  /** The image has to be on the node. A pod keeps the files that it got first, even if the tag moves. */
  prepare(uid: string, volume: string, reference: string): Promise<void> {
    const { engine, directories } = this.#options;
    const link = directories.own(directories.volumeOnDisk(uid, volume));
    return this.#links.run(link, async () => {
      await using ready = await OpenPath.trusted(link).catch(ignoring('ENOENT'));
      if (ready !== undefined) return;
      const image = await engine.inspectImage(reference);
      if (image === undefined) throw new EngineError('not-found', `no such image: ${reference}`);
      const name = image.id.replace(':', '-');
      await this.#mutex.run(name, async () => {
        await this.#unpack(image.id, name).catch((cause: unknown) => {
          const message = `image ${reference} of volume "${volume}" cannot be unpacked: ${messageOf(cause)}`;
          throw new PodStepError('CreateContainerError', message, { cause });
        });
        await makeDirectory(dirname(link));
        await using volumes = await OpenPath.trusted(dirname(link));
        await volumes.unlink(volume);
        // An agent in a container sees these directories below a prefix, so there the link has to be relative.
        const target = join(this.#root, name);
        await volumes.createSymbolicLink(volume, directories.root === '' ? target : relative(dirname(link), target));
      });
    });
  }

  /** Removes the directories that no pod links to. Rejects when the links of a pod cannot be read. */
  async removeUnused(): Promise<void> {
    for (const entry of await listNames(this.#root)) {
      const name = entry.replace(partialSuffix, '');
      // Another pod is preparing it, which may take long.
      if (this.#unpacking.has(name)) continue;
      await this.#mutex.run(name, async () => {
        await using root = await OpenPath.trusted(this.#root);
        await removeEntry(root, name + partialSuffix);
        if (await this.#isLinked(name)) return;
        // Renamed first, so that a partly removed directory is never mounted.
        await root.move(name, root, name + partialSuffix).catch(ignoring('ENOENT'));
        await removeEntry(root, name + partialSuffix);
      });
    }
  }

  get #root(): string {
    const { directories } = this.#options;
    return directories.own(directories.imageVolumes);
  }

  async #isLinked(name: string): Promise<boolean> {
    const { directories } = this.#options;
    for (const uid of await listNames(directories.own(directories.onDisk))) {
      const path = directories.own(directories.volumeOnDisk(uid, ''));
      await using volumes = await OpenPath.trusted(path).catch(ignoring('ENOENT', 'ENOTDIR'));
      for (const volume of (await volumes?.names()) ?? [])
        if (basename((await volumes?.linkTarget(volume)) ?? '') === name) return true;
    }
    return false;
  }

  async #unpack(imageId: string, name: string): Promise<void> {
    const { commands, engine, directories, labels } = this.#options;
    await makeDirectory(this.#root, 0o700);
    await using root = await OpenPath.trusted(this.#root);
    await using existing = await root.entry(name);
    if (existing !== undefined) return;
    const partial = name + partialSuffix;
    await removeEntry(root, partial);
    await root.makeDirectory(partial, 0o700);
    this.#unpacking.add(name);
    try {
      await using target = await root.directory(partial);
      const archive = await engine.imageFiles(imageId, '/', labels);
      if (archive === undefined) throw new Error('the engine returned no files for it');
      const place = (parts: readonly string[]) => (addedFiles.includes(parts.join('/')) ? undefined : parts);
      await unpackArchive(archive, target, { place, fileModeMask: 0o777 });
      for (const path of addedDirectories) await removeIfEmpty(target, path);
      await target.chmod(0o755);
      // After a power failure, a directory with its final name has to be complete. Not every machine has `sync -f`.
      await commands.runOnHost('sync', ['-f', directories.imageVolumes]).catch(() => undefined);
      await root.move(partial, root, name);
    } finally {
      this.#unpacking.delete(name);
      await removeEntry(root, partial);
    }
  }
}

async function removeIfEmpty(root: OpenPath, path: string): Promise<void> {
  const [first = '', second] = path.split('/');
  const isOtherKind = ignoring('ENOENT', 'ENOTDIR');
  await using parent = second === undefined ? undefined : await root.directory(first).catch(isOtherKind);
  await (second === undefined ? root : parent)?.removeEmptyDirectory(second ?? first).catch(isOtherKind);
}
