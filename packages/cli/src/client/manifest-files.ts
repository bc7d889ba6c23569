import { existsSync, globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { YamlError } from '@berth/api';
import { decodeYamlText } from '@berth/api/basics';
import { type Manifest, parseManifests, placeText } from '@berth/client';
import { messageOf, ProcessError, runProcess } from '@berth/world';

/** The values of the flags `-f`, `-R` and `-k`. */
export interface ManifestChoice {
  /** Files, directories, URLs or glob patterns; `-` is standard input. */
  readonly filename?: readonly string[];
  /** Also read subdirectories. */
  readonly recursive?: boolean;
  /** A kustomization directory. */
  readonly kustomize?: string;
}

export interface LoadedManifests {
  readonly manifests: readonly Manifest[];
  /** One message for each file that could not be read. The other files are still loaded. */
  readonly errors: readonly string[];
}

export const standardInput = 'standard input';
/** The timeout for downloading a manifest from a URL. */
const downloadTimeoutMs = 30_000;
const kustomizedBytesMax = 256 * 1024 * 1024;

/** Reads all sources in the given order. `warn` is called for likely mistakes. */
export async function loadManifests(
  choice: ManifestChoice,
  warn: (message: string) => void,
  input: AsyncIterable<Uint8Array> = process.stdin,
): Promise<LoadedManifests> {
  const { filename = [], kustomize } = choice;
  if (kustomize !== undefined && filename.length > 0)
    throw new Error('specify files with -f or a directory with -k, not both');
  const manifests: Manifest[] = [];
  const errors = await readSources(choice, (source, text) => manifests.push(...parseManifests(source, text, warn)), {
    input,
  });
  if (manifests.length === 0 && errors.length === 0)
    throw new Error(`${kustomize ?? filename.join(', ')}: no objects found`);
  return { manifests, errors };
}

interface SourceOptions {
  readonly input: AsyncIterable<Uint8Array>;
  /** Selects the files of a directory. */
  readonly names?: RegExp;
}

/** Passes the text of each source to `use`. Resolves to a message for each one that is unreadable, or for which `use` throws. */
export async function readSources(
  { filename = [], kustomize, recursive = false }: ManifestChoice,
  use: (source: string, text: string) => unknown,
  { input, names = /\.(?:ya?ml|json)$/ }: SourceOptions,
): Promise<readonly string[]> {
  const errors: string[] = [];
  const read = async (source: string, open: () => Uint8Array | Promise<Uint8Array>): Promise<void> => {
    try {
      use(source, decoded(source, await open()));
    } catch (error) {
      errors.push(messageOf(error));
    }
  };
  if (kustomize !== undefined) await read(kustomize, () => kustomized(kustomize));
  for (const name of filename) {
    if (name === '-') await read(standardInput, () => buffer(input));
    else if (/^https?:\/\//.test(name)) await read(name, () => download(name));
    else for (const path of filesOf(name, { names, recursive }, errors)) await read(path, () => readFileSync(path));
  }
  return errors;
}

function decoded(source: string, bytes: Uint8Array): string {
  try {
    return decodeYamlText(bytes);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    throw new Error(`${placeText(source, error.place)}: ${error.message}`, { cause: error });
  }
}

/** Expands a name to the file itself, the chosen files of a directory, or the matches of a glob pattern. */
function filesOf(
  name: string,
  choice: { readonly names: RegExp; readonly recursive: boolean },
  errors: string[],
): readonly string[] {
  if (!existsSync(name)) {
    const found = globSync(name).sort();
    if (found.length === 0) errors.push(`${name}: no such file or directory`);
    return found;
  }
  if (!statSync(name).isDirectory()) return [name];
  const entries = readdirSync(name, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = join(name, entry.name);
    if (entry.isDirectory()) return choice.recursive ? filesOf(path, choice, errors) : [];
    return choice.names.test(entry.name) ? [path] : [];
  });
}

async function download(url: string): Promise<Uint8Array> {
  const response = await fetch(url, { signal: AbortSignal.timeout(downloadTimeoutMs) }).catch((error: Error) => {
    const { message } = error.cause instanceof Error ? error.cause : error;
    throw new Error(`cannot download ${url}: ${message}`, { cause: error });
  });
  if (!response.ok) throw new Error(`${url}: ${response.status} ${response.statusText}`.trimEnd());
  return response.bytes();
}

/** Builds a kustomization with the kustomize that is built into kubectl. */
async function kustomized(directory: string): Promise<Uint8Array> {
  const options = { outputBytesMax: kustomizedBytesMax, timeoutMs: 600_000 };
  try {
    return Buffer.from(await runProcess('kubectl', ['kustomize', directory], options));
  } catch (error) {
    if (!(error instanceof ProcessError)) throw error;
    if (error.isMissing) throw new Error(`-k ${directory} requires kubectl, which is not installed`, { cause: error });
    throw new Error(`${directory}: ${error.detail}`, { cause: error });
  }
}
