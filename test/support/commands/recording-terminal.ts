import { Writable } from 'node:stream';
import { untilResult } from '@berth/testing';
import { streamTerminal, type Terminal } from '../../../packages/cli/src/terminal/terminal.ts';

/** A terminal that records its output. */
export interface RecordingTerminal extends Terminal {
  /** The lines of stdout and stderr since the last call. */
  take(): { readonly out: readonly string[]; readonly err: readonly string[] };
  /** Resolves when standard output has this many lines. */
  until(count: number): Promise<readonly string[]>;
}

export function recordingTerminal(): RecordingTerminal {
  const texts = { out: '', err: '' };
  const waiting = new Set<() => void>();
  const sink = (name: 'out' | 'err') =>
    new Writable({
      write(chunk: Buffer, _encoding, done) {
        texts[name] += chunk.toString();
        for (const wake of waiting) wake();
        waiting.clear();
        done();
      },
    });
  const linesOf = (text: string): readonly string[] => (text === '' ? [] : text.replace(/\n$/, '').split('\n'));
  return {
    ...streamTerminal({ output: sink('out'), errors: sink('err'), env: {} }),
    take() {
      const taken = { out: linesOf(texts.out), err: linesOf(texts.err) };
      texts.out = '';
      texts.err = '';
      return taken;
    },
    until: (count) =>
      untilResult(
        () => linesOf(texts.out),
        ({ length }) => length >= count,
        () => new Promise<void>((resolve) => waiting.add(resolve)),
      ),
  };
}
