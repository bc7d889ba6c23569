import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { hiddenLine } from '../src/terminal/hidden-line.ts';

/** A number is a pause in milliseconds. */
test.each<[string, readonly (string | Buffer | number)[], object]>([
  ['typed keys', ['old\x15', 5_000, 'a\tb', 'ä\x7f$', '\r'], { line: 'a\tb$' }],
  ['a long marked paste', [`\x1b[200~${'x'.repeat(9_000)}\x1b[201~\r\n`], { line: 'x'.repeat(9_000) }],
  ['two pasted lines', ['one\r', 100, 'two\r', 900, 'three'], { fault: 'has several lines' }],
  ['a slowly pasted key', ['-----BEGIN KEY-----\r', 900, 'abc\r'], { fault: 'has several lines' }],
  ['a paste before the prompt', [`${'x'.repeat(4_095)}\n`], { fault: 'may have been cut by the terminal' }],
  ['an arrow key', ['a\x1b[Db\r'], { fault: 'has a control character' }],
  ['Latin-1', [Buffer.from('gr\xfcn\r', 'latin1')], { fault: 'is not UTF-8' }],
  ['Ctrl+C', ['half\x03'], { fault: 'was interrupted' }],
  ['Ctrl+D', ['half\x04'], { fault: 'was interrupted' }],
])('the prompt reads %s whole, and leaves nothing to the shell', async (_title, keys, answer) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const events: unknown[] = [];
  const input = Object.assign(new PassThrough(), { setRawMode: (isRaw: boolean) => events.push(isRaw) });
  const reading = hiddenLine(input, () => events.push('prompt'));
  for (const each of [...keys, 1_000]) {
    if (typeof each !== 'number') input.write(each);
    await vi.advanceTimersByTimeAsync(typeof each === 'number' ? each : 0);
  }
  expect([await reading, events, input.read()]).toEqual([answer, [true, 'prompt', false], null]);
});
