import { type Node, type Pod, resources } from '@berth/api';
import {
  type ImageOrigins,
  imageObstacle,
  imageOrigins,
  imagePlacement,
  imageSources,
  type LoadedImage,
  usesOfRecords,
  withCopy,
} from '@berth/api/images';
import type { Core } from '@berth/control-plane';

const { loadedImages, nodes } = resources;

/** A copy takes as long as a pull does by default. */
const copyMs = 5_000;

/** Copies loaded images as the leader does: only between nodes that it reaches. */
export class ModelledImages {
  readonly #core: Core;
  readonly #isConnected: (nodeName: string) => boolean;
  readonly #origins: ImageOrigins;
  #isDue = false;

  constructor(core: Core, isConnected: (nodeName: string) => boolean) {
    this.#core = core;
    this.#origins = imageOrigins(core.cache.of(nodes).list());
    this.#isConnected = isConnected;
  }

  /** Why the pod waits for an image on this node. */
  obstacleOf(pod: Pod, node: Node): { readonly reason: string; readonly message: string } | undefined {
    const { cache } = this.#core;
    const obstacle = imageObstacle(pod, node, {
      records: cache.of(loadedImages).list(),
      origins: this.#origins,
      sources: () =>
        cache
          .of(nodes)
          .list()
          .filter(({ metadata }) => this.#isConnected(metadata.name)),
    });
    if (obstacle?.isCopied) this.follow();
    return (
      obstacle && { reason: obstacle.isCopied ? 'ContainerCreating' : 'ErrImageNeverPull', message: obstacle.message }
    );
  }

  /** Call when a node or a record has changed. */
  follow(): void {
    if (this.#isDue || this.#core.cache.of(loadedImages).list().length === 0) return;
    this.#isDue = true;
    this.#core.world.timers.after(copyMs, () => {
      this.#isDue = false;
      this.#copy();
    });
  }

  /** Decides the placement itself, because the controller does not run in the fork of a user who may not list nodes. */
  #copy(): void {
    const { cache, registry } = this.#core;
    const context = { requester: { user: 'system:berth:images', groups: [] }, cause: 'controller:image-copies' };
    const available = cache
      .of(loadedImages)
      .list()
      .filter((image) => this.#hasSource(image));
    for (const [namespace, images] of Map.groupBy(available, ({ metadata }) => metadata.namespace ?? '')) {
      const uses = usesOfRecords(namespace, (kind, within) => cache.of(kind).list(within));
      for (const image of images) {
        const { pendingNodes = [] } = imagePlacement(image, cache.of(nodes).list(), uses.get(image.spec.image));
        // A copy that fails in the cluster fails here too.
        const targets = pendingNodes.filter(
          (name) => this.#isConnected(name) && !image.copies?.failures?.some(({ node }) => node === name),
        );
        if (targets.length > 0)
          void registry
            .modify(
              loadedImages,
              image.metadata,
              'object',
              (now) => targets.reduce<LoadedImage>(withCopy, now),
              context,
            )
            .catch(() => this.follow());
      }
    }
  }

  #hasSource(image: LoadedImage): boolean {
    const sources = imageSources(image, this.#core.cache.of(nodes).list());
    return image.copies?.backup !== undefined || sources.some(this.#isConnected);
  }
}
