import { BoundedMap, hasDigest, isSameRepository, parseImage, repositoryOf } from '@berth/api';
import type { ContainerRecord } from './container-record.ts';
import type { Engine, ImageRecord } from './engine.ts';

/** More than a node has containers. */
const containersKeptMax = 4_096;

/** The names of an image by which a registry serves it, as `REPOSITORY@DIGEST`. */
export function registryNames({ isLocal, names }: Pick<ImageRecord, 'isLocal' | 'names'>): readonly string[] {
  return isLocal === true ? [] : names.filter(hasDigest);
}

/**
 * `REPOSITORY@DIGEST` of the image that a container was created from, by the names that the engine has for that image. Undefined for an image that
 * came from no registry. A digest of the repository that was asked for is preferred: one image may be known in several.
 */
export function registryDigest(reference: string, names: readonly string[]): string | undefined {
  const { digest } = parseImage(reference);
  const digests = names.filter((name) => hasDigest(name) && !name.includes('<none>'));
  const candidates = digests.filter((name) => digest === undefined || parseImage(name).digest === digest);
  // The engine leaves out `library/` and its default registry, which need not be Docker Hub.
  const isShortened = (name: string): boolean => `/${repositoryOf(reference)}`.endsWith(`/${repositoryOf(name)}`);
  return candidates.find((name) => isSameRepository(name, reference)) ?? candidates.find(isShortened) ?? candidates[0];
}

/** Looks up the digest once for each container, so that its status does not change with later pulls. */
export class ImageDigests {
  readonly #engine: Pick<Engine, 'inspectImage'>;
  /** By container. */
  readonly #known = new BoundedMap<string, string | undefined>(containersKeptMax);

  constructor(engine: Pick<Engine, 'inspectImage'>) {
    this.#engine = engine;
  }

  /** After a failure the record has no digest, and the next call tries again. */
  async addTo(record: ContainerRecord): Promise<ContainerRecord> {
    const { id, image, imageId } = record;
    if (!this.#known.has(id)) {
      await this.#engine.inspectImage(imageId).then(
        (found) => this.#known.set(id, registryDigest(image, registryNames(found ?? { names: [] }))),
        () => undefined,
      );
    }
    const imageDigest = this.#known.get(id);
    return imageDigest === undefined ? record : { ...record, imageDigest };
  }
}
