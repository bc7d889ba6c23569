// Lays the stored environment files over a checkout.
import { wholeFile } from '../document/compose-value.ts';
import { envLines, joinedTexts } from '../document/env-lines.ts';
import type { Variables } from '../document/interpolation.ts';
import type { Problems } from '../document/problems.ts';
import { baseName, relativePath, resolvePath } from '../syntax/file-path.ts';
import { referencesOf } from './env-reading.ts';
import type { ProjectFiles, StoredEnv } from './project-files.ts';
import { canonicalPath } from './project-root.ts';
import type { FileUse } from './project-uses.ts';
import {
  definedNames,
  definitionsOf,
  envFormatsOf,
  noUses,
  type SettingsUses,
  type StackSettings,
  sourcesOf,
  storedEnvOf,
} from './stack-settings.ts';

export interface SettingsPlace {
  readonly files: ProjectFiles;
  /** The absolute working directory. */
  readonly directory: string;
  /** The project directory. */
  readonly dir: string;
  /** The result of `projectRoots`. */
  readonly roots: readonly [string, ...string[]];
}

/** What the Compose files name. */
export interface ProjectUses extends Pick<SettingsUses, 'named' | 'secret'> {
  readonly files: readonly FileUse[];
}

export function isSameFile({ directory, files }: SettingsPlace, one: string, other: string): boolean {
  const canonical = (path: string): string => canonicalPath(resolvePath(directory, path), files);
  return baseName(one) === baseName(other) && canonical(one) === canonical(other);
}

/** The one of the stored paths that stands for a path of this machine. */
export function storedPathOf(paths: Iterable<string>, path: string, place: SettingsPlace): string | undefined {
  const known = [...paths];
  return place.roots.flatMap((root) => known.find((each) => isSameFile(place, resolvePath(root, each), path)) ?? [])[0];
}

export function settingsUses(settings: StackSettings, uses: ProjectUses, place: SettingsPlace): SettingsUses {
  const { dir, directory, files, roots } = place;
  const own = canonicalPath(resolvePath(resolvePath(directory, dir), '.env'), files);
  const dotEnv = storedPathOf(settings.envFiles.keys(), own, place) ?? relativePath(roots[0], own);
  const paths = [...settings.envFiles.keys(), dotEnv];
  const readings = new Map<string, FileUse['reading'][]>();
  for (const { path, reading } of uses.files) {
    const stored = storedPathOf(paths, path, place);
    if (stored !== undefined) readings.set(stored, [...new Set([...(readings.get(stored) ?? []), reading])]);
  }
  return { dotEnv, readings, named: [...new Set(uses.named)], secret: withReferences(settings, uses.secret) };
}

/** Adds the variables from which the stored values of these are made. */
function withReferences(settings: StackSettings, names: readonly string[]): readonly string[] {
  const all = new Set(names);
  const entries = [...settings.projectEnvFiles, undefined].flatMap((path) => definitionsOf(settings, path));
  for (const name of all)
    for (const entry of entries) if (entry.name === name) for (const each of referencesOf(entry)) all.add(each);
  return [...all];
}

interface Overlay extends SettingsPlace {
  /** The result of `storedVariables`. */
  readonly variables: Variables;
  /** These files were named on the command line, so they are read from the disk. */
  readonly local: readonly string[];
}

/** Replaces the project's `.env` and each stored file, whether a service reads it with `env_file` or mounts it. */
export function withSettingsFiles(settings: StackSettings, overlay: Overlay): ProjectFiles {
  const { files, local, variables } = overlay;
  const paths = [...settings.envFiles.keys(), (settings.uses ?? noUses).dotEnv];
  const known = new Map<string, StoredEnv>();
  const storedEnv = (given: string): StoredEnv | undefined => {
    const path = storedPathOf(paths, given, overlay);
    if (path === undefined || local.some((each) => isSameFile(overlay, each, given))) return undefined;
    if (!known.has(path)) known.set(path, storedEnvOf(settings, path, variables));
    return known.get(path);
  };
  const contentOf = (path: string): Uint8Array | undefined => {
    const env = storedEnv(path);
    return env && new TextEncoder().encode(joinedTexts([...env.parts.map(({ text }) => text), envLines(env.added)]));
  };
  const { attributesOf, measure } = files;
  return {
    ...files,
    storedEnv,
    read: (path) => contentOf(path) ?? files.read(path),
    kindOf: (path) => (storedEnv(path) === undefined ? files.kindOf(path) : 'file'),
    isSettings: (path) => storedEnv(path) !== undefined,
    ...(attributesOf && { attributesOf: (path) => (storedEnv(path) === undefined ? attributesOf(path) : undefined) }),
    ...(measure && {
      measure: (path) => {
        const content = contentOf(path);
        // The settings are small enough for a ConfigMap, which needs no digest.
        return content === undefined ? measure(path) : { bytes: content.length, digest: '' };
      },
    }),
  };
}

/** Compose also gives a service all of a file, but a secret is meant to keep its value out of the pods. */
export function warnOfSharedSecrets(settings: StackSettings, problems: Problems): void {
  const { readings, secret } = settings.uses ?? noUses;
  for (const [path, own] of secret.length === 0 ? [] : readings) {
    if (envFormatsOf(settings, path).length === 0 && !own.includes('mount')) continue;
    const holders = sourcesOf(settings, path).filter((each) => each === path || settings.envFiles.get(each)?.isQuoted);
    const defined = holders.map((each) => definedNames(settings, each));
    if (path === settings.uses?.dotEnv) defined.push(new Set(settings.earlierNames));
    const names = secret.filter((name) => defined.some((each) => each.has(name)));
    if (names.length > 0)
      problems.warn(
        wholeFile(path),
        `${names.join(', ')} feeds a secret, but is also in the stored ${path}, so its services get the value. To prevent that, remove it with \`berth stack env unset\`, and store it again with \`berth stack env set\``,
      );
  }
}
