import { podTemplateHash } from '../apps/pod-template-hash.ts';
import type { ImagePlacement, LoadedImage, LoadedImageSpec } from '../berth/v1/loaded-image.ts';
import { imageNamespace, isNamespaceImage, isSharedImage, recordNamespace } from '../core/v1/namespace-images.ts';
import { isNodeReady, type Node } from '../core/v1/node.ts';
import { isFields } from '../meta/json-annotation.ts';
import { given } from '../schema/field-builder.ts';
import type { Section } from '../section/section.ts';
import { stackLabel } from '../stack/stack-names.ts';
import { parseTime } from '../text/time.ts';
import { type ImageOrigins, imageOrigins } from './image-availability.ts';
import { architectureOf } from './image-placement.ts';

/** What the nodes of its architecture know of a LoadedImage. */
export type ImageEntry = Pick<LoadedImageSpec, 'contentId'> &
  Pick<ImagePlacement, 'keptOn' | 'message' | 'state'> & {
    /** A deploy has sent the image, and its stack no longer needs it. */
    readonly isExpired?: true;
  };

/** The name of a loaded image in the engine of a node. */
export interface ReportedImage extends Required<Omit<LoadedImageSpec, 'architecture' | 'namespaceUid'>> {
  /** The UIDs of the namespaces of this name for which an agent has stored the image. Empty after `docker tag`. */
  readonly owners: readonly string[];
}

/** The keys are the names of the images. */
export const imageSection: Section<ImageEntry, { readonly images: readonly ReportedImage[] }> = { name: 'images' };

/** A node leaves further images out of its report, beginning with the unused ones of the namespace that has most. */
export const imageReportLengthMax = 1_000;

export function imageRecordKey({ architecture, image }: Pick<LoadedImageSpec, 'architecture' | 'image'>): string {
  const words = `${image
    .split('/')
    .slice(isSharedImage(image) ? 0 : 2)
    .join('-')}-${architecture}`
    .toLowerCase()
    .slice(0, 200);
  const name = [...(words.match(/[a-z\d]+/g) ?? []), podTemplateHash([image, architecture])].join('-');
  return `${recordNamespace(image)}/${name}`;
}

/** The record after a load or a restore. With another ID, all copies become outdated. */
export function withImage(before: LoadedImage | undefined, spec: LoadedImageSpec): LoadedImage {
  const [namespace = '', name = ''] = imageRecordKey(spec).split('/');
  if (before?.spec.namespaceUid !== spec.namespaceUid)
    return { apiVersion: 'berth.dev/v1', kind: 'LoadedImage', metadata: before?.metadata ?? { namespace, name }, spec };
  if (before.spec.contentId === spec.contentId) return { ...before, spec };
  const { nodes = [], outdatedNodes = [] } = before.copies ?? {};
  return { ...before, spec, copies: { outdatedNodes: [...nodes, ...outdatedNodes].sort() } };
}

/** Records whose deploy has sent the image last, if any. `berth stack rm` may delete it, because a deploy sends it again. */
export function withStack(image: LoadedImage, stack: string | undefined): LoadedImage {
  const { [stackLabel]: _earlier, ...others } = image.metadata.labels ?? {};
  const labels = stack === undefined ? others : { ...others, [stackLabel]: stack };
  return { ...image, metadata: { ...image.metadata, labels } };
}

/** Adds a node that has just confirmed the recorded ID. */
export function withCopy(image: LoadedImage, nodeName: string): LoadedImage {
  const { failures = [], nodes = [], outdatedNodes = [] } = image.copies ?? {};
  const copies = {
    nodes: [...new Set([...nodes, nodeName])].sort(),
    outdatedNodes: outdatedNodes.filter((name) => name !== nodeName),
    failures: failures.filter(({ node }) => node !== nodeName),
  };
  return { ...image, copies };
}

interface Copy {
  readonly node: Node;
  readonly spec: Required<LoadedImageSpec>;
  readonly isFromAgent: boolean;
}

/** The reports of all nodes. A node without a report keeps the copies that the records list for it. */
export class ImageReports {
  readonly #copies = new Map<string, Copy[]>();
  readonly #nodes: ReadonlySet<string | undefined>;
  readonly #reporting = new Set<string | undefined>();

  /** `reportOf` may return any JSON. `uidOf` returns undefined for a namespace that is gone or terminating. */
  constructor(
    nodes: readonly Node[],
    reportOf: (nodeName: string) => unknown,
    uidOf: (namespace: string) => string | undefined,
  ) {
    this.#nodes = new Set(nodes.map((node) => node.metadata.name));
    let origins: ImageOrigins | undefined;
    for (const node of nodes) {
      const report = reportOf(node.metadata.name ?? '');
      if (!isFields(report) || !Array.isArray(report['images'])) continue;
      this.#reporting.add(node.metadata.name);
      for (const each of report['images'].slice(0, imageReportLengthMax).filter(isReportedImage)) {
        const { contentId, image, loadedAtMs, owners, sizeBytes } = each;
        if (isSharedImage(image)) origins ??= imageOrigins(nodes);
        if (isSharedImage(image) && origins?.get(image)) continue;
        const namespaceUid = uidOf(recordNamespace(image));
        const isFromAgent = owners.length > 0;
        if (namespaceUid === undefined || (isFromAgent && !owners.includes(namespaceUid))) continue;
        const spec = { image, architecture: architectureOf(node), contentId, namespaceUid, sizeBytes, loadedAtMs };
        const key = imageRecordKey(spec);
        const copies = this.#copies.get(key) ?? [];
        this.#copies.set(key, copies);
        copies.push({ node, spec, isFromAgent });
      }
    }
  }

