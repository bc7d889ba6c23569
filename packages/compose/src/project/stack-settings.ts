// What the cluster keeps for a stack, and which of its variables each file gets.
import { type EnvEntry, EnvFileError, type EnvFormat, envEntries } from '../document/env-file.ts';
import { withoutNames } from '../document/env-lines.ts';
import type { Variables } from '../document/interpolation.ts';
import type { Problems } from '../document/problems.ts';
import { readStoredEnv } from './env-reading.ts';
import type { EnvText, ProjectVariables, StoredEnv } from './project-files.ts';

/** Every machine deploys a stack alike with these. Paths are relative to the root of the checkout. */
export interface StackSettings {
  /** The Compose files. Without any, the main Compose file is used alone. */
  readonly files: readonly string[];
  readonly profiles: readonly string[];
  readonly envFiles: ReadonlyMap<string, StoredFile>;
  /** Those of `envFiles` that act as `--env-file`, in this order. The others are service files. */
  readonly projectEnvFiles: readonly string[];
  /** Every deploy is rehearsed first. */
  readonly rehearses?: boolean | undefined;
  /** The variables of no file, in the default format. */
  readonly lines: string;
  /** Those of `lines` that 0.5.0 has stored. It gave them to `.env`, and their copies to every file. */
  readonly earlierNames?: readonly string[] | undefined;
  /** As the last command in a checkout has seen them. A deploy finds them anew. */
  readonly uses?: SettingsUses | undefined;
  /** For settings of 0.5.0, the exact text of `.env` without the variables of some files. */
  readonly earlierDotEnv?: ((isExcluded: (path: string) => boolean) => string) | undefined;
}

export interface StoredFile extends Omit<EnvText, 'path'> {
  /** Of a file that was imported under its own path, in milliseconds since the Unix epoch. */
  readonly modifiedAtMs?: number | undefined;
}

/** A format stands for `env_file`. `other` is a `label_file`, or a file of an included project. */
export type FileReading = EnvFormat | 'mount' | 'secret' | 'other';

/** What the Compose files do with the settings. */
export interface SettingsUses {
  /** The path of the project's `.env`. */
  readonly dotEnv: string;
  /** For `.env` and the stored files, if the Compose files name them. */
  readonly readings: ReadonlyMap<string, readonly FileReading[]>;
  /** The variables that the Compose files name. */
  readonly named: readonly string[];
  /** Those that feed a secret, also through a stored reference. Passwords and keys of sites are secrets. */
  readonly secret: readonly string[];
}

export const noSettings: StackSettings = {
  files: [],
  profiles: [],
  envFiles: new Map(),
  projectEnvFiles: [],
  lines: '',
};

export const noUses: SettingsUses = { dotEnv: '.env', readings: new Map(), named: [], secret: [] };

/** The formats in which services read the file with `env_file`. */
export function envFormatsOf({ uses }: StackSettings, path: string): readonly EnvFormat[] {
  return (uses?.readings.get(path) ?? []).filter((each) => each === 'default' || each === 'raw');
}

/** The format in which the lines of a stored file are found. */
export function formatOf(settings: StackSettings, path: string): EnvFormat {
  const formats = settings.envFiles.get(path)?.isQuoted ? [] : envFormatsOf(settings, path);
  return formats.length > 0 && !formats.includes('default') ? 'raw' : 'default';
}

/** The lines with a value, of a stored file or of no file. Reading the file reports why an invalid one has none. */
export function definitionsOf(settings: StackSettings, path?: string): readonly EnvEntry[] {
  try {
    const entries =
      path === undefined
        ? envEntries(settings.lines)
        : envEntries(settings.envFiles.get(path)?.text ?? '', formatOf(settings, path));
    return entries.filter(({ value }) => value !== undefined);
  } catch (error) {
    if (error instanceof EnvFileError) return [];
    throw error;
  }
}

export function definedNames(settings: StackSettings, path?: string): ReadonlySet<string> {
  return new Set(definitionsOf(settings, path).map(({ name }) => name));
}

/** A stored variable precedes the shell's, because tools such as direnv export the values for development. */
export function withShell(
  stored: Variables,
  shell: Variables,
  onOverruled: (name: string) => void = () => undefined,
): ProjectVariables {
  // A deploy gives the name of the stack as this variable.
  const own: Variables = {
    get: (name) => (name === 'COMPOSE_PROJECT_NAME' ? shell.get(name) : undefined) ?? stored.get(name),
  };
  return {
    get: (name) => own.get(name) ?? shell.get(name),
    onUnset: (name) => shell.onUnset?.(name),
    layers: { stored: own, shell, onOverruled },
  };
}

interface VariableSources {
  readonly shell: Variables;
  readonly problems: Problems;
  /** From `--env-file`. Stored references follow them. */
  readonly overrides?: Variables;
  readonly onOverruled?: (name: string) => void;
}

/** The stored variables of the Compose files: those of the project files, and then those of no file. */
export function storedVariables(settings: StackSettings, sources: VariableSources): ReadonlyMap<string, string> {
  const { onOverruled, overrides, problems, shell } = sources;
  // Like the shell's variables, they can fill the references of a file.
  const plain = new Map(
    definitionsOf(settings).map(({ isTemplate, name, value }) => [name, isTemplate ? undefined : value]),
  );
  const variables = withShell({ get: (name) => overrides?.get(name) ?? plain.get(name) }, shell, onOverruled);
  const parts = [
    ...settings.projectEnvFiles.map((path) => partOf(settings, path)),
    { path: 'settings', text: settings.lines },
  ];
  return readStoredEnv({ parts, added: new Map() }, {}, { problems, variables });
}

function partOf({ envFiles }: StackSettings, path: string): EnvText {
  return { text: '', ...envFiles.get(path), path };
}

/** The stored files whose text stands at this path. `.env` also has the project files that no service names. */
export function sourcesOf(settings: StackSettings, path: string): readonly string[] {
  const { projectEnvFiles, uses = noUses } = settings;
  if (path !== uses.dotEnv || isServiceFile(settings, path)) return [path];
  return projectEnvFiles.filter((each) => each === path || envFormatsOf(settings, each).length === 0);
}

export function isServiceFile({ envFiles, projectEnvFiles }: StackSettings, path: string): boolean {
  return envFiles.has(path) && !projectEnvFiles.includes(path);
}

/**
 * What services get for a stored file or for `.env`. A variable that feeds a secret stays in the file that has it. A
 * variable of no file joins the project files, and also the service files if the Compose files do not name it.
 */
export function storedEnvOf(settings: StackSettings, path: string, variables: Variables): StoredEnv {
  const { earlierDotEnv, uses: { dotEnv, named, secret } = noUses } = settings;
  if (path === dotEnv && earlierDotEnv !== undefined) {
    const text = earlierDotEnv((each) => each !== path && envFormatsOf(settings, each).length > 0);
    return { parts: [{ path, text, isQuoted: true }], added: new Map() };
  }
  const sources = sourcesOf(settings, path);
  const parts = sources.map((each) => {
    const part = partOf(settings, each);
    const isWhole = each === path || part.isQuoted;
    return isWhole ? part : { ...part, text: withoutNames(part.text, 'default', secret) };
  });
  const omitted = new Set([
    ...sources.flatMap((each) => [...definedNames(settings, each)]),
    ...secret.filter((name) => path !== dotEnv || !settings.earlierNames?.includes(name)),
    ...(isServiceFile(settings, path) ? named : []),
  ]);
  const names = [...definedNames(settings)].filter((name) => !omitted.has(name));
  return { parts, added: new Map(names.map((name) => [name, variables.get(name) ?? ''])) };
}
