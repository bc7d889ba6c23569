import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { IncomingSnapshot } from '../../src/consensus/incoming-snapshot.ts';

test.each(['', '{"snapshotId":7,"ba'])(
  'a partial snapshot whose metadata a power loss left as %j is discarded',
  async (text) => {
    await using temporary = await temporaryDirectory('incoming');
    const directory = temporary.path;
    await writeFile(join(directory, 'note.json'), text);
    await writeFile(join(directory, '7.part'), 'chunk');
    expect(await new IncomingSnapshot(directory).resume()).toBeUndefined();
    expect(await readdir(directory)).toEqual([]);
  },
);
