import { expect, test } from 'vitest';
import { wholeLines } from '../src/client/whole-lines.ts';

async function pieces(chunks: readonly string[], label?: string): Promise<readonly string[]> {
  async function* bytes(): AsyncGenerator<Buffer> {
    for (const chunk of chunks) yield Buffer.from(chunk);
  }
  const all: string[] = [];
  for await (const piece of wholeLines(bytes(), label)) all.push(piece.toString());
  return all;
}

test('several logs share an output line by line, however their bytes arrive', async () => {
  expect(await pieces(['a', 'b\nc', 'd', '\n', 'e\nf\n'])).toEqual(['ab\n', 'cd\n', 'e\nf\n']);
  expect(await pieces(['no end'])).toEqual(['no end']);
});

test('every line is prefixed with its label, including empty lines', async () => {
  expect((await pieces(['a\n\nb', 'c'], '[pod/web/c] ')).join('')).toBe('[pod/web/c] a\n[pod/web/c] \n[pod/web/c] bc');
});
