// Reads the values for `berth stack env` from files, arguments, pipes and the terminal. No message contains a value.
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { EnvFileError, envText, type StoredFile } from '@berth/compose';
import { settingsBytesMax } from '@berth/stack';
import { hiddenLine, type KeyInput, terminalLineBytesMax } from '../terminal/hidden-line.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** Standard input. */
export type ValueInput = KeyInput;

const nameForm = /^[\p{L}_][\p{L}\p{N}_.[\]-]*$/u;

export const refusal = (reason: string): Error => new Error(`nothing was changed: ${reason}`);

/** Reports a fault of an environment file with its line, and without its text. */
export function discreetly<T>(title: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof EnvFileError)) throw error;
    throw refusal(`${title}:${error.line}: ${error.discreetMessage}`);
  }
}

/** It stops reading at a size that no settings can have, even in UTF-16. */
async function textOf(title: string, input: ValueInput): Promise<{ readonly text: string; readonly hasMark: boolean }> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of input) {
    chunks.push(Buffer.from(chunk));
    size += Buffer.byteLength(chunk);
    if (size > 2 * settingsBytesMax)
      throw refusal(`${title} is larger than the ${settingsBytesMax} bytes that settings may have`);
  }
  const bytes = Buffer.concat(chunks);
  const text = discreetly(title, () => envText(bytes));
  if (input.isTTY && text.split('\n').some((line) => Buffer.byteLength(line) >= terminalLineBytesMax))
    throw refusal(`the terminal cuts a line after ${terminalLineBytesMax} bytes; use a file or a pipe`);
  return { text, hasMark: bytes.toString('utf8', 0, 3) === '\ufeff' };
}

export const pipeTitle = 'standard input';

export async function pipedLines(input: ValueInput = process.stdin): Promise<string> {
  return (await textOf(pipeTitle, input)).text;
}

/** `modifiedAtMs` is absent for a pipe with a path, as in `<(sops -d prod.env)`. */
export async function fileToImport(file: string): Promise<StoredFile> {
  try {
    const facts = await stat(file);
    const { hasMark, text } = await textOf(file, createReadStream(file));
    // A service that mounts the file gets the same bytes.
    return { text: (hasMark ? '\ufeff' : '') + text, modifiedAtMs: facts.isFile() ? facts.mtimeMs : undefined };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    throw new Error(`${file} cannot be read: ${code === 'ENOENT' ? 'it does not exist' : message}`);
  }
}

/** Each word is `NAME=VALUE`, or a name whose value is asked for on a terminal and otherwise read from the pipe. */
export async function assignedVariables(
  words: readonly string[],
  terminal: Terminal,
  input: ValueInput = process.stdin,
): Promise<ReadonlyMap<string, string>> {
  const pairs = words.map((word, index) => {
    const [, name = '', value] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (!nameForm.test(name))
      throw new Error(`variable ${index + 1}: expected NAME=VALUE or NAME, with a name of letters, digits and _`);
    // Node.js has replaced the bytes that it could not decode.
    if (value?.includes('\ufffd')) throw refusal(`the value of ${name} is not UTF-8; encode binary data with base64`);
    return { name, value };
  });
  // `set NAME VALUE` is a common slip, after which the second name is a value.
  if (pairs.length > 1 && pairs.some(({ value }) => value === undefined))
    throw new Error(
      'expected NAME=VALUE for each of several variables, or one NAME whose value is read from the input',
    );
  const values = new Map<string, string>();
  for (const { name, value } of pairs) values.set(name, value ?? (await readValue(name, terminal, input)));
  return values;
}

async function readValue(name: string, terminal: Terminal, input: ValueInput): Promise<string> {
  // `echo` and editors add a line end.
  const value = input.isTTY ? await askHidden(name, terminal, input) : (await pipedLines(input)).replace(/\r?\n$/, '');
  // A failed command before the pipe must not erase a key.
  if (value === '') throw refusal(`the input for ${name} is empty; ${name}= stores an empty value`);
  return value;
}

async function askHidden(name: string, terminal: Terminal, input: ValueInput): Promise<string> {
  const answer = await hiddenLine(input, () =>
    terminal.error(`Type the value of ${name}, which is not shown, and press Enter:`),
  );
  if ('line' in answer) return answer.line;
  const remedy =
    answer.fault === 'was interrupted' ? '' : '. To store the content of a file, add `< FILE` to the command';
  throw refusal(`the input for ${name} ${answer.fault}${remedy}`);
}
