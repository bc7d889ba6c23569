import { createHash } from 'node:crypto';
import type { Readable } from 'node:stream';
import { imageContent, imageDeclarations, imageOrigin, parseImage, repositoryOf, withDefaultTag } from '@berth/api';
import type Docker from 'dockerode';
import { engineErrorOf } from './docker-error.ts';
import type { ImageContent, ImageRecord, PullWatcher, RegistryCredentials } from './engine.ts';
import { EngineError } from './engine-error.ts';
import { jsonLines } from './json-lines.ts';
import { layerBlobsIn } from './layer-blobs.ts';
import type { PulledImages } from './pulled-images.ts';

/** Berth builds or loads the images with these names. A registry at such an address must not supply them. */
const ownRegistries: readonly (string | undefined)[] = ['berth.dev', 'berth.local', 'berth.invalid'];

/** Pulls an image. Rejects with the registry's error message. */
export async function pullDockerImage(
  docker: Docker,
  reference: string,
  credentials: RegistryCredentials | undefined,
  watcher?: PullWatcher,
): Promise<void> {
  if (ownRegistries.includes(parseImage(reference).registry))
    throw new EngineError(
      'registry',
      `${reference} is a local image of Berth and is never pulled: load it onto the node, and set imagePullPolicy to IfNotPresent`,
    );
  try {
    // Docker cancels a pull when the connection of its last client closes.
    const request = {
      // Without a tag Docker would fetch every tag of the repository.
      fromImage: withDefaultTag(reference),
      ...(watcher === undefined ? {} : { abortSignal: watcher.signal }),
    };
    const progress = (await docker.createImage(authConfig(credentials), request)) as Readable;
    await drainProgress(progress, watcher?.onProgress);
  } catch (thrown) {
    const error = engineErrorOf(thrown, `pulling image ${reference}`);
    throw error.code === 'unreachable' ? error : new EngineError('registry', error.message, { cause: thrown });
  }
}

export async function resolveDockerImage(
  docker: Docker,
  reference: string,
  credentials: RegistryCredentials | undefined,
): Promise<string> {
  try {
    const options = { authconfig: authConfig(credentials) as Docker.AuthConfig };
    return (await docker.getImage(withDefaultTag(reference)).distribution(options)).Descriptor.digest;
  } catch (thrown) {
    const error = engineErrorOf(thrown, `asking the registry for ${reference}`);
    throw error.code === 'unreachable' ? error : new EngineError('registry', error.message, { cause: thrown });
  }
}

/**
 * Marks an image that Berth built, and its purpose. Cluster teardown finds such images by this label, even untagged.
 */
export const purposeLabel = 'berth.dev/image';

export async function importDockerImage(
  docker: Docker,
  archive: Readable,
  reference: string,
  { entrypoint, purpose }: ImageContent,
): Promise<void> {
  const response = (await docker.importImage(archive, {
    ...tagParameters(reference),
    changes: `ENTRYPOINT ${JSON.stringify(entrypoint)}\nLABEL ${purposeLabel}=${purpose}`,
  })) as Readable;
  await drainProgress(response);
}

/** The query with which the engine gives an image this name. */
export function tagParameters(name: string): { readonly repo: string; readonly tag: string } {
  return { repo: repositoryOf(name), tag: parseImage(name).tag ?? 'latest' };
}

/** Reads the archive to its end, even if the engine rejects it. */
export async function loadDockerImages(docker: Docker, archive: Readable): Promise<void> {
  await drainProgress((await docker.loadImage(archive)) as Readable);
}

export async function listDockerImages(
  docker: Docker,
  pulled: PulledImages | undefined,
): Promise<readonly ImageRecord[]> {
  const images = await docker.listImages();
  return images.map((image) => ({
    id: image.Id,
    names: [...(image.RepoTags ?? []), ...(image.RepoDigests ?? [])].filter((name) => !name.includes('<none>')),
    ...originOf(image, pulled),
    sizeBytes: image.Size,
    user: '',
  }));
}

/** Converts the response of `GET /images/NAME/json`. */
export function imageRecordOf(image: Docker.ImageInspectInfo, pulled: PulledImages | undefined): ImageRecord {
  const taggedAtMs = Date.parse((image as { Metadata?: { LastTagTime?: string } }).Metadata?.LastTagTime ?? '');
  const layerBlobs = layerBlobsIn(
    (image as { Descriptor?: { annotations?: Record<string, string> } }).Descriptor?.annotations,
  );
  return {
    id: image.Id,
    names: [...(image.RepoTags ?? []), ...(image.RepoDigests ?? [])],
    ...originOf(image, pulled),
    contentId: createHash('sha256').update(imageContent(image)).digest('hex'),
    ...(image.RootFS?.Layers && { layers: image.RootFS.Layers }),
    ...(layerBlobs && { layerBlobs }),
    ...(taggedAtMs > 0 && { taggedAtMs }),
    sizeBytes: image.Size,
    user: image.Config?.User ?? '',
    entrypoint: [image.Config?.Entrypoint ?? []].flat(),
    arguments: image.Config?.Cmd ?? [],
    environment: image.Config?.Env ?? [],
    ...imageDeclarations(image.Config),
  };
}

/** Where the engine does not tell the origin, only a pull of this node shows that a registry has the image. */
function originOf(
  { Id, RepoDigests }: Pick<Docker.ImageInfo, 'Id' | 'RepoDigests'>,
  pulled: PulledImages | undefined,
): Pick<ImageRecord, 'isLocal'> {
  const isUnknown = imageOrigin({ id: Id, names: RepoDigests ?? [] }) === 'unknown';
  return isUnknown && pulled?.has(Id) !== true ? { isLocal: true } : {};
}

interface ProgressLine {
  /** The layer ID. */
  readonly id?: string;
  readonly errorDetail?: { readonly message?: string };
  /** The same message. Newer engines omit it. */
  readonly error?: string;
  readonly stream?: string;
}

/** These calls send their status code before the work is done, so errors arrive as lines of the response. */
export async function drainProgress(progress: AsyncIterable<Uint8Array>, onProgress?: () => void): Promise<void> {
  // The containerd image store repeats the last line of every layer while nothing happens.
  const lastLines = new Map<string | undefined, string>();
  for await (const line of jsonLines(progress)) {
    const { errorDetail, error, id, stream } = (line ?? {}) as ProgressLine;
    const text = JSON.stringify(line);
    if (lastLines.get(id) !== text) onProgress?.();
    lastLines.set(id, text);
    if (errorDetail !== undefined || error !== undefined)
      throw new EngineError('registry', errorDetail?.message ?? error ?? 'the engine gave no reason');
    // The containerd image store reports this failure of a load as ordinary output.
    if (stream?.startsWith('Error unpacking image') === true) throw new EngineError('registry', stream.trim());
  }
}

function authConfig(credentials: RegistryCredentials | undefined): object {
  if (credentials === undefined) return {};
  const { server: serveraddress, username, password } = credentials;
  return { serveraddress, username, password };
}
