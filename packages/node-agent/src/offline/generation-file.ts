import { open, readFile, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { unfinishedSuffix, writeFileAtomically } from '@berth/world';
import { undefinedIfMissing } from '../host/missing-file.ts';

/** Holds one generation. A change survives a power loss once its call has resolved. */
export interface GenerationDisk {
  read(): Promise<Uint8Array | undefined>;
  write(bytes: Uint8Array): Promise<void>;
  erase(): Promise<void>;
}

export function generationFile(dataDir: string): GenerationDisk {
  const path = join(dataDir, 'offline-start');
  return {
    read: () => readFile(path).catch(undefinedIfMissing),
    write: (bytes) => writeFileAtomically(path, bytes, { durable: true }),
    async erase() {
      const remove = (file: string) => unlink(file).then(() => true, undefinedIfMissing);
      // A write that was interrupted has left Secrets too.
      if (!(await Promise.all([path, path + unfinishedSuffix].map(remove))).includes(true)) return;
      await using directory = await open(dataDir, 'r');
      await directory.sync();
    },
  };
}
