import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { IncomingSnapshot } from '../../src/consensus/incoming-snapshot.ts';

test.each(['', '{"snapshotId":7,"ba'])(
  'a partial snapshot whose metadata a power loss left as %j is discarded',
  async (text) => {
    const directory = await mkdtemp(join(tmpdir(), 'berth-incoming-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    await writeFile(join(directory, 'note.json'), text);
    await writeFile(join(directory, '7.part'), 'chunk');
    expect(await new IncomingSnapshot(directory).resume()).toBeUndefined();
    expect(await readdir(directory)).toEqual([]);
  },
);
