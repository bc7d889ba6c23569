import { addAbortSignal, pipeline, Readable, Transform } from 'node:stream';
import { type ImageNode, type ListedImage, runsOn, sharedLayers } from '@berth/api';
import { inParallel } from '@berth/client';
import type { World } from '@berth/world';
import { terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { BaseImage } from './base-images.ts';
import type { PartialArchive } from './layer-files.ts';
import type { LayerSource } from './layer-source.ts';
import { type LocalImage, savedImage } from './local-images.ts';
import type { ArchiveContent, NodeImages } from './node-images.ts';
import type { StoredExport } from './partial-archive.ts';

/** Transfers share the connection to a server, so more of them would not be faster. */
const transfersAtOnce = 3;

/** Something that nodes store as an image. */
export interface OutgoingImage {
  readonly name: string;
  /** Absent if the name is content-addressed, so that a node with the name has the image. */
  readonly ids?: Pick<LocalImage, 'id' | 'contentId'>;
  /** Absent if every node can use it. */
  readonly architecture?: string | undefined;
  /** The same for all names of an image. */
  readonly contentId?: string;
  readonly layers?: LocalImage['layers'];
  readonly sizeBytes: number;
  readonly content: ArchiveContent;
  open(): Readable;
  /** As `LayerSource.without`. */
  without?(omittedLayers: number): Promise<PartialArchive>;
  findBase?(): Promise<BaseImage | undefined>;
}

export function outgoingImage(name: string, image: LocalImage, source?: LayerSource): OutgoingImage {
  const { architecture, contentId, layers, sizeBytes } = image;
  return {
    ...{ name, architecture, contentId, layers, sizeBytes, content: 'image', open: () => savedImage(name) },
    ...(source && { without: (omittedLayers) => source.without(image, omittedLayers) }),
  };
}

interface Output {
  readonly terminal: Terminal;
  readonly world: World;
  /** Words the error of a transfer. */
  readonly explain?: (image: OutgoingImage, cause: Error) => Error;
  /** Has a node pull a base image, and resolves with its layers. */
  readonly pullBase?: ((node: string, name: string) => Promise<readonly string[]>) | undefined;
}

/**
 * Sends images to the ready nodes that lack them, through the servers and the connections that the agents keep. Warns of nodes that are not ready
 * or have another architecture. Sends nothing if no ready node can run one of the images.
 */
export async function sendImages(
  { explain = (_, cause) => cause, pullBase, terminal, world }: Output,
  target: NodeImages,
  images: readonly OutgoingImage[],
  nodes: readonly ImageNode[],
): Promise<void> {
  const [first] = images;
  if (first === undefined) return;
  const steps = terminalSteps(terminal, world.clock);
  const { ready = [], away = [] } = Object.groupBy(nodes, (node) => (node.ready ? 'ready' : 'away'));
  for (const image of images) {
    const others = ready.filter(({ architecture }) => !runsOn(image.architecture, architecture));
    if (others.length === 0) continue;
    if (others.length === ready.length) throw explain(image, new Error(architectureError(image, others)));
    terminal.error(
      `Warning: ${image.name} is for ${image.architecture}, so it is not sent to ${withArchitectures(others)}`,
    );
  }
  await using exports = new Exports();
  const warned = new Set<string>();
  const warn = (text: string): void => {
    if (!warned.has(text)) terminal.error(`Warning: ${text}`);
    warned.add(text);
  };
  const shownPull: Output['pullBase'] =
    pullBase && ((node, name) => steps.run(`pull ${name} on ${node}`, () => pullBase(node, name)));
  const sendTo = async ({ architecture, name: node }: ImageNode): Promise<void> => {
    let present = await target.list(node).catch((cause: Error) => Promise.reject(explain(first, cause)));
    for (const image of images) {
      if (!runsOn(image.architecture, architecture) || present.some((listed) => isSame(listed, image))) continue;
      const { contentId, layers, name, sizeBytes } = image;
      const isRepeated = ready.length > 1 || images.some((other) => other !== image && other.contentId === contentId);
      await steps
        .run(`${name} to ${node}`, (progress) => {
          const sendArchive = (archive: OutgoingImage) => send(target, node, archive, progress);
          return sendMissing(image, { exports, isRepeated, node, present, pullBase: shownPull, sendArchive, warn });
        })
        .catch((cause: unknown) => Promise.reject(explain(image, cause as Error)));
      if (contentId !== undefined && layers !== undefined)
        present = [...present, { name, id: '', contentId, layers, sizeBytes }];
    }
  };
  // The nodes of a local cluster share an engine, which can reject concurrent loads of one name. They all have the
  // images once the first node has them.
  for (const group of [ready.slice(0, 1), ready.slice(1)]) await inParallel(group, transfersAtOnce, sendTo);
  if (away.length > 0) {
    const names = away.map(({ name }) => name).join(', ');
    const advice = 'nodes get them from each other when they need them';
    terminal.error(`Warning: no images were sent to ${names} (not ready); ${advice}`);
  }
}

/** All nodes and all names of an image share one `docker save` and its temporary file. */
class Exports implements AsyncDisposable {
  readonly #stored = new Map<string, Promise<StoredExport | undefined>>();
  readonly #files = new AsyncDisposableStack();

  has({ contentId, name }: OutgoingImage): boolean {
    return this.#stored.has(contentId ?? name);
  }

  /** Undefined if the file cannot be written. A fault of the export occurs again without it, and is reported then. */
  of({ contentId, name, open }: OutgoingImage): Promise<StoredExport | undefined> {
    const create = async () => this.#files.use(await (await import('./partial-archive.ts')).storedExport(open));
    const stored = this.#stored.get(contentId ?? name) ?? create().catch(() => undefined);
    this.#stored.set(contentId ?? name, stored);
    return stored;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#files.disposeAsync();
  }
}

interface Transfer extends Pick<Output, 'pullBase'> {
  readonly node: string;
  /** The images of the node. */
  readonly present: readonly ListedImage[];
  readonly exports: Exports;
  /** Another node or name may need the same archive. */
  readonly isRepeated: boolean;
  sendArchive(archive: OutgoingImage): Promise<void>;
  warn(text: string): void;
}

/**
 * Sends only the name of an image that the node has, and otherwise leaves out the longest chain of layers that its base
 * image or one of the node's images has too. If that fails, the agent may have removed its image meanwhile, so a larger
 * archive follows. A lasting fault occurs again with the whole archive, and is reported then.
 */
async function sendMissing(image: OutgoingImage, transfer: Transfer): Promise<void> {
  const { exports, isRepeated, present, sendArchive, warn } = transfer;
  const succeeds = (archive: Partial<OutgoingImage>): Promise<boolean> =>
    sendArchive({ ...image, ...archive }).then(
      () => true,
      () => false,
    );
  const { contentId, layers: own = [] } = image;
  if (contentId !== undefined && present.some((listed) => listed.contentId === contentId))
    if (await succeeds({ content: 'known', sizeBytes: 0, open: () => Readable.from([Buffer.from(contentId)]) })) return;
  const sendWithout: SendWithout = async (omitted, signal = new AbortController().signal) => {
    const explainExport = ({ message }: Error) =>
      void warn(`${image.name} is exported as a whole to get its new layers, because ${message}`);
    const upper = exports.has(image) ? undefined : await image.without?.(omitted).catch(explainExport);
    const archive = upper ?? (await exports.of(image))?.without(omitted);
    if (archive === undefined) warn(`${image.name} is sent as a whole, because its export cannot be stored in TMPDIR`);
    if (archive === undefined || signal.aborted) return false;
    return await succeeds({ ...archive, open: () => addAbortSignal(signal, archive.open()), content: 'partial' });
  };
  const shared = Math.max(0, ...present.map(({ layers }) => sharedLayers(own, layers)));
  if (await sendAboveBase(image, shared, transfer, sendWithout)) return;
  if (shared > 0 && (await sendWithout(shared))) return;
  const stored = own.length > 0 && (isRepeated || exports.has(image)) ? await exports.of(image) : undefined;
  await sendArchive({ ...image, ...stored?.without(0) });
}

/** Resolves with false if the node has not stored the image. */
type SendWithout = (omittedLayers: number, signal?: AbortSignal) => Promise<boolean>;

/** Has the node pull the base image, if that has more than the `shared` layers, and sends the others meanwhile. */
async function sendAboveBase(
  { findBase, layers: own = [] }: OutgoingImage,
  shared: number,
  { node, pullBase, warn }: Transfer,
  sendWithout: SendWithout,
): Promise<boolean> {
  const base = shared < own.length ? await findBase?.().catch(() => undefined) : undefined;
  if (base === undefined || pullBase === undefined || base.layerCount <= shared) return false;
  const lacking = new AbortController();
  const giveUp = (reason: string): void => {
    warn(`layers of the base image ${base.name} are sent from this machine, because ${reason}`);
    lacking.abort();
  };
  const pulled = pullBase(node, base.name).then(
    (layers) => {
      if (sharedLayers(own, layers) < base.layerCount) giveUp(`its registry gives ${node} other layers`);
      return sharedLayers(own, layers);
    },
    ({ message }: Error) => giveUp(`${node} cannot pull it: ${message}`) ?? 0,
  );
  const [isSent, count] = await Promise.all([base.isExact && sendWithout(base.layerCount, lacking.signal), pulled]);
  return isSent || (count > shared && (await sendWithout(count)));
}

/** An image has one ID in Docker's older image store and others in the containerd store. */
function isSame(listed: ListedImage, { ids, name }: OutgoingImage): boolean {
  return listed.name === name && (ids === undefined || listed.id === ids.id || listed.contentId === ids.contentId);
}

export function architectureError(
  { architecture, name }: Pick<OutgoingImage, 'architecture' | 'name'>,
  nodes: readonly ImageNode[],
): string {
  return `${name} is for ${architecture}, which ${withArchitectures(nodes)} cannot run: build or pull it with --platform linux/${nodes[0]?.architecture}`;
}

const nodesNamedMax = 5;

/** Such as `node-1 (arm64), node-2 (arm64) and 7 more`. */
function withArchitectures(nodes: readonly ImageNode[]): string {
  const named = nodes.slice(0, nodesNamedMax).map(({ architecture, name }) => `${name} (${architecture})`);
  return named.join(', ') + (nodes.length > named.length ? ` and ${nodes.length - named.length} more` : '');
}

async function send(
  target: NodeImages,
  node: string,
  image: OutgoingImage,
  progress: (note: string) => void,
): Promise<void> {
  let sent = 0;
  const counted = new Transform({
    transform(bytes: Buffer, _encoding, done) {
      sent += bytes.length;
      progress(`${megabytes(sent)} of about ${megabytes(image.sizeBytes)} MB`);
      done(undefined, bytes);
    },
  });
  const source = image.open();
  pipeline(source, counted, () => undefined);
  try {
    await target.load(node, image.name, counted, image.content);
    progress(`${megabytes(sent)} MB`);
  } catch (error) {
    // A read error on the archive is the root cause of the failed request.
    throw source.errored ?? error;
  } finally {
    counted.destroy();
  }
}

export function megabytes(bytes: number): string {
  return (bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0);
}
