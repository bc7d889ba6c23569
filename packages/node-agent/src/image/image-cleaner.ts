import { imageNamespace } from '@berth/api';
import { RetryLoop, type World } from '@berth/world';
import type { Engine, ImageRecord } from '../engine/engine.ts';
import { EngineError, messageOf } from '../engine/engine-error.ts';
import { registryNames } from '../engine/image-digest.ts';
import type { Log } from '../logging/log.ts';
import type { DiskSpace } from '../node/host-facts.ts';
import { imageBytes, imagesOfNamespace, namespaceImageBytesKept } from './image-allowance.ts';
import type { ImageUse } from './image-use.ts';
import type { RecordedImages } from './recorded-images.ts';

/** As often as the kubelet. */
const scanIntervalMs = 300_000;

/** The image garbage collection policy. The defaults are the kubelet's. */
export interface ImageCleaningOptions {
  /** Collection starts when disk usage reaches this percentage. 100 disables it. */
  readonly highPercent: number;
  /** Collection stops at this percentage. */
  readonly lowPercent: number;
  /** An image that was used within this time is kept. */
  readonly minimumAgeMs: number;
}

export interface ImageCleanerOptions extends ImageCleaningOptions {
  readonly engine: Engine;
  readonly use: ImageUse;
  /** Images of the containers that exist. */
  readonly usedNow: () => readonly string[];
  /** References of the images that the pods of this node name, whether they have containers yet or not. */
  readonly wanted: () => readonly string[];
  readonly recorded?: Pick<RecordedImages, 'isExpired' | 'isKept' | 'notice' | 'refresh'>;
  /** The space of the image file system. */
  readonly disk: () => Promise<DiskSpace>;
  /** Frees up to this much of it by removing retained container logs. False if there were none. */
  readonly releaseLogs?: (bytes: number) => Promise<boolean>;
  readonly world: World;
  readonly log: Log;
  readonly onRemoved: () => void;
}

/** Image garbage collection. Removes unused images that this node's pods once used, least recently used first. */
export class ImageCleaner implements AsyncDisposable {
  readonly #options: ImageCleanerOptions;
  readonly #timer: Disposable;
  readonly #loop: RetryLoop;
  #isClosed = false;

  constructor(options: ImageCleanerOptions) {
    this.#options = options;
    const times = { overdueMs: scanIntervalMs, retryMsMax: 30_000 };
    this.#loop = new RetryLoop('imageCollection', () => this.#clean(), { ...options, ...times });
    this.#timer = options.world.timers.every(scanIntervalMs, () => void this.scan());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#timer[Symbol.dispose]();
    await this.#loop[Symbol.asyncDispose]();
  }

  /** Resolves when enough space is free or no more images can be removed. */
  async scan(): Promise<void> {
    this.#loop.request();
    await this.#loop.running;
  }

  /** Keeps the image for the minimum age, as if a pod had just used it. */
  spare(imageId: string): void {
    const { use } = this.#options;
    if (use.before(Number.POSITIVE_INFINITY).includes(imageId)) use.record(imageId);
  }

