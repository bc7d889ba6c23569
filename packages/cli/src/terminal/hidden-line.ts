// Reads a typed or pasted line without showing it. Readline would return the first line of a pasted key, and leave the
// others to the shell.
import { isUtf8 } from 'node:buffer';

export type KeyInput = NodeJS.ReadableStream & {
  readonly isTTY?: boolean;
  setRawMode?(isRaw: boolean): unknown;
};

/** Outside the raw mode, Linux drops the rest of a longer line. That applies to what is pasted before the prompt. */
export const terminalLineBytesMax = 4_095;
/** A paste has ended after a pause of this length. One that has several lines gets more time, so that none is left. */
const pauseMs = { line: 200, lines: 1_000 };
/** Further input is read and dropped, and the line is refused. */
const bytesMax = 2 ** 20;

type Fault =
  | 'was interrupted'
  | 'has several lines'
  | 'has a control character'
  | 'is not UTF-8'
  | 'is too long'
  | 'may have been cut by the terminal';

/** `prompt` is called when the terminal no longer shows the input. */
export async function hiddenLine(
  input: KeyInput,
  prompt: () => void,
): Promise<{ readonly line: string } | { readonly fault: Fault }> {
  const bytes = await keysUntilPause(input, prompt);
  // A terminal may mark the two ends of a paste.
  const keys = bytes.toString().replaceAll('\x1b[200~', '').replaceAll('\x1b[201~', '');
  const [first = '', ...others] = keys.split(/[\r\n]/);
  if (keys.includes('\x03') || others.length === 0) return { fault: 'was interrupted' };
  if (bytes.length > bytesMax) return { fault: 'is too long' };
  if (others.join('') !== '' || isOpenPem(first)) return { fault: 'has several lines' };
  if (!isUtf8(bytes)) return { fault: 'is not UTF-8' };
  if (Buffer.byteLength(first) === terminalLineBytesMax) return { fault: 'may have been cut by the terminal' };
  const line = edited(first);
  return /[^\P{Cc}\t]/u.test(line) ? { fault: 'has a control character' } : { line };
}

const isOpenPem = (text: string): boolean => text.includes('-----BEGIN ') && !text.includes('-----END ');

/** Applies Backspace and Ctrl+U. */
function edited(keys: string): string {
  const characters: string[] = [];
  for (const key of keys)
    if (key === '\x15') characters.length = 0;
    else if (key === '\x7f' || key === '\b') characters.pop();
    else characters.push(key);
  return characters.join('');
}

async function keysUntilPause(input: KeyInput, prompt: () => void): Promise<Buffer> {
  const { promise, resolve } = Promise.withResolvers<void>();
  let bytes = Buffer.alloc(0);
  let timer: NodeJS.Timeout | undefined;
  const onData = (chunk: Buffer | string): void => {
    const keys = Buffer.from(chunk);
    if (bytes.length <= bytesMax) bytes = Buffer.concat([bytes, keys]);
    // Ctrl+C and Ctrl+D.
    if (keys.includes(3) || keys.includes(4)) resolve();
    if (timer === undefined && !keys.includes(10) && !keys.includes(13)) return;
    const hasLines = timer !== undefined || /[\r\n]./.test(keys.toString()) || isOpenPem(bytes.toString());
    clearTimeout(timer);
    timer = setTimeout(resolve, hasLines ? pauseMs.lines : pauseMs.line);
  };
  input.setRawMode?.(true);
  input.on('data', onData).once('end', resolve);
  try {
    prompt();
    await promise;
    return bytes;
  } finally {
    clearTimeout(timer);
    input.off('data', onData).off('end', resolve).pause();
    input.setRawMode?.(false);
  }
}
