import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header } from 'tar-stream';
import { type OpenPath, partsOf } from './open-path.ts';

export interface UnpackRules {
  /** Returns the path of an entry below the target directory, as components; undefined skips the entry. */
  readonly place: (parts: readonly string[], header: Header) => readonly string[] | undefined;
  /** The mode bits that files may keep. */
  readonly fileModeMask: number;
}

/**
 * Unpacks a tar archive into an empty directory, with owners, modes and times. Device nodes and pipes are skipped. A link,
 * whether the archive or a pod has put it there, is never followed: an entry below a link is an error.
 */
export async function unpackArchive(
  archive: AsyncIterable<Uint8Array>,
  target: OpenPath,
  rules: UnpackRules,
): Promise<void> {
  const entries = extract();
  const fed = pipeline(Readable.from(archive, { highWaterMark: 1 }), entries);
  // An error of the source also ends the loop below, which reports it.
  fed.catch(() => undefined);
  const directories: (readonly [readonly string[], Header])[] = [];
  await using cursor = new DirectoryCursor(target);
  for await (const entry of entries) {
    const { header } = entry;
    const parts = rules.place(safeParts(header.name), header);
    if (parts !== undefined && header.type === 'directory') {
      await cursor.moveTo(parts);
      directories.push([parts, header]);
    } else if (parts !== undefined) {
      const name = parts.at(-1);
      if (name === undefined) throw new Error('the image has no directory there');
      await createEntry({ target, parent: await cursor.moveTo(parts.slice(0, -1)), name, rules }, header, entry);
    }
    entry.resume();
  }
  await fed;
  // Directories come last: creating their entries changes their times, and their modes may forbid it.
  for (const [parts, header] of directories.reverse()) await setAttributes(await cursor.moveTo(parts), header, 0o7777);
}

interface EntryLocation {
  readonly target: OpenPath;
  readonly parent: OpenPath;
  readonly name: string;
  readonly rules: UnpackRules;
}

async function createEntry(place: EntryLocation, header: Header, content: AsyncIterable<unknown>): Promise<void> {
  const { name, parent, rules, target } = place;
  const linkname = header.linkname ?? '';
  if (header.type === 'file') {
    await using file = await parent.createFile(name, content as AsyncIterable<Uint8Array>);
    await setAttributes(file, header, rules.fileModeMask);
  } else if (header.type === 'symlink') {
    await parent.createSymbolicLink(name, linkname);
    await using link = await parent.entry(name);
    await link?.chown(...ownerOf(header));
    if (header.mtime !== undefined) await link?.setTime(header.mtime);
  } else if (header.type === 'link') {
    const existing = rules.place(safeParts(linkname), header) ?? [];
    await using source = new DirectoryCursor(target);
    await parent.createHardLink(name, await source.moveTo(existing.slice(0, -1)), existing.at(-1) ?? '');
  }
}

async function setAttributes(entry: OpenPath, header: Header, modeMask: number): Promise<void> {
  const { mode = 0o755, mtime } = header;
  // In this order, because a change of the owner clears the setuid and setgid bits.
  await entry.chown(...ownerOf(header));
  await entry.chmod(mode & modeMask);
  if (mtime !== undefined) await entry.setTime(mtime);
}

/** IDs above 2,097,151 are in an extended header. */
function ownerOf(header: Header): readonly [number, number] {
  const { gid = 0, uid = 0 } = { ...header, ...(header.pax as object | null) };
  return [Number(uid), Number(gid)];
}

function safeParts(name: string): readonly string[] {
  const parts = partsOf(name);
  if (parts.includes('..')) throw new Error(`the archive contains an unsafe path ${JSON.stringify(name)}`);
  return parts;
}

/** Keeps the directories of the last path open, because neighbours in an archive share most of them. */
class DirectoryCursor implements AsyncDisposable {
  readonly #root: OpenPath;
  readonly #open: { readonly name: string; readonly directory: OpenPath }[] = [];

  constructor(root: OpenPath) {
    this.#root = root;
  }

  /** Creates what is missing. The result is valid until the next call. */
  async moveTo(parts: readonly string[]): Promise<OpenPath> {
    const differs = this.#open.findIndex(({ name }, at) => name !== parts[at]);
    if (differs >= 0) for (const { directory } of this.#open.splice(differs)) await directory[Symbol.asyncDispose]();
    let current = this.#open.at(-1)?.directory ?? this.#root;
    for (const name of parts.slice(this.#open.length)) {
      await current.makeDirectory(name, 0o755);
      current = await current.directory(name);
      this.#open.push({ name, directory: current });
    }
    return current;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.moveTo([]);
  }
}
