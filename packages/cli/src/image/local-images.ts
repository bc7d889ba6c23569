import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { PassThrough, type Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import {
  digestsOf,
  type ImageConfiguration,
  type ImageOrigin,
  type InspectedImage,
  imageContent,
  imageDeclarations,
  imageOrigin,
} from '@berth/api';
import { declaredDataDirectory } from '@berth/api/databases';
import { run } from '../machine/machine-command.ts';

/** An image in the Docker Engine of this machine. */
export interface LocalImage extends InspectedImage {
  readonly sizeBytes: number;
  readonly architecture: string | undefined;
  /** As `ListedImage.contentId`. */
  readonly contentId: string;
  /** As `ListedImage.layers`. */
  readonly layers: readonly string[];
  /** With regard to the registry of the name under which it was found. */
  readonly origin: ImageOrigin;
  /** All its names with a tag. */
  readonly tags?: readonly string[];
}

interface Inspection {
  readonly Id: string;
  readonly Size: number;
  readonly Architecture?: string;
  readonly RootFS?: { readonly Layers?: readonly string[] | null };
  readonly RepoDigests?: readonly string[] | null;
  readonly RepoTags?: readonly string[] | null;
  readonly Config?: ImageConfiguration;
}

export async function docker(...args: readonly string[]): Promise<string> {
  return (await run('docker', ...args)).trim();
}

/** Rejects with Docker's message when there is no such image. */
export async function localImage(name: string): Promise<LocalImage> {
  const found = JSON.parse(await docker('image', 'inspect', '--format', '{{json .}}', '--', name)) as Inspection;
  const names = found.RepoDigests ?? [];
  const contentId = createHash('sha256').update(imageContent(found)).digest('hex');
  return {
    id: found.Id,
    contentId,
    layers: found.RootFS?.Layers ?? [],
    architecture: found.Architecture,
    sizeBytes: found.Size,
    digests: digestsOf(names),
    origin: imageOrigin({ id: found.Id, names }, name),
    tags: found.RepoTags ?? [],
    ...imageDeclarations(found.Config),
    ...declaredDataDirectory(found.Config?.Env ?? []),
  };
}

/**
 * The output of `docker save`. The stream fails if the command does, so that a partial archive is never taken as
 * complete.
 */
export function savedImage(name: string): Readable {
  const archive = new PassThrough();
  const child = spawn('docker', ['save', '--', name], { stdio: ['ignore', 'pipe', 'pipe'] });
  const errors = text(child.stderr).catch(() => '');
  child.stdout.pipe(archive, { end: false });
  child.on('error', (error) => archive.destroy(error));
  child.on('close', (code) => {
    if (code === 0) archive.end();
    else void errors.then((message) => archive.destroy(new Error(`docker save ${name}: ${message.trim()}`)));
  });
  archive.on('close', () => {
    child.kill();
    child.stdout.destroy();
  });
  return archive;
}

const shortIdLength = 12;

export function shortId(id: string): string {
  return id.replace(/^sha256:/, '').slice(0, shortIdLength);
}
