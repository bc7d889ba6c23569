import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline, Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { digestsOf, type ImageInspection, type InspectedImage, imageNamespace, isNamespaceImage } from '@berth/api';
import { declaredDataDirectory } from '@berth/api/databases';
import type { Engine } from '../engine/engine.ts';
import { EngineError, messageOf } from '../engine/engine-error.ts';
import type { ImageAllowance } from './image-allowance.ts';
import { ArchiveError, bounded, confinedArchive, type LayerSources } from './image-archive.ts';
import { copiedImage, type ImageCopyOptions, receiveCopy, sendCopy, storeArchive } from './image-copies.ts';
import { findImageFor, type ImageOwner, markOwner } from './image-ownership.ts';
import type { ProvidedImage } from './image-provider.ts';
import { findLayerBlobs, hasLayerChain, listedImages, nameKnownImage, openBaseImage } from './listed-images.ts';
import type { ProvenBases } from './proven-bases.ts';
import { copiedLayers } from './upper-layers.ts';

export interface ImageEndpointsOptions extends ImageCopyOptions {
  readonly engine: ImageCopyOptions['engine'] & Pick<Engine, 'importImage' | 'listImages'>;
  readonly allowance: ImageAllowance;
  readonly bases: ProvenBases;
  /** The engine loads an archive that lacks the files of layers which it has. The containerd image store does not. */
  readonly reusesLayers?: boolean;
  readonly hasContainerdStore?: boolean;
  /** A deploy has asked for this image of a namespace, and is about to use it. */
  readonly onInspected?: (imageId: string) => void;
  /** The namespace is undefined for the images of an administrator. */
  readonly onLoaded: (namespace: string | undefined) => void;
  /** Answers a server's question about the project files of a service. */
  readonly fileVersions?: (question: never) => Promise<object>;
  /** Finds a shared image as a pod with these pull secrets would, and pulls it if the request says so. */
  readonly provide: (
    request: ImageInspection,
    owner: ImageOwner,
    signal: AbortSignal,
  ) => Promise<ProvidedImage | undefined>;
}

type Reply = readonly [code: number, body: string | object];

/** A request that the client has to correct. */
class BadRequest extends Error {}

const inspectionBytesMax = 1024 * 1024;
const pulls: readonly ImageInspection['pull'][] = ['always', 'base', 'missing', 'never', 'resolve', 'tag'];

/**
 * The images of this node, for the servers.
 *
 * - `/images` is for administrators. GET lists all images, or with `name` checks whether one exists; POST loads any archive.
 * - `/images/NAMESPACE?uid=UID` lists the images of a namespace. POST to `…/load` stores one, and POST to `…/inspect` describes one.
 * - With `content=partial`, a loaded archive has one image, and may lack layers of a listed one or of a proven base.
 * - With `content=known`, the body is the content ID of a listed image, which gets the name.
 * - POST to `…/files` gives the versions of project files.
 * - `…/copy` is for the leader. GET reads a recorded image, and POST stores one. It lacks `omitted` layers,
 *   which the leader chooses from `…/layers`.
 */
export async function serveImages(
  options: ImageEndpointsOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const url = new URL(request.url ?? '', 'http://agent');
  const [namespace, action = ''] = url.pathname.split('/').slice(2);
  // Keep the request open when a reader stops early, so that the response can still be sent.
  const upload: AsyncIterable<Buffer> = { [Symbol.asyncIterator]: () => request.iterator({ destroyOnReturn: false }) };
  const left = new AbortController();
  response.once('close', () => left.abort());
  const call = { method: request.method ?? '', query: url.searchParams, upload, signal: left.signal };
  const answering = namespace
    ? handleNamespaceImages(options, call, namespace, action)
    : handleClusterImages(options, call);
  const [code, body] = await answering.catch(
    (error: unknown): Reply => [isClientError(error) ? 400 : 500, messageOf(error)],
  );
  if (body instanceof Readable) return void pipeline(body, response, () => undefined);
  // A client that shares the node's engine only tags its image, and then lists the images.
  await options.recorded.refresh();
  const isText = typeof body === 'string';
  response
    .writeHead(code, { 'content-type': isText ? 'text/plain; charset=utf-8' : 'application/json' })
    .end(`${isText ? body : JSON.stringify(body)}\n`);
  // Drain the rest of the upload, which would otherwise block the connection.
  request.resume();
}

