import { ignoring, type OpenPath, partsOf } from './open-path.ts';

/** As many as the kernel follows. */
const linksMax = 40;

export class MissingPathError extends Error {}

export interface SubPath {
  /** The volume's path on the machine. An absolute link that begins with it stays inside the volume. */
  readonly root: string;
  /** Relative to the volume; empty for its root. */
  readonly subPath: string;
  /** What to create when something is missing. `file`: the last component is a file, the others are directories. */
  readonly create: 'directory' | 'file' | 'nothing';
}

/**
 * Opens a path inside a volume, one component at a time. Links are resolved here, and only inside the volume. Missing
 * directories get the volume's mode. Rejects with the end of a sentence about the path: "leads out of the volume".
 */
export async function openSubPath(volume: OpenPath, request: SubPath): Promise<OpenPath> {
  const opened: OpenPath[] = [];
  try {
    await walk(volume, opened, request);
    return opened.pop() ?? (await volume.duplicate());
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw code === undefined ? error : new Error(`cannot be opened (${code})`, { cause: error });
  } finally {
    await closeAll(opened);
  }
}

/** Afterwards `opened` holds the entries from below the volume's root to the end of the path. */
async function walk(volume: OpenPath, opened: OpenPath[], { create, root, subPath }: SubPath): Promise<void> {
  const { mode } = await volume.stat();
  const parts = partsOf(subPath);
  let links = 0;
  for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
    if (part === '..') {
      if (opened.length === 0) throw new Error('leads out of the volume');
      await closeAll(opened.splice(-1));
      continue;
    }
    const parent = opened.at(-1) ?? volume;
    const kind = create === 'file' && parts.length > 0 ? 'directory' : create;
    const found = (await parent.entry(part)) ?? (await createEntry(parent, part, kind, mode));
    opened.push(found);
    if (!(await found.stat()).isSymbolicLink()) continue;
    await closeAll(opened.splice(-1));
    links += 1;
    if (links > linksMax) throw new Error('has too many links');
    // If the link was replaced in the meantime, the same name is opened again.
    const target = (await parent.linkTarget(part)) ?? part;
    const isAbsolute = target.startsWith('/');
    if (isAbsolute && !`${target}/`.startsWith(`${root}/`)) throw new Error('leads out of the volume');
    if (isAbsolute) await closeAll(opened.splice(0));
    parts.unshift(...partsOf(isAbsolute ? target.slice(root.length) : target));
  }
}

async function createEntry(parent: OpenPath, name: string, kind: SubPath['create'], mode: number): Promise<OpenPath> {
  if (kind === 'file') await (await parent.createFile(name, []).catch(ignoring('EEXIST')))?.[Symbol.asyncDispose]();
  if (kind === 'directory' && (await parent.makeDirectory(name, 0o700))) {
    await using made = await parent.directory(name);
    await made.chmod(mode);
  }
  const found = await parent.entry(name);
  if (found === undefined) throw new MissingPathError('does not exist');
  return found;
}

async function closeAll(entries: readonly OpenPath[]): Promise<void> {
  for (const entry of entries) await entry[Symbol.asyncDispose]();
}
