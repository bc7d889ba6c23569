// Gives the lines of env files their values, in Compose's order of precedence.

import { YamlError } from '@berth/api';
import { decodeYamlText } from '@berth/api/basics';
import { type Origin, wholeFile } from '../document/compose-value.ts';
import { type EnvEntry, EnvFileError, envEntries } from '../document/env-file.ts';
import { InterpolationError, interpolate, referencedNames, type Variables } from '../document/interpolation.ts';
import type { EnvText, ReadingContext, StoredEnv } from './project-files.ts';

interface EnvReading {
  readonly isRaw?: boolean;
  /** The `environment` of the service that reads the file. */
  readonly environment?: Variables;
  /** The variables of earlier files, to which those of this one are added. */
  readonly values?: Map<string, string>;
}

interface EnvFileRequest extends EnvReading {
  readonly path: string;
  /** The location that references the file. */
  readonly at: Origin;
  readonly isRequired?: boolean;
}

type EnvContext = Omit<ReadingContext, 'files'>;

/** The variables of a file of `NAME=value` lines. */
export function readEnvFile(request: EnvFileRequest, context: ReadingContext): ReadonlyMap<string, string> {
  const { at, isRequired = true, path, values = new Map<string, string>() } = request;
  const { files, problems } = context;
  const stored = files.storedEnv?.(path);
  if (stored !== undefined) return readStoredEnv(stored, { ...request, values }, context);
  const bytes = files.read(path);
  const remedy = files.storedEnv ? '; store it with `berth stack env import` on a machine that has it' : '';
  if (bytes === undefined && isRequired)
    problems.error(
      at,
      at.source.name === path ? 'the file does not exist' : `the file ${path} does not exist${remedy}`,
    );
  try {
    if (bytes !== undefined) readText({ path, text: envText(bytes) }, { ...request, values, isStored: false }, context);
  } catch (error) {
    if (!(error instanceof EnvFileError)) throw error;
    problems.error(lineOf(path, error.line), error.message);
  }
  return values;
}

/** No problem that it reports has text of a value. */
export function readStoredEnv(
  { added, parts }: StoredEnv,
  { values = new Map(), ...reading }: EnvReading,
  context: EnvContext,
): ReadonlyMap<string, string> {
  for (const part of parts)
    try {
      readText(part, { ...reading, values, isStored: true }, context);
    } catch (error) {
      if (!(error instanceof EnvFileError)) throw error;
      context.problems.error(lineOf(part.path, error.line), `the stored file is invalid: ${error.discreetMessage}`);
    }
  for (const [name, value] of added) values.set(name, value);
  return values;
}

/** Decodes an env file or a value as a Compose file is decoded. Throws an `EnvFileError`. */
export function envText(bytes: Uint8Array): string {
  const fail = (message: string, line: number): never => {
    throw new EnvFileError(message, line, message);
  };
  try {
    const text = decodeYamlText(bytes);
    const at = text.indexOf('\0');
    const remedy = 'save text as UTF-8, and encode binary data with base64';
    if (at >= 0) fail(`no process can receive a NUL character: ${remedy}`, text.slice(0, at).split('\n').length);
    return text;
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    return fail(error.message, error.place.line);
  }
}

/** The variables that the value of an entry depends on. Throws an `EnvFileError` for an invalid reference. */
export function referencesOf({ isTemplate, line, name, value }: EnvEntry): readonly string[] {
  if (value === undefined) return [name];
  try {
    return isTemplate ? referencedNames(value) : [];
  } catch (error) {
    if (!(error instanceof InterpolationError)) throw error;
    const discreet = `the value of ${name} has an invalid \${...}; to keep a $, put the value in single quotes`;
    throw new EnvFileError(error.message, line, discreet);
  }
}

interface TextReading extends EnvReading {
  readonly values: Map<string, string>;
  readonly isStored: boolean;
}

function readText({ isQuoted, path, text }: EnvText, reading: TextReading, context: EnvContext): void {
  const { isRaw, isStored, values } = reading;
  const { problems, variables } = context;
  for (const entry of envEntries(text, isRaw && !isQuoted ? 'raw' : 'default')) {
    const { isTemplate, line, name, value } = entry;
    const known: Variables = {
      get: (wanted) => lookUp(wanted, name, reading, context),
      onUnset: (wanted) => variables.onUnset?.(wanted),
    };
    // The name of an unset reference is often a part of a password.
    const unset = (wanted: string): void =>
      problems.warn(
        wholeFile(path),
        isStored
          ? `the stored value of ${name} has a $ that refers to no variable: using an empty string. To keep a $, store the value with \`berth stack env set\``
          : `the variable ${wanted} is not set: using an empty string`,
      );
    referencesOf(entry);
    try {
      const found = value === undefined ? known.get(name) : isTemplate ? interpolate(value, known, unset) : value;
      if (found !== undefined) values.set(name, found);
    } catch (error) {
      if (!(error instanceof InterpolationError)) throw error;
      problems.error(lineOf(path, line), error.message);
    }
  }
}

/**
 * Compose asks the project's variables, the service's `environment` and the earlier lines. In a stored file, the
 * earlier lines also precede the shell, which a line that refers to itself (`TAG=${TAG:-latest}`) still reads.
 */
function lookUp(name: string, ownName: string, reading: TextReading, { variables }: EnvContext): string | undefined {
  const { environment, isStored, values } = reading;
  const [outer, earlier, { layers }] = [variables.get(name), values.get(name), variables];
  const inner = environment?.get(name) ?? earlier;
  if (!isStored || layers === undefined) return outer ?? inner;
  const shell = layers.shell.get(name);
  if (earlier === undefined) return (name === ownName ? shell : undefined) ?? outer ?? inner;
  const found = layers.stored.get(name) ?? inner;
  if (shell !== undefined && shell !== found) layers.onOverruled(name);
  return found;
}

function lineOf(path: string, line: number): Origin {
  return { source: { name: path, dir: '.', placeOf: () => ({ line, column: 1 }) }, start: 0, path: '' };
}
