import { randomUUID } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { lstat, mkdir, rename, rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import type { PersistentVolumeClaim } from '@berth/api';
import { messageOf } from '@berth/world';
import { docker } from '../image/local-images.ts';
import type { Bytes } from './archive-programs.ts';
import { archivePath, interruption, refusePinClaim, withProgress } from './archive-transfer.ts';
import { unpackDirectory } from './directory-unpacking.ts';
import { hasDockerVolume, writeDockerVolume } from './docker-volumes.ts';
import { type ClaimName, claimPath, ifStatus, type VolumeContext } from './volume-access.ts';
import { withClaim } from './volume-names.ts';

export interface ExportFlags {
  readonly namespace?: string;
  readonly to?: string;
  readonly toVolume?: string;
}

/** `berth volume export`. Returns the exit code. */
export async function exportVolume(context: VolumeContext, text: string, flags: ExportFlags): Promise<number> {
  const { client, terminal } = context;
  const { namespace = client.namespace, to, toVolume } = flags;
  if ((to === undefined) === (toVolume === undefined)) throw new Error('expected either --to PATH or --to-volume NAME');
  if (to === '-' && terminal.isInteractive)
    throw new Error('--to - writes an archive: redirect it to a file or a pipe');
  return await withClaim(context, { text, namespace }, (shown, name) => exportClaim(shown, { name, namespace }, flags));
}

async function exportClaim(
  context: VolumeContext,
  { name, namespace }: ClaimName,
  { to, toVolume }: ExportFlags,
): Promise<number> {
  const { client, terminal } = context;
  const claim = await client.json<PersistentVolumeClaim>({ path: claimPath({ name, namespace }) }).catch(ifStatus(403));
  if (claim !== undefined) refusePinClaim(claim);
  using interrupted = interruption();
  const { signal } = interrupted;
  // Nothing is captured until the destination reads.
  async function* archive(): AsyncGenerator<Uint8Array> {
    terminal.status(`capturing claim ${name}`);
    try {
      const query = { nested: toVolume !== undefined };
      yield* withProgress(context, await client.open({ path: archivePath({ name, namespace }), query, signal }), 0);
    } catch (cause) {
      throw new Error(`the export of claim ${name} failed: ${messageOf(signal.reason ?? cause)}`, { cause });
    }
  }
  if (to === '-') await pipeline(archive(), terminal.output, { end: false });
  else {
    const title = await (toVolume === undefined
      ? toPath(resolve(to ?? ''), archive())
      : toDockerVolume(toVolume, archive()));
    terminal.line(`claim ${name} is exported to ${title}`);
  }
  return 0;
}

/** The result gets its name only when it is complete. */
async function toPath(path: string, archive: Bytes): Promise<string> {
  const requireAbsent = async (): Promise<void> => {
    if (await lstat(path).catch(() => undefined))
      throw new Error(`--to: ${path} exists, and an export overwrites nothing: choose another name`);
  };
  await requireAbsent();
  const partial = `${path}.partial-${randomUUID().slice(0, 8)}`;
  const isArchive = /\.(?:tar|tgz|gz)$/.test(path);
  try {
    if (isArchive) {
      const file = createWriteStream(partial, { flags: 'wx', mode: 0o600, flush: true });
      await (path.endsWith('gz') ? pipeline(archive, createGzip(), file) : pipeline(archive, file));
    } else {
      await mkdir(partial, 0o700);
      await unpackDirectory(archive, partial);
    }
    await requireAbsent();
    await rename(partial, path);
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
  if (isArchive) return `the archive ${path}`;
  const owners = process.geteuid?.() === 0 ? '' : '. Its files belong to you: to keep their owners, export an archive';
  return `the directory ${path}${owners}`;
}

async function toDockerVolume(name: string, archive: Bytes): Promise<string> {
  if (name === '' || (await hasDockerVolume(name)))
    throw new Error(`--to-volume: an export overwrites nothing, so it needs the name of a new volume, found "${name}"`);
  await docker('volume', 'create', '--', name);
  await writeDockerVolume(name, archive).catch(async (error: unknown) => {
    await docker('volume', 'rm', '--', name);
    throw error;
  });
  return `the Docker volume ${name}`;
}
