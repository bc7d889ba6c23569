import { messageOf } from '@berth/world';
import type { Header } from 'tar-stream';
import { makeDirectory } from './agent-files.ts';
import { OpenPath } from './open-path.ts';
import { unpackArchive } from './unpack-archive.ts';

const blockBytes = 512;
/** The last three hold no data, and are skipped. */
const knownTypes = ['file', 'directory', 'link', 'symlink', 'fifo', 'block-device', 'character-device'];

/** Creates the directory `path` from a user's archive. Rejects unless it has got every file of a complete archive. */
export async function unpackVolume(archive: AsyncIterable<Uint8Array>, path: string): Promise<void> {
  await makeDirectory(path, 0o755);
  await using target = await OpenPath.trusted(path);
  await target.chmod(0o755);
  let receivedBytes = 0;
  let lastBlock = Buffer.alloc(0);
  let last: Header | undefined;
  async function* counted(): AsyncGenerator<Uint8Array> {
    for await (const chunk of archive) {
      receivedBytes += chunk.length;
      lastBlock = Buffer.concat([lastBlock, chunk.subarray(-blockBytes)]).subarray(-blockBytes);
      yield chunk;
    }
  }
  const place = (parts: readonly string[], header: Header): readonly string[] => {
    last = header;
    const isSparse = Object.keys(header.pax ?? {}).some((key) => key.startsWith('GNU.sparse.'));
    if (isSparse || !knownTypes.includes(header.type))
      throw new Error('its type is not supported: create the archive without --sparse and --listed-incremental');
    if (`${header.name}${header.linkname}`.includes('\ufffd')) throw new Error('its name is not UTF-8: rename it');
    return parts;
  };
  await unpackArchive(counted(), target, { place, fileModeMask: 0o7777 }).catch((cause: unknown) => {
    const where = last === undefined ? '' : ` at ${JSON.stringify(last.name)}`;
    const expected = last === undefined ? ' (expected a tar archive, uncompressed or compressed with gzip)' : '';
    throw new Error(`the archive cannot be unpacked${where}: ${messageOf(cause)}${expected}`, { cause });
  });
  if (last === undefined) throw new Error('the archive has no entries');
  // An archive that is cut between two entries differs from a complete one only by the final blocks of zeros.
  const { byteOffset, size } = last as Header & { readonly byteOffset: number };
  if (receivedBytes < byteOffset + size + blockBytes || lastBlock.some((byte) => byte !== 0))
    throw new Error(`the archive is truncated after ${JSON.stringify(last.name)}`);
}
