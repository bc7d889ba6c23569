// Finds the image from a registry on which a build rests, so that a node can pull its layers.
import { imageNamespace, imageOrigin, isSameRepository, runsOn, sharedLayers } from '@berth/api';
import { type EngineApi, EngineRefusal } from './engine-api.ts';
import type { FinalStage } from './final-stage.ts';
import type { LocalImage } from './local-images.ts';

export interface BaseImage {
  /** It has a digest if this machine's engine has the image. */
  readonly name: string;
  /** How many of the lowest layers of the built image it has. */
  readonly layerCount: number;
  /** False if the builder keeps the base image to itself. The count is then the least that the Dockerfile allows. */
  readonly isExact: boolean;
}

interface Inspection {
  readonly Id: string;
  readonly Architecture?: string;
  readonly RepoDigests?: readonly string[] | null;
  readonly RepoTags?: readonly string[] | null;
  readonly RootFS?: { readonly Layers?: readonly string[] | null };
}

/** The layers of an image that the node has pulled decide in the end, so a wrong result only costs time. */
export class BaseImages {
  readonly #engine: Pick<EngineApi, 'json'>;
  #pulled: Promise<readonly Inspection[]> | undefined;

  constructor(engine: Pick<EngineApi, 'json'>) {
    this.#engine = engine;
  }

  /** The image that a Dockerfile names, with its layers if the engine has it. Undefined if it is in no registry. */
  async named(
    name: string,
    architecture: string | undefined,
  ): Promise<{ readonly name: string; readonly layers?: readonly string[] } | undefined> {
    const found = await this.#inspect(name);
    if (found === undefined) return { name };
    // The containerd image store lists a digest for a built image too. A deploy has tagged those that it has built.
    const isBuilt = originOf(found) === 'unknown' && found.RepoTags?.some((tag) => imageNamespace(tag) !== undefined);
    const reference = isBuilt ? undefined : referencesOf(found).find((each) => isSameRepository(each, name));
    if (reference === undefined) return undefined;
    return runsOn(found.Architecture, architecture) ? { name: reference, layers: layersOf(found) } : { name };
  }

  /** The image that the Dockerfile names, or else the pulled image that has the most of the lowest layers. */
  async of({ architecture, layers }: LocalImage, stage: FinalStage | undefined): Promise<BaseImage | undefined> {
    const named = stage && (await this.named(stage.base, architecture));
    if (stage !== undefined && named !== undefined) {
      const layerCount = sharedLayers(layers, named.layers);
      if (layerCount === named.layers?.length) return { name: named.name, layerCount, isExact: true };
      return { name: stage.base, layerCount: Math.max(1, layers.length - stage.layersMax), isExact: false };
    }
    this.#pulled ??= this.#listPulled();
    const bases = (await this.#pulled).flatMap((image) => {
      const [[name], layerCount] = [referencesOf(image), layersOf(image).length];
      const isBase = name !== undefined && layerCount > 0 && sharedLayers(layers, layersOf(image)) === layerCount;
      return isBase ? [{ name, layerCount, isExact: true }] : [];
    });
    return bases.toSorted((one, other) => other.layerCount - one.layerCount)[0];
  }

  async #listPulled(): Promise<readonly Inspection[]> {
    const found: Inspection[] = [];
    for (const listed of await this.#engine.json<readonly Inspection[]>('/images/json'))
      if (originOf(listed) === 'registry') found.push((await this.#inspect(listed.Id)) ?? listed);
    return found;
  }

  #inspect(name: string): Promise<Inspection | undefined> {
    return this.#engine.json<Inspection>(`/images/${name}/json`).catch((error: unknown) => {
      if (error instanceof EngineRefusal && error.status === 404) return undefined;
      throw error;
    });
  }
}

function layersOf({ RootFS }: Inspection): readonly string[] {
  return RootFS?.Layers ?? [];
}

function referencesOf({ RepoDigests }: Inspection): readonly string[] {
  return (RepoDigests ?? []).filter((name) => !name.includes('<none>') && imageNamespace(name) === undefined);
}

function originOf(image: Inspection): ReturnType<typeof imageOrigin> {
  return imageOrigin({ id: image.Id, names: referencesOf(image) });
}
