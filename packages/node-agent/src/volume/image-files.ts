import { createHash } from 'node:crypto';
import { KeyedMutex } from '@berth/world';
import type { BindMount } from '../engine/container-spec.ts';
import type { Engine } from '../engine/engine.ts';
import { messageOf } from '../engine/engine-error.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { VolumeAccess } from './files/volume-operations.ts';
import type { PodDirectories } from './pod-directories.ts';

export interface FillRequest {
  readonly engine: Pick<Engine, 'imageFiles'>;
  readonly access: VolumeAccess;
  readonly directories: PodDirectories;
  readonly image: string;
  /** Identify the node. They go on the container through which the files are read, which never runs. */
  readonly labels: Readonly<Record<string, string>>;
}

/** Containers of one node fill a volume one after the other, so the image is read only once. */
const mutex = new KeyedMutex();

/**
 * Gives an empty volume the files that the image has at its mount path, with their owners and modes, as Docker does for
 * its own volumes. Safe to repeat after an interruption, and to run on several nodes that share the volume.
 */
export async function fillFromImage(
  request: FillRequest,
  { source, target }: Pick<BindMount, 'source' | 'target'>,
): Promise<void> {
  const { access, engine, directories, image, labels } = request;
  const path = directories.own(source);
  const nodeKey = createHash('sha256').update(JSON.stringify(labels)).digest('hex').slice(0, 12);
  async function* archive(): AsyncGenerator<Uint8Array, undefined> {
    yield* (await engine.imageFiles(image, target, labels)) ?? [];
  }
  const chunks = archive();
  try {
    const found = await access.run('inspect', path);
    if (found?.kind !== 'directory') return;
    // By device and inode, because each pod has the volume at a path of its own.
    await mutex.run(`${nodeKey} ${found.id}`, () =>
      access.run('fill', path, { nodeKey }, async () => (await chunks.next()).value),
    );
  } catch (error) {
    const message = `the files of image ${image} at ${target} cannot be copied into the volume: ${messageOf(error)}`;
    throw new PodStepError('CreateContainerError', message, { cause: error });
  } finally {
    await chunks.return(undefined);
  }
}
