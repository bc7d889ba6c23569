import { expect, test } from 'vitest';
import { type ProcessOptions, runProcess } from '../src/child-process.ts';

const shell = (script: string, options: Partial<ProcessOptions> = {}) =>
  runProcess('sh', ['-c', script], { timeoutMs: 120_000, ...options });

test('a program gets its input, and its lines and output are returned', async () => {
  const lines: string[] = [];
  expect(await shell('cat', { input: 'a\nä', onLine: (line) => lines.push(line) })).toBe('a\nä');
  expect(lines).toEqual(['a', 'ä']);
});

test('a program that fails without reading its input is reported with its own error', async () => {
  await expect(shell('echo no >&2; exit 3', { input: 'x'.repeat(2 ** 21) })).rejects.toMatchObject({
    message: 'sh -c echo no >&2; exit 3: no',
    exitCode: 3,
    isMissing: false,
  });
});

test('a missing program is recognized', async () => {
  await expect(runProcess('berth-missing', [], { timeoutMs: 120_000 })).rejects.toMatchObject({ isMissing: true });
});

test('the limits of time and output end a program', async () => {
  await expect(shell('exec sleep 600', { timeoutMs: 50 })).rejects.toThrow('did not finish within 0.05 s');
  await expect(shell('exec yes', { outputBytesMax: 100 })).rejects.toThrow('printed more than 100 bytes');
});

test('an abort kills a program that ignores SIGTERM', async () => {
  const abort = new AbortController();
  let pid = 0;
  const onLine = (line: string): void => {
    pid = Number(line);
    abort.abort(new Error('cancelled'));
  };
  await expect(shell('trap "" TERM; echo $$; exec sleep 600', { signal: abort.signal, onLine })).rejects.toThrow(
    'cancelled',
  );
  await expect.poll(() => shell(`kill -0 ${pid} || echo gone`)).toBe('gone\n');
});

test('input that breaks off is a failure, although the program would accept it', async () => {
  async function* input() {
    yield Buffer.from('half');
    await Promise.reject(new Error('read error'));
  }
  await expect(shell('cat', { input: input() })).rejects.toThrow('cannot read its input: read error');
});
