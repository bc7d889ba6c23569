import {
  hasDigest,
  imageNamespace,
  imageOrigin,
  isNamespaceImage,
  isOwnerTag,
  isSharedImage,
  ownerTagPrefix,
  recordedName,
  type SectionEntries,
} from '@berth/api';
import { type ImageEntry, imageReportLengthMax, type ReportedImage } from '@berth/api/images';
import { RetryLoop, type World } from '@berth/world';
import type { Engine, ImageRecord } from '../engine/engine.ts';
import { isUnreachable } from '../engine/engine-error.ts';
import { registryNames } from '../engine/image-digest.ts';
import type { Log } from '../logging/log.ts';

interface RecordedImagesOptions {
  readonly engine: Pick<Engine, 'inspectImage' | 'listImages'>;
  readonly nodeName: string;
  readonly report: (report: { readonly images: readonly ReportedImage[] }) => void;
  /** The pods of the namespace that wait for an image should look again. */
  readonly onChange: (namespace: string | undefined) => void;
  readonly world: World;
  readonly log: Log;
}

/** The cluster's records of loaded images, and this node's report of its copies. */
export class RecordedImages implements Disposable {
  readonly #options: RecordedImagesOptions;
  readonly #loop: RetryLoop;
  /** Undefined until a server has sent them. */
  #entries: SectionEntries<ImageEntry> | undefined;
  /** By ID and names. */
  #inspected = new Map<string, ImageRecord | undefined>();
  #reported: string | undefined;
  /** The shared names that are reported even without a record, and when this agent loaded them. */
  readonly #shared = new Map<string, number>();

  constructor(options: RecordedImagesOptions) {
    this.#options = options;
    this.#loop = new RetryLoop('imageReport', () => this.#report(), options);
  }

  [Symbol.dispose](): void {
    this.#loop[Symbol.dispose]();
  }

  assign(entries: SectionEntries<ImageEntry>): void {
    const before = this.#entries;
    this.#entries = entries;
    const changed = [...entries.keys(), ...(before?.keys() ?? [])].filter(
      (name) => before?.get(name) !== entries.get(name),
    );
    for (const namespace of new Set(changed.map(imageNamespace))) this.#options.onChange(namespace);
    void this.refresh();
  }

  entryOf(reference: string): ImageEntry | undefined {
    return this.#entries?.get(recordedName(reference));
  }

  /** Runs the load of an administrator's archive. The next report has the names that it has changed. */
  async trackLoad(load: () => Promise<void>): Promise<void> {
    const { engine, world } = this.#options;
    const ids = async () =>
      new Map((await engine.listImages()).flatMap(({ id, names }) => names.map((name) => [name, id])));
    const before = await ids();
    await load();
    for (const [name, id] of await ids())
      if (isSharedImage(name) && before.get(name) !== id) this.#shared.set(name, Math.floor(world.clock.wallMs()));
  }

  /** Whether image collection must spare the image. It spares every loaded one until the servers have decided. */
  isKept({ contentId, names }: ImageRecord): boolean {
    return names.some((name) => {
      if (this.#entries === undefined) return imageNamespace(name) !== undefined;
      const entry = this.#entries.get(name);
      if (entry === undefined || entry.contentId !== contentId) return false;
      return entry.state === undefined || entry.keptOn?.includes(this.#options.nodeName) === true;
    });
  }

  /** Whether every name of the image has expired, apart from the owner tags and digests that come with such names. */
  isExpired({ names }: Pick<ImageRecord, 'names'>): boolean {
    const given = names.filter((name) => !isOwnerTag(name) && !(imageNamespace(name) && hasDigest(name)));
    return given.length > 0 && given.every((name) => this.#entries?.get(name)?.isExpired === true);
  }

  /**
   * Other tools may have added or removed a copy. Of the `wanted` references, those to an image without a digest are
   * reported from now on. Does nothing in a cluster without loaded images.
   */
  notice(images: readonly ImageRecord[], wanted: readonly string[] = []): void {
    const local = new Set(images.flatMap((image) => (imageOrigin(image) === 'local' ? image.names : [])));
    for (const name of wanted.map(recordedName))
      if (local.has(name) && isSharedImage(name) && !this.#shared.has(name)) this.#shared.set(name, 0);
    if (this.#entries?.size || this.#shared.size > 0 || images.some(({ names }) => names.some(imageNamespace)))
      void this.refresh();
  }

  /** Reports the node's copies if they have changed. Never rejects. */
  async refresh(): Promise<void> {
    this.#loop.request();
    await this.#loop.running;
  }

  async #report(): Promise<void> {
    const isUnused = ({ image }: ReportedImage): number =>
      Number((this.entryOf(image)?.state ?? 'Unused') === 'Unused');
    const all = (await this.#list()).sort((a, b) => isUnused(a) - isUnused(b) || b.loadedAtMs - a.loadedAtMs);
    const images = [...Map.groupBy(all, ({ image }) => imageNamespace(image)).values()]
      .flatMap((own) => [...own.entries()])
      .sort(([a], [b]) => a - b)
      .slice(0, imageReportLengthMax)
      .map(([, image]) => image);
    const text = JSON.stringify(images);
    // Servers keep sharing each report, so a cluster without loaded images has none.
    if (text === (this.#reported ?? (this.#entries?.size ? undefined : '[]'))) return;
    this.#reported = text;
    this.#options.report({ images });
  }

  async #list(): Promise<ReportedImage[]> {
    const { engine } = this.#options;
    const inspected = new Map<string, ImageRecord | undefined>();
    const found: ReportedImage[] = [];
    for (const listed of await engine.listImages()) {
      const { id, names, sizeBytes } = listed;
      // A pulled image may need credentials, which a node with a copy would not check.
      const isShared = (name: string) =>
        (this.#shared.has(name) || this.#entries?.has(name)) && registryNames(listed).length === 0;
      const loaded = names.filter((name) => isNamespaceImage(imageNamespace(name) ?? '', name) || isShared(name));
      if (loaded.length === 0) continue;
      const key = [id, ...names].join();
      // A damaged image is no copy, and must not hide the others.
      const details =
        this.#inspected.get(key) ??
        (await engine
          .inspectImage(id)
          .catch((error: unknown) => (isUnreachable(error) ? Promise.reject(error) : undefined)));
      inspected.set(key, details);
      const { contentId, taggedAtMs = 0 } = details ?? {};
      if (contentId === undefined) continue;
      for (const image of loaded) {
        const prefix = ownerTagPrefix(imageNamespace(image) ?? '');
        const tags = names.filter((name) => name.startsWith(prefix));
        const owners = [...new Set(tags.map((tag) => tag.slice(prefix.length, tag.lastIndexOf('-'))))];
        const loadedAtMs = Math.max(taggedAtMs, this.#shared.get(image) ?? 0);
        found.push({ image, contentId, sizeBytes, loadedAtMs, owners });
      }
    }
    this.#inspected = inspected;
    return found;
  }
}