function isClientError(error: unknown): boolean {
  const isAboutImage = error instanceof EngineError && (error.code === 'invalid' || error.code === 'registry');
  return isAboutImage || error instanceof BadRequest || error instanceof ArchiveError;
}

interface Call {
  readonly method: string;
  readonly query: URLSearchParams;
  readonly upload: AsyncIterable<Buffer>;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
}

async function handleClusterImages(
  { architecture, engine, onLoaded, recorded, reusesLayers }: ImageEndpointsOptions,
  { method, query, upload }: Call,
): Promise<Reply> {
  const name = query.get('name') ?? '';
  if (method === 'POST') {
    const openBase = (layers: readonly unknown[]) => openBaseImage(engine, 'administrator', layers);
    const store = (archive: Readable) => engine.loadImages(archive);
    const hasChain = reusesLayers ? hasLayerChain.bind(undefined, engine, 'administrator') : undefined;
    await recorded.trackLoad(() => {
      if (query.get('content') === 'known') return nameKnownImage(engine, 'administrator', upload, name);
      return query.get('content') === 'partial'
        ? storeArchive(confinedArchive(upload, { architecture, hasChain, name, openBase }), store)
        : store(Readable.from(upload));
    });
    onLoaded(undefined);
    return [200, 'loaded'];
  }
  if (method !== 'GET') return [405, 'method not allowed: use GET to list images and POST to load them'];
  if (name === '') return [200, { items: await listedImages(engine, 'administrator') }];
  return (await engine.inspectImage(name)) === undefined ? [204, ''] : [200, name];
}

async function handleNamespaceImages(
  options: ImageEndpointsOptions,
  call: Call,
  namespace: string,
  action: string,
): Promise<Reply> {
  const owner = { namespace, uid: call.query.get('uid') ?? undefined };
  const { contentId = '', name = '', omitted = 0, sizeBytes } = Object.fromEntries(call.query);
  const copy = { name, contentId, sizeBytes: Number(sizeBytes), owner, omitted: Number(omitted) };
  switch (`${call.method} ${action}`) {
    case 'GET layers':
      return [200, await copiedLayers(options.engine, await copiedImage(options, copy))];
    case 'GET copy':
      return [200, await sendCopy(options, copy)];
    case 'POST copy': {
      const receive = (upload: AsyncIterable<Buffer>, count?: (bytes: number) => void) =>
        receiveCopy(
          options,
          copy,
          upload,
          call.signal,
          layerSources(options, owner, { isPartial: copy.omitted > 0, count }),
        );
      await (imageNamespace(name) === undefined
        ? receive(call.upload)
        : options.allowance.load(namespace, call.upload, receive));
      options.onLoaded(imageNamespace(name));
      return [200, 'copied'];
    }
    case 'GET ':
      return [200, { items: await listedImages(options.engine, owner) }];
    case 'POST load':
      await options.allowance.load(namespace, call.upload, (upload, count) =>
        load(options, { ...call, upload }, owner, count),
      );
      options.onLoaded(namespace);
      return [200, 'loaded'];
    case 'POST files':
      return [200, (await options.fileVersions?.((await json(call.upload)) as never)) ?? {}];
    case 'POST inspect': {
      const request = await inspectionOf(call.upload);
      const isShared = imageNamespace(request.name) === undefined;
      const finding = isShared
        ? options.provide(request, owner, call.signal)
        : findImageFor(options.engine, request.name, owner);
      const isBase = isShared && request.pull === 'base';
      if (isBase) options.bases.add(owner, finding);
      const image = await finding;
      if (image !== undefined && !isShared) options.onInspected?.(image.id);
      return image === undefined ? [204, ''] : [200, { ...inspected(image), ...(isBase && { layers: image.layers }) }];
    }
    default:
      return [405, 'the images of a namespace are listed with GET, and loaded and inspected with POST'];
  }
}

