import { resources, type Stored, sameValue } from '@berth/api';
import { ImageReports, imageSection, type LoadedImage } from '@berth/api/images';
import { type ObjectCache, objectKey } from '@berth/registry';
import { failureText, RetryLoop } from '@berth/world';
import type { Logger } from 'pino';
import type { NodeReports } from '../sections/node-reports.ts';
import { askAboutImage, type ImageAgents, type ReadImageBackup, withArchive } from './agent-images.ts';
import { omittableLayers } from './omittable-layers.ts';
import { type RecordStore, writeImageRecord } from './record-writes.ts';

type ImageCopierOptions = ImageAgents &
  RecordStore & {
    readonly cache: Pick<ObjectCache, 'synced'>;
    readonly reports: NodeReports;
    readonly readBackup: ReadImageBackup;
    readonly log: Logger;
  };

interface Transfer {
  readonly namespace: string | undefined;
  readonly nodeName: string;
  readonly stop: AbortController;
  readonly done: Promise<void>;
}

const { loadedImages, namespaces, nodes } = resources;
const inputs = [loadedImages, namespaces, nodes].map(({ resource }) => resource);

/** A burst of changes is handled once. */
const coalesceMs = 100;
/** Further copies wait. One namespace cannot take all slots. */
const transfersMax = 6;
const namespaceTransfersMax = 2;
/** The pause before a copy is repeated doubles between these. */
const retryMsMin = 2_000;
const retryMsMax = 120_000;
/** A record keeps the failures of this many nodes. */
const failuresMax = 20;

/**
 * The leader's I/O for loaded images: it writes the nodes' reports into the records, and copies each image to its
 * `pendingNodes`. A new leader starts unfinished copies again.
 */
export class ImageCopier implements AsyncDisposable {
  readonly #options: ImageCopierOptions;
  readonly #sources = new DisposableStack();
  readonly #recording: RetryLoop;
  readonly #transfers = new Map<string, Transfer>();
  readonly #retries = new Map<string, { readonly pauseMs: number; readonly dueMs: number }>();
  #timer: Disposable | undefined;

  constructor(options: ImageCopierOptions) {
    const { cache, reports } = options;
    this.#options = options;
    this.#recording = new RetryLoop('imageRecords', () => this.#record(), options);
    const follow = (): void => {
      if (reports.all(imageSection).size + cache.of(loadedImages).list().length + this.#transfers.size > 0)
        this.#recording.requestAfter(coalesceMs);
    };
    this.#sources.use(reports.onChange(imageSection, follow));
    this.#sources.use(cache.onChange(follow, { resources: inputs }));
    follow();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#sources.dispose();
    this.#assign();
    await Promise.all([this.#recording[Symbol.asyncDispose](), ...this.#transfers.values().map(({ done }) => done)]);
  }

  async #record(): Promise<void> {
    const { cache, reports } = this.#options;
    if (!cache.synced) return this.#recording.requestAfter(retryMsMin);
    const reported = new ImageReports(
      cache.of(nodes).list(),
      (name) => reports.get(imageSection, name)?.report,
      (name) => {
        const { deletionTimestamp, uid } = cache.of(namespaces).get(name)?.metadata ?? {};
        return deletionTimestamp === undefined ? uid : undefined;
      },
    );
    const known = new Map(
      cache
        .of(loadedImages)
        .list()
        .map((image) => [objectKey(image.metadata), image]),
    );
    const failures: unknown[] = [];
    for (const key of new Set([...known.keys(), ...reported.keys()])) {
      const before = known.get(key);
      const next = reported.applyTo(key, before);
      if (this.#sources.disposed || sameValue(before, next)) continue;
      // A record that has changed meanwhile may be newer than these reports. Its change starts another pass.
      await writeImageRecord(this.#options, key, (now) =>
        now?.metadata.resourceVersion === before?.metadata.resourceVersion ? next : undefined,
      ).catch((error: unknown) => failures.push(error));
    }
    this.#assign();
    if (failures.length > 0) throw failures[0];
  }

  /** Starts and stops copies. Those for workloads go before those for retained revisions. */
  #assign(): void {
    const { cache, world } = this.#options;
    const nowMs = world.clock.monotonicMs();
    const rank = ({ placement }: LoadedImage): number => Number(placement?.usedBy !== 'Workload');
    const wanted = (this.#sources.disposed ? [] : cache.of(loadedImages).list())
      .toSorted((a, b) => rank(a) - rank(b))
      .flatMap((image) =>
        (image.placement?.pendingNodes ?? [])
          .filter((nodeName) => !image.copies?.nodes?.includes(nodeName))
          .map((nodeName) => ({ id: `${image.metadata.uid} ${image.spec.contentId} ${nodeName}`, image, nodeName })),
      );
    for (const [id, { stop }] of this.#transfers) if (!wanted.some((each) => each.id === id)) stop.abort();
    for (const [id, { dueMs }] of this.#retries)
      if (nowMs > dueMs + retryMsMax && !this.#transfers.has(id)) this.#retries.delete(id);
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { id, image, nodeName } of wanted) {
      const { namespace } = image.metadata;
      const { dueMs = nowMs } = this.#retries.get(id) ?? {};
      const own = [...this.#transfers.values()].filter((each) => each.namespace === namespace);
      const isBusy = own.length >= namespaceTransfersMax || own.some((each) => each.nodeName === nodeName);
      if (dueMs > nowMs) nextMs = Math.min(nextMs, dueMs);
      else if (!isBusy && this.#transfers.size < transfersMax) {
        const stop = new AbortController();
        const done = this.#copy(image, nodeName, stop.signal).then(() => this.#finish(id));
        this.#transfers.set(id, { namespace, nodeName, stop, done });
      }
    }
    this.#timer?.[Symbol.dispose]();
    if (Number.isFinite(nextMs)) this.#timer = world.timers.after(nextMs - nowMs, () => this.#assign());
  }

  /** A pause follows a success too, because the copy counts only when its node has reported it. */
  #finish(id: string): void {
    const pauseMs = Math.min(retryMsMax, Math.max(retryMsMin, 2 * (this.#retries.get(id)?.pauseMs ?? 0)));
    this.#retries.set(id, { pauseMs, dueMs: this.#options.world.clock.monotonicMs() + pauseMs });
    this.#transfers.delete(id);
    this.#assign();
  }

  /** Never rejects: a failure is written into the record, where it becomes a problem of the namespace. */
  async #copy(image: Stored<LoadedImage>, node: string, signal: AbortSignal): Promise<void> {
    const options = this.#options;
    const { metadata, spec } = image;
    try {
      await withArchive(
        options,
        image,
        signal,
        options.readBackup,
        (body, own, omitted) => askAboutImage(options, node, spec, own, { action: 'copy', body, omitted }),
        (source, own) => omittableLayers(options, spec, { source, target: node }, own),
      );
    } catch (error) {
      if (signal.aborted) return;
      await writeImageRecord(options, objectKey(metadata), (now) => {
        if (now?.spec.contentId !== spec.contentId) return undefined;
        const others = now.copies?.failures?.filter((each) => each.node !== node) ?? [];
        const failures = [...others, { node, message: failureText(error) }].slice(-failuresMax);
        return { ...now, copies: { ...now.copies, failures } };
      }).catch((err: unknown) => options.log.warn({ err, image: spec.image, node }, 'cannot record a failed copy'));
    }
  }
}
