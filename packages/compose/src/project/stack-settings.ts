import type { Fields } from '../document/fields.ts';
import type { Variables } from '../document/interpolation.ts';
import { hostPath, resolvePath } from '../syntax/file-path.ts';
import type { ProjectFiles } from './project-files.ts';

/** What the cluster keeps for a stack, so that every machine deploys it alike. */
export interface StackSettings {
  /** Relative to the root of the checkout. Without any, the main Compose file is used alone. */
  readonly files: readonly string[];
  readonly profiles: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
  /** The names of the variables that each imported file had, by its path in the checkout. */
  readonly imports: ReadonlyMap<string, readonly string[]>;
  /** The modification time of each file that was imported under its own path, in milliseconds since the Unix epoch. */
  readonly modifiedAtMs?: Readonly<Record<string, number | undefined>>;
}

export const noSettings: StackSettings = { files: [], profiles: [], variables: new Map(), imports: new Map() };

/** The paths that the services name in `env_file`. */
export function serviceEnvFiles(services: Iterable<Fields>, variables: Variables): readonly string[] {
  const paths = [...services]
    .flatMap((fields) => fields.items('env_file'))
    .flatMap((item) => {
      const path = item.text('path');
      return path === undefined ? [] : hostPath(item.at('path'), path, variables);
    });
  return [...new Set(paths)];
}

interface SettingsPlace {
  /** The absolute working directory. */
  readonly directory: string;
  /** The project directory. */
  readonly dir: string;
  /** The root of the checkout. */
  readonly root: string;
  /** The result of `serviceEnvFiles`. */
  readonly named: readonly string[];
  /** These files were named on the command line, so they are read from the disk. */
  readonly local: readonly string[];
}

/**
 * Replaces the project's `.env` and each imported file with the stored variables, whether a service reads it with
 * `env_file` or mounts it. An imported file has its own variables, and those of no file. `.env` lacks only those of
 * the services' other files.
 */
export function withSettingsFiles(files: ProjectFiles, settings: StackSettings, place: SettingsPlace): ProjectFiles {
  const absolute = (path: string): string => resolvePath(place.directory, path);
  const dotEnv = resolvePath(absolute(place.dir), '.env');
  const imports = [...settings.imports].map(([path, names]) => ({
    path: resolvePath(absolute(place.root), path),
    names,
  }));
  const [local, named] = [place.local.map(absolute), place.named.map(absolute)];
  const contentOf = (given: string): Uint8Array | undefined => {
    const path = absolute(given);
    const isReplaced = path === dotEnv || imports.some((each) => each.path === path);
    if (!isReplaced || local.includes(path)) return undefined;
    const lines = [...settings.variables].flatMap(([name, value]) => {
      const sources = imports.flatMap((each) => (each.names.includes(name) ? each.path : []));
      const isOwn = (source: string): boolean => source === path || (path === dotEnv && !named.includes(source));
      return sources.length === 0 || sources.some(isOwn) ? envLine(name, value) : [];
    });
    return new TextEncoder().encode(lines.join(''));
  };
  const { attributesOf, measure } = files;
  return {
    ...files,
    read: (path) => contentOf(path) ?? files.read(path),
    kindOf: (path) => (contentOf(path) === undefined ? files.kindOf(path) : 'file'),
    isSettings: (path) => contentOf(path) !== undefined,
    ...(attributesOf && { attributesOf: (path) => (contentOf(path) === undefined ? attributesOf(path) : undefined) }),
    ...(measure && {
      measure: (path) => {
        const content = contentOf(path);
        // The settings are small enough for a ConfigMap, which needs no digest.
        return content === undefined ? measure(path) : { bytes: content.length, digest: '' };
      },
    }),
  };
}

/** Uses the simplest form, because applications that read the file themselves differ in their rules for quotes. */
function envLine(name: string, value: string): string {
  if (/^[\w@%+=:,./-]*$/.test(value)) return `${name}=${value}\n`;
  if (!/['\\\r\n]/.test(value)) return `${name}='${value}'\n`;
  const escaped = value
    .replaceAll(/["\\$]/g, '\\$&')
    .replaceAll('\n', '\\n')
    .replaceAll('\r', '\\r');
  return `${name}="${escaped}"\n`;
}