  keys(): Iterable<string> {
    return this.#copies.keys();
  }

  /** The record with the reported copies. A name without a record gets one, for the image that was loaded last. */
  applyTo(key: string, before: LoadedImage | undefined): LoadedImage | undefined {
    const reported = this.#copies.get(key) ?? [];
    const byTime = reported.toSorted((a, b) => b.spec.loadedAtMs - a.spec.loadedAtMs);
    const newest =
      before !== undefined && isSharedImage(before.spec.image)
        ? sharedImageAfter(before, byTime)
        : byTime.find((copy) => before === undefined || this.#replaces(copy, before, reported))?.spec;
    const image = newest === undefined ? before : withImage(before, newest);
    if (image === undefined) return undefined;
    const { backup, failures = [], nodes: held, outdatedNodes } = image.copies ?? {};
    const { same = [], other = [] } = Object.groupBy(reported, ({ spec }) =>
      spec.contentId === image.spec.contentId ? 'same' : 'other',
    );
    const merged = (known: readonly string[] | undefined, found: readonly Copy[]): readonly string[] =>
      [...new Set([...this.#silent(known), ...found.map(({ node }) => node.metadata.name ?? '')])].sort();
    const nodes = merged(held, same);
    const copies = given({
      nodes,
      outdatedNodes: merged(outdatedNodes, other),
      failures: failures.filter(({ node }) => this.#nodes.has(node) && !nodes.includes(node)),
      backup: same.some(({ node }) => isNodeReady(node)) ? undefined : backup,
    });
    return { ...image, copies };
  }

  /**
   * Servers of 0.2.0 record no loads. A later load counts if it was made before the record existed, or if it has
   * replaced every copy, as during a downgrade. Only a node that had the recorded image shows that, because the
   * time of an older image rises with each new tag, and with a fast clock.
   */
  #replaces({ isFromAgent, node, spec }: Copy, image: LoadedImage, reported: readonly Copy[]): boolean {
    const { contentId, loadedAtMs = 0 } = image.spec;
    if (spec.namespaceUid !== image.spec.namespaceUid) return true;
    if (spec.loadedAtMs <= loadedAtMs) return false;
    if (spec.loadedAtMs < (parseTime(image.metadata.creationTimestamp ?? '') ?? 0)) return true;
    return (
      isFromAgent &&
      new Set<string | undefined>(image.copies?.nodes).has(node.metadata.name) &&
      reported.every((copy) => copy.spec.contentId !== contentId) &&
      this.#silent(image.copies?.nodes).length === 0
    );
  }

  #silent(names: readonly string[] = []): readonly string[] {
    return names.filter((name) => this.#nodes.has(name) && !this.#reporting.has(name));
  }
}

/**
 * Administrators also change a shared name with Docker, so its record follows the nodes: one that had the recorded
 * image and now has another, or else the latest load. The time never falls, so that no outdated copy counts as later.
 */
function sharedImageAfter({ copies, spec }: LoadedImage, latestFirst: readonly Copy[]): LoadedImageSpec {
  const held = new Set<string | undefined>(copies?.nodes);
  const changed = latestFirst.find(
    (copy) => held.has(copy.node.metadata.name) && copy.spec.contentId !== spec.contentId,
  );
  const latest = latestFirst.find((copy) => copy.spec.loadedAtMs > (spec.loadedAtMs ?? 0))?.spec ?? spec;
  return changed === undefined ? latest : { ...changed.spec, loadedAtMs: latest.loadedAtMs ?? 0 };
}

function isReportedImage(value: unknown): value is ReportedImage {
  const { contentId, image, loadedAtMs, owners, sizeBytes } = isFields(value) ? value : ({} as Record<string, unknown>);
  return (
    typeof image === 'string' &&
    (isSharedImage(image) || isNamespaceImage(imageNamespace(image) ?? '', image)) &&
    typeof contentId === 'string' &&
    /^[\da-f]{64}$/.test(contentId) &&
    Array.isArray(owners) &&
    [loadedAtMs, sizeBytes].every((each) => Number.isSafeInteger(each) && Number(each) >= 0)
  );
}

/** What the source of a copy tells the leader about the image. */
export interface CopiedLayers {
  /** As in `ListedImage`. */
  readonly layers: readonly string[];
  /** An image in a registry that has this number of the lowest layers. Its name has a digest. */
  readonly base?: { readonly name: string; readonly layerCount: number } | undefined;
}
