// Reads the values for `berth stack env` from files, arguments, pipes and the terminal. No message contains a value.
import { readFile, stat } from 'node:fs/promises';
import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { decodeYamlText } from '@berth/api';
import { EnvFileError, InterpolationError, parseEnvFile } from '@berth/compose/internal';
import type { Terminal } from '../terminal/terminal.ts';

/** Standard input. */
export type ValueInput = NodeJS.ReadableStream & { readonly isTTY?: boolean };

const nameForm = /^[\p{L}_][\p{L}\p{N}_.[\]-]*$/u;

/**
 * The variables of an environment file, as Compose reads them. The file's own values come before the stored ones and
 * the shell's, which fill only the names and references that the file leaves open.
 */
export async function importedVariables(
  file: string,
  terminal: Terminal,
  stored: ReadonlyMap<string, string>,
  input: ValueInput = process.stdin,
): Promise<ReadonlyMap<string, string>> {
  const title = file === '-' ? 'standard input' : file;
  const bytes = await (file === '-' ? buffer(input) : readFile(file)).catch((cause: NodeJS.ErrnoException) => {
    throw new Error(`${title} cannot be read: ${cause.code === 'ENOENT' ? 'it does not exist' : cause.message}`);
  });
  const text = decodeYamlText(bytes);
  const own = parsed(title, () => parseEnvFile(text, { get: () => 'any' }, () => undefined));
  const shell = {
    get: (name: string) => (own.get(name) === undefined ? (stored.get(name) ?? process.env[name]) : undefined),
  };
  let unsetCount = 0;
  const values = parsed(title, () => parseEnvFile(text, shell, () => unsetCount++));
  // The name of such a reference is often a part of a password.
  if (unsetCount > 0)
    terminal.error(
      `Warning: ${title} has a $ that refers to no variable, and is replaced by an empty string, as in Compose. To keep a $, put the value in single quotes, and import the file again`,
    );
  const entries = [...values].flatMap(([name, written]) => {
    const value = written ?? shell.get(name);
    return value === undefined ? [] : [[name, value] as const];
  });
  if (entries.length === 0) throw new Error(`nothing was changed: expected NAME=value lines in ${title}, got none`);
  return new Map(entries);
}

/** The names whose values in the file are not the stored ones, if the file is readable and newer than `sinceMs`. */
export async function editedVariables(
  file: string,
  sinceMs: number,
  stored: ReadonlyMap<string, string>,
): Promise<readonly string[]> {
  try {
    const facts = await stat(file);
    if (!facts.isFile() || facts.mtimeMs <= sinceMs) return [];
    const values = parseEnvFile(decodeYamlText(await readFile(file)), stored, () => undefined);
    return [...values].flatMap(([name, value]) => (value === undefined || value === stored.get(name) ? [] : name));
  } catch {
    return [];
  }
}

/** The parser's messages quote the text. */
function parsed<T>(title: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof EnvFileError || error instanceof InterpolationError)) throw error;
    const problem =
      error instanceof EnvFileError
        ? `${title}:${error.line}: expected NAME=value, with closed quotes and nothing after them`
        : `${title}: a value has a \${...} that is invalid or requires an unset variable; to keep a $, put the value in single quotes`;
    throw new Error(`nothing was changed: ${problem}`);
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
  const value = input.isTTY ? await askHidden(name, terminal, input) : await pipedText(name, input);
  // A failed command before the pipe must not erase a key.
  if (value === '')
    throw new Error(`nothing was changed: the input for ${name} is empty; ${name}= stores an empty value`);
  return value;
}

/** Without the line end that `echo` and editors add. */
async function pipedText(name: string, input: ValueInput): Promise<string> {
  const bytes = await buffer(input);
  const text = bytes.toString();
  if (text.includes('\0') || !Buffer.from(text).equals(bytes))
    throw new Error(`nothing was changed: expected UTF-8 text for ${name}, got binary data; encode it with base64`);
  return text.replace(/\r?\n$/, '');
}

async function askHidden(name: string, terminal: Terminal, input: ValueInput): Promise<string> {
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  using asking = createInterface({ input, output, terminal: true });
  terminal.error(`Type the value of ${name}, which is not shown, and press Enter:`);
  return await asking.question('');
}
