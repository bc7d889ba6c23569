import { imageNamespace } from '@berth/api';
import type { Engine, ImageRecord } from '../engine/engine.ts';
import { ArchiveError } from './image-archive.ts';

/** For the loaded images and running uploads of one namespace on a node. A further upload is rejected. */
const namespaceImageBytesMax = 60 * 1024 * 1024 * 1024;
/** Above this size, garbage collection makes room for an upload of the largest size. */
export const namespaceImageBytesKept: number = (namespaceImageBytesMax * 2) / 3;

/** Without images that also have a shared name, which the node would keep anyway. */
export async function imagesOfNamespace(
  engine: Pick<Engine, 'listImages'>,
  namespace: string,
): Promise<readonly ImageRecord[]> {
  return (await engine.listImages()).filter(({ names }) => {
    const owners = names.map(imageNamespace);
    return owners.includes(namespace) && !owners.includes(undefined);
  });
}

export function imageBytes(images: readonly ImageRecord[]): number {
  return images.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** Limits the disk space that a namespace takes by loading images. */
export class ImageAllowance {
  readonly #engine: Pick<Engine, 'listImages'>;
  readonly #makeRoom: (namespace: string) => Promise<void>;
  /** By namespace, while it has uploads. Those that overlap count together. */
  readonly #usage = new Map<string, { uploads: number; bytes: number }>();

  constructor(engine: Pick<Engine, 'listImages'>, makeRoom: (namespace: string) => Promise<void>) {
    this.#engine = engine;
    this.#makeRoom = makeRoom;
  }

  /** Calls `store` with the chunks of the upload, which fail at the limit. `count` adds bytes from another source. */
  async load(
    namespace: string,
    upload: AsyncIterable<Buffer>,
    store: (chunks: AsyncIterable<Buffer>, count: (bytes: number) => void) => Promise<void>,
  ): Promise<void> {
    await this.#makeRoom(namespace);
    const storedBytes = imageBytes(await imagesOfNamespace(this.#engine, namespace));
    const usage = this.#usage.get(namespace) ?? { uploads: 0, bytes: 0 };
    this.#usage.set(namespace, usage);
    usage.uploads += 1;
    usage.bytes = Math.max(usage.bytes, storedBytes);
    function count(bytes: number): void {
      usage.bytes += bytes;
      if (usage.bytes > namespaceImageBytesMax)
        throw new ArchiveError(
          `the images of the namespace ${namespace} on this node need at least ${usage.bytes} bytes, but the limit is ${namespaceImageBytesMax}; delete pods and revisions that use other images and try again in a few minutes, or use a registry`,
        );
    }
    async function* counted(): AsyncGenerator<Buffer> {
      for await (const chunk of upload) {
        count(chunk.length);
        yield chunk;
      }
    }
    try {
      await store(counted(), count);
    } finally {
      usage.uploads -= 1;
      if (usage.uploads === 0) this.#usage.delete(namespace);
    }
  }
}
