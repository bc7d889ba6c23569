// What an archive puts at the root of a volume.
import { Readable } from 'node:stream';
import { extract } from 'tar-stream';
import { cellText } from '../terminal/plain-text.ts';
import type { Bytes } from './archive-programs.ts';

export interface Layout {
  /** The first names at the root. Those of directories end with a slash. */
  readonly names: readonly string[];
  readonly hasMore: boolean;
  /** The directory that contains everything, such as `var/lib/mysql`. */
  readonly onlyDirectory?: string | undefined;
}

export const supportedFormats = 'a tar archive, uncompressed or compressed with gzip';

/** Further names are not shown, so the rest of an archive need not be read. */
const namesMax = 8;

export function layoutOfNames(names: readonly string[]): Layout {
  return { names: names.slice(0, namesMax), hasMore: names.length > namesMax };
}

/** Undefined if no entry can be read. The node reports what is wrong with an archive. */
export async function archiveLayout(archive: Bytes): Promise<Layout | undefined> {
  const entries = extract();
  const source = Readable.from(archive).on('error', (error) => entries.destroy(error));
  source.pipe(entries);
  const names = new Set<string>();
  /** The directories that all entries are in, or lead to. */
  let common: readonly string[] = [];
  let hasContent = false;
  try {
    for await (const entry of entries) {
      entry.resume();
      const parts = entry.header.name.split('/').filter((part) => part !== '' && part !== '.');
      // The tar of macOS stores the attributes of `data` as `._data`.
      if (parts.length === 0 || parts.at(-1)?.startsWith('._')) continue;
      const directories = entry.header.type === 'directory' ? parts : parts.slice(0, -1);
      names.add(directories.length > 0 ? `${parts[0]}/` : parts.join('/'));
      if (names.size > namesMax) break;
      const differs = common.findIndex((part, index) => part !== directories[index]);
      const isParent = entry.header.type === 'directory' && differs === directories.length;
      if (differs >= 0 && !isParent) common = common.slice(0, differs);
      else if (differs < 0 && !hasContent) common = directories;
      hasContent ||= entry.header.type !== 'directory' || (differs >= 0 && !isParent);
    }
  } catch {
    // The entries before the fault still show the layout.
  } finally {
    source.destroy();
  }
  if (names.size === 0) return undefined;
  return { ...layoutOfNames([...names]), onlyDirectory: (names.size === 1 && common.join('/')) || undefined };
}

/** `mounts` are the paths at which containers see the root of the claim. */
export function layoutLine({ hasMore, names }: Layout, claim: string, mounts: readonly string[]): string {
  const place = mounts.length === 0 ? '' : `, which its pods see at ${mounts.join(' and ')},`;
  const content = names.length === 0 ? 'be empty' : `contain ${names.join(', ')}${hasMore ? ' and more' : ''}`;
  return cellText(`The root of claim ${claim}${place} will ${content}`);
}

export function nestingWarning({ onlyDirectory }: Layout, [mount]: readonly string[]): string | undefined {
  if (onlyDirectory === undefined) return undefined;
  const place =
    mount === undefined ? `${onlyDirectory}/ of the volume` : `${mount.replace(/\/$/, '')}/${onlyDirectory}/`;
  return cellText(
    `Warning: the archive has only the directory ${onlyDirectory}/, so its files will be in ${place}. If the service expects them at the root of the volume, create the archive with "tar -C DIRECTORY -cf FILE .", or unpack it as root and import that directory with --from`,
  );
}
