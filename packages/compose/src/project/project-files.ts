import { type YamlDocument, YamlError } from '@berth/api';
import { decodeYamlText, readYaml } from '@berth/api/basics';
import type { FileAttributes } from '@berth/api/stack';
import {
  type ComposeValue,
  describeValue,
  type MapValue,
  mapValue,
  type Origin,
  type SourceFile,
  wholeFile,
} from '../document/compose-value.ts';
import type { ServiceVariables, Variables } from '../document/interpolation.ts';
import type { Problems } from '../document/problems.ts';
import { composeValues } from '../document/yaml-values.ts';
import { mergedFiles } from './merging.ts';
import type { MountedFiles } from './mounted-files.ts';
import { normalService } from './service-form.ts';

export type FileKind = 'file' | 'directory' | 'socket' | 'other';

/** Access to the files of a project. Paths are absolute or relative to the working directory. */
export interface ProjectFiles {
  /** Undefined when there is no file that can be read. */
  read(path: string): Uint8Array | undefined;
  /** Undefined if the path does not exist. */
  kindOf(path: string): FileKind | undefined;
  /** The files in a directory, recursively, as sorted relative paths; undefined if the path is not a directory. */
  list(path: string): readonly string[] | undefined;
  /** Whether an absolute path, or one of its parents, is a symbolic link. Absent where there are no links. */
  hasLink?(path: string): boolean;
  /** Whether the stack's stored settings stand in for the file. */
  isSettings?(path: string): boolean;
  /** Whether the file, or a file in the directory, is not tracked by Git or is not readable for all users. */
  isPrivate?(path: string): boolean;
  /** What the settings have for it. `read` gives the same as one text. */
  storedEnv?(path: string): StoredEnv | undefined;
  /** The owner and mode of a file. Absent where files have none. */
  attributesOf?(path: string): FileAttributes | undefined;
  /** Total size of a file or directory, and a digest of its contents. Absent where large contents cannot be sent to nodes. */
  measure?(path: string): Measurement;
  /** Undefined unless the path is a file or a directory. Absent where files cannot be sent to nodes. */
  mountedFiles?(path: string): MountedFiles | undefined;
  /** An absolute path without its symbolic links. Undefined only if the path is known not to exist. */
  realPath?(path: string): string | undefined;
}

/** An environment file as the stored settings give it to a project. */
export interface StoredEnv {
  readonly parts: readonly EnvText[];
  /** The variables of no file that follow. They are not text, because not every format can hold every value. */
  readonly added: ReadonlyMap<string, string>;
}

export interface EnvText {
  /** The name for messages. */
  readonly path: string;
  readonly text: string;
  /** Berth has written it in the default format, however services read the file. */
  readonly isQuoted?: boolean | undefined;
}

export interface Measurement {
  readonly bytes: number;
  /** It does not depend on owners, times or the umask. */
  readonly digest: string;
  /** Whether 0.4.0, whose digests included all mode bits, gave these contents this digest. */
  hadDigest?(digest: string): boolean;
  /** The files and symbolic links of a directory. */
  readonly files?: readonly MeasuredFile[];
}

interface MeasuredFile {
  /** Relative to the directory. */
  readonly name: string;
  readonly bytes: number;
  /** Reads at most `sampleBytes`, half from each end. */
  digestOf(sampleBytes: number): string;
}

/** The dependencies for reading a file. */
export interface ReadingContext {
  readonly files: ProjectFiles;
  readonly variables: ProjectVariables;
  readonly serviceVariables?: ServiceVariables | undefined;
  readonly problems: Problems;
}

export interface ProjectVariables extends Variables {
  /** With stored settings, the two sources of `get`. */
  readonly layers?: {
    readonly stored: Variables;
    readonly shell: Variables;
    /** Called when a stored value is used although the shell has another. */
    onOverruled(name: string): void;
  };
}

/** Far above any handwritten file; guards against exponential alias expansion. */
const bounds = { depth: 100, entries: 100_000 };

/**
 * Reads one Compose file and normalizes its services to the long syntax; undefined on an error. Relative paths are
 * resolved against `dir`.
 */
export function readComposeFile(
  path: string,
  dir: string,
  { files, problems, serviceVariables, variables }: ReadingContext,
  asked: Origin = wholeFile(path),
): MapValue | undefined {
  const bytes = files.read(path);
  if (bytes === undefined) {
    problems.error(asked, asked.source.name === path ? 'the file does not exist' : `the file ${path} does not exist`);
    return undefined;
  }
  let whole: MapValue | undefined;
  const documents = documentsOf(path, bytes, problems);
  if (documents === undefined) return undefined;
  for (const document of documents) {
    const source: SourceFile = { name: path, dir, placeOf: (start) => document.placeOfNode({ start }) };
    const value = composeValues(document.root, source, { variables, serviceVariables, problems });
    if (value.kind !== 'map') {
      problems.error(value.at, `expected a map with services, got ${describeValue(value)}`);
      return undefined;
    }
    const normal = withNormalServices(value, problems);
    whole = whole === undefined ? normal : mergedFiles(whole, normal);
  }
  return whole ?? mapValue(wholeFile(path), []);
}

function documentsOf(path: string, bytes: Uint8Array, problems: Problems): readonly YamlDocument[] | undefined {
  try {
    return readYaml(decodeYamlText(bytes), bounds, 'text');
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    problems.error({ ...wholeFile(path), source: { name: path, dir: '.', placeOf: () => error.place } }, error.message);
    return undefined;
  }
}

function withNormalServices(file: MapValue, problems: Problems): MapValue {
  const services = file.entries.get('services');
  if (services?.kind !== 'map') return file;
  const normal = [...services.entries].map(([name, service]): [string, ComposeValue] => {
    return [name, service.kind === 'map' ? normalService(service, problems) : service];
  });
  return { ...file, entries: new Map([...file.entries, ['services', { ...services, entries: new Map(normal) }]]) };
}
