import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header, pack } from 'tar-stream';

/** A process that needs permission to write to a copied directory. */
export interface Writer {
  /** The user, then all its groups. */
  readonly ids: readonly number[];
  /** The part of the copy that it mounts; empty for all of it. */
  readonly subPath: string;
}

/**
 * Local files belong to a user of another machine. Returns the archive of a directory in which each entry that a writer
 * could not write to belongs to that writer.
 */
export function withWritableEntries(
  archive: AsyncIterable<Uint8Array>,
  writers: readonly Writer[],
): AsyncIterable<Uint8Array> {
  if (writers.length === 0) return archive;
  const [entries, result] = [extract(), pack()];
  const copyAll = async (): Promise<void> => {
    for await (const entry of entries) await pipeline(entry, result.entry(writable(entry.header, writers)));
    result.finalize();
  };
  Promise.all([copyAll(), pipeline(Readable.from(archive), entries)]).catch((error: Error) => {
    entries.destroy(error);
    result.destroy(error);
  });
  return Readable.from(result);
}

function writable(header: Header, writers: readonly Writer[]): Header {
  // IDs above 2,097,151 are in an extended header.
  const pax = header.pax as Readonly<Record<string, string>> | null | undefined;
  const [uid, gid] = [Number(pax?.['uid'] ?? header.uid), Number(pax?.['gid'] ?? header.gid)];
  const { mode = 0, name, type } = header;
  const path = `${name.split('/').slice(1).join('/')}/`;
  const own = writers
    .filter(({ subPath }) => subPath === '' || path.startsWith(`${subPath}/`))
    .toSorted((one, other) => other.subPath.length - one.subPath.length);
  const needed = type === 'directory' ? 0o7 : 0o6;
  const isDenied = ({ ids: [, ...groups] }: Writer): boolean =>
    ((mode >> (groups.includes(gid) ? 3 : 0)) & needed) !== needed;
  // An entry has only one owner, so it is never taken from another writer.
  const denied = own.some(({ ids }) => ids[0] === uid) ? undefined : own.find(isDenied);
  const [owner = uid, group = gid] = denied?.ids ?? [];
  return { ...header, pax: { ...pax, uid: String(owner), gid: String(group) } } as Header;
}