  /** Removes unused images of a namespace that is near its limit, as a full disk would. */
  async makeRoom(namespace: string): Promise<void> {
    const { engine, highPercent, minimumAgeMs, use, world } = this.#options;
    let own = await imagesOfNamespace(engine, namespace);
    if (highPercent >= 100) return;
    for (const imageId of use.before(world.clock.wallMs() - minimumAgeMs)) {
      if (this.#isClosed || imageBytes(own) <= namespaceImageBytesKept) return;
      const image = own.find(({ id }) => id === imageId);
      if (image?.names.every((name) => imageNamespace(name) === namespace) !== true) continue;
      await this.#remove(imageId);
      own = await imagesOfNamespace(engine, namespace);
    }
  }

  async #clean(): Promise<void> {
    const { use, usedNow, highPercent, lowPercent, minimumAgeMs, world, log } = this.#options;
    for (const imageId of usedNow()) use.record(imageId);
    const images = await this.#options.engine.listImages();
    this.#recordLoaded(images);
    if (highPercent < 100) await this.#removeExpired(images);
    await use.save();
    if (highPercent >= 100 || (await this.#percentUsed()) < highPercent) return;
    for (const imageId of await this.#removalOrder(use.before(world.clock.wallMs() - minimumAgeMs))) {
      if (this.#isClosed || (await this.#percentUsed()) <= lowPercent) return;
      await this.#remove(imageId, () => this.#releaseLogs());
    }
    const percent = await this.#percentUsed();
    if (percent > lowPercent)
      log.warn({ percent, lowPercent }, 'disk usage is above the threshold, and no more images can be removed');
  }

  /** The images of a stack's expired releases are removed however much space is free. */
  async #removeExpired(images: readonly ImageRecord[]): Promise<void> {
    const { engine, minimumAgeMs, recorded, use, world } = this.#options;
    for (const { id } of images.filter((image) => recorded?.isExpired(image))) {
      // A deploy may have asked for the image, or given it another name, while earlier ones were removed.
      const present = await engine.inspectImage(id);
      const isOld = use.before(world.clock.wallMs() - minimumAgeMs).includes(id);
      if (!this.#isClosed && isOld && present !== undefined && recorded?.isExpired(present)) await this.#remove(id);
    }
  }

  /** An image that did not come from a registry cannot be pulled again, so those are removed last. */
  async #removalOrder(imageIds: readonly string[]): Promise<readonly string[]> {
    const images = await this.#options.engine.listImages();
    const pulled = new Set(images.filter((image) => registryNames(image).length > 0).map(({ id }) => id));
    return imageIds.toSorted((a, b) => Number(pulled.has(b)) - Number(pulled.has(a)));
  }

  async #isWanted(imageId: string): Promise<boolean> {
    const { engine, recorded, wanted } = this.#options;
    const own = await engine.inspectImage(imageId);
    if (own !== undefined && recorded?.isKept(own)) return true;
    for (const reference of new Set(wanted())) {
      const image = await engine.inspectImage(reference).catch((error: unknown) => {
        if (!(error instanceof EngineError) || error.code !== 'invalid') throw error;
      });
      if (image?.id === imageId) return true;
    }
    return false;
  }

  /** Images that were loaded for a namespace may be removed too, even if no pod has ever used them. */
  #recordLoaded(images: readonly ImageRecord[]): void {
    const { highPercent, recorded, use, wanted } = this.#options;
    const known = new Set(use.before(Number.POSITIVE_INFINITY));
    // Without image collection, as in a local cluster, the engine's other images belong to its user.
    recorded?.notice(images, highPercent < 100 ? wanted() : []);
    for (const { id, names } of images) {
      const isLoaded = names.length > 0 && names.every((name) => imageNamespace(name) !== undefined);
      if (isLoaded && !known.has(id)) use.record(id);
    }
  }

  /** Resolves with true if removing logs has freed enough. */
  async #releaseLogs(): Promise<boolean> {
    const { disk, lowPercent, releaseLogs } = this.#options;
    if (releaseLogs === undefined) return false;
    for (;;) {
      const { freeBytes, totalBytes } = await disk();
      const missingBytes = (totalBytes * (100 - lowPercent)) / 100 - freeBytes;
      if (!(await releaseLogs(missingBytes))) return missingBytes <= 0;
    }
  }

  async #remove(imageId: string, freeOtherwise?: () => Promise<boolean>): Promise<void> {
    const { engine, use, usedNow, log, onRemoved } = this.#options;
    if (usedNow().includes(imageId)) return;
    try {
      if ((await this.#isWanted(imageId)) || (await freeOtherwise?.())) return;
      const outcome = await engine.removeImage(imageId);
      // A container that is not ours uses the image. The next collection tries again.
      if (outcome === 'in-use') return;
      use.forget(imageId);
      if (outcome === 'missing') return;
      log.info({ image: imageId }, 'removed an unused image');
      onRemoved();
      void this.#options.recorded?.refresh();
    } catch (error) {
      log.warn({ error: messageOf(error), image: imageId }, 'an unused image could not be removed');
    }
  }

  async #percentUsed(): Promise<number> {
    const { totalBytes, freeBytes } = await this.#options.disk();
    return totalBytes === 0 ? 0 : 100 - Math.floor((freeBytes * 100) / totalBytes);
  }
}