async function load(
  options: ImageEndpointsOptions,
  { query, upload }: Call,
  owner: ImageOwner,
  count: (bytes: number) => void,
): Promise<void> {
  const { architecture, engine } = options;
  const name = query.get('name') ?? '';
  const content = query.get('content') ?? 'image';
  if (!isNamespaceImage(owner.namespace, name))
    throw new BadRequest(`name: must be berth.local/${owner.namespace}/NAME:TAG, got ${JSON.stringify(name)}`);
  if (content !== 'image' && content !== 'partial' && content !== 'known' && content !== 'files')
    throw new BadRequest(`content: must be image, partial, known or files, got ${JSON.stringify(content)}`);
  const destination = {
    architecture,
    name,
    ...layerSources(options, owner, { isPartial: content === 'partial', count }),
  };
  if (content === 'known') await nameKnownImage(engine, owner, upload, name);
  else if (content === 'files')
    await storeArchive(Readable.from(bounded(upload)), (archive) => engine.importImage(archive, name, filesImage));
  else await storeArchive(confinedArchive(upload, destination), (archive) => engine.loadImages(archive));
  await markOwner(engine, name, owner);
}

/** Where a namespace's archive gets the layers that it lacks. The containerd store also records a whole one's blobs. */
export function layerSources(
  { bases, engine, hasContainerdStore, onInspected, reusesLayers }: ImageEndpointsOptions,
  owner: ImageOwner,
  { count, isPartial }: { readonly isPartial: boolean; readonly count?: ((bytes: number) => void) | undefined },
): LayerSources {
  if (!isPartial) return hasContainerdStore ? { findBlobs: async () => undefined } : {};
  const sender = { ...owner, bases: () => bases.of(owner) };
  return {
    openBase: (layers) => openBaseImage(engine, sender, layers, count),
    hasChain: reusesLayers ? (layers) => hasLayerChain(engine, sender, layers) : undefined,
    findBlobs: hasContainerdStore ? (layers) => findLayerBlobs(engine, sender, layers, onInspected) : undefined,
  };
}

/** An image that only carries files, to seed a volume. */
export const filesImage = { entrypoint: ['/none'], purpose: 'files' } as const;

async function inspectionOf(upload: AsyncIterable<Buffer>): Promise<ImageInspection> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of upload) {
    bytes += chunk.length;
    if (bytes > inspectionBytesMax) throw new BadRequest(`the body has more than ${inspectionBytesMax} bytes`);
    chunks.push(chunk);
  }
  const { name, pull = 'never', pullSecrets = [] } = fieldsOf(Buffer.concat(chunks).toString());
  // The name becomes a part of a path of the engine's API.
  if (typeof name !== 'string' || !/^[\w[][\w.:@/\]-]{0,400}$/.test(name) || /\/\.*(?:\/|$)/.test(name))
    throw new BadRequest(`name: must be the name of an image, got ${JSON.stringify(name)}`);
  const known = pulls.find((each) => each === pull);
  if (known === undefined)
    throw new BadRequest(`pull: must be always, base, missing, never, resolve or tag, got ${JSON.stringify(pull)}`);
  const isData = (data: unknown) =>
    typeof data === 'object' && data !== null && Object.values(data).every((each) => typeof each === 'string');
  if (!Array.isArray(pullSecrets) || !pullSecrets.every(isData))
    throw new BadRequest('pullSecrets: must be a list with the data of Secrets');
  return { name, pull: known, pullSecrets };
}

function fieldsOf(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    throw new BadRequest('the body must be JSON');
  }
}

function inspected({
  contentId,
  environment = [],
  healthcheck,
  id,
  isPassed,
  names,
  ports,
  volumes = [],
}: ProvidedImage): InspectedImage {
  const digests = digestsOf(names);
  return {
    id,
    ...(contentId && { contentId }),
    digests,
    volumes,
    ...(healthcheck && { healthcheck }),
    ...(ports && { ports }),
    ...declaredDataDirectory(environment),
    ...(isPassed && { isPassed }),
  };
}
