// Serves 0.5.0, which stores one resolved value for each name instead of files.
import { envLines } from '../document/env-lines.ts';
import { allValues, dependsOnShell, settingsValues } from '../project/settings-values.ts';
import { definedNames, envFormatsOf, noUses, type StackSettings, sourcesOf } from '../project/stack-settings.ts';

export interface ParsedSettings extends Pick<StackSettings, 'files' | 'profiles'> {
  readonly variables: readonly (readonly [string, string])[];
  /** The names of the variables of each imported file. */
  readonly imports: readonly (readonly [string, readonly string[]])[];
  readonly modifiedAtMs?: Readonly<Record<string, number | undefined>>;
}

/** 0.5.0 adds a variable of no file to every file, unless it seems to have been imported from here. */
const nowhere = '(no file)';

/** The texts that 0.5.0 lays over a checkout. All are project files, because it interpolates every variable. */
export function fromParsedSettings(parsed: ParsedSettings): StackSettings {
  const { files, imports, modifiedAtMs = {}, profiles, variables } = parsed;
  const sources = Map.groupBy(
    imports.flatMap(([path, names]) => names.map((name) => ({ name, path }))),
    ({ name }) => name,
  );
  const textOf = (isSource: (path: string) => boolean): string =>
    envLines(variables.filter(([name]) => sources.get(name)?.some(({ path }) => isSource(path)) ?? true));
  const paths = imports.map(([path]) => path);
  const fileOf = (path: string) => ({
    text: textOf((each) => each === path),
    isQuoted: true,
    modifiedAtMs: modifiedAtMs[path],
  });
  return {
    files: [...files],
    profiles: [...profiles],
    envFiles: new Map(paths.map((path) => [path, fileOf(path)])),
    projectEnvFiles: paths,
    lines: textOf(() => false),
    earlierNames: variables.flatMap(([name]) => (sources.has(name) ? [] : name)),
    earlierDotEnv: (isExcluded) => textOf((path) => !isExcluded(path)),
  };
}

/** Undefined if the command of 0.5.0 would get other services from them. */
export function toParsedSettings(settings: StackSettings): ParsedSettings | undefined {
  const { envFiles, files, profiles, uses } = settings;
  const hasTwoMeanings = (path: string): boolean =>
    envFormatsOf(settings, path).length > 1 && sourcesOf(settings, path).some((each) => !envFiles.get(each)?.isQuoted);
  if (dependsOnShell(settings) || uses?.readings.keys().some(hasTwoMeanings)) return undefined;
  const wanted = settingsValues(settings);
  const places = [...wanted.files.values()];
  const loose = definedNames(settings);
  const isEverywhere = (name: string): boolean => loose.has(name) && places.every((values) => values.has(name));
  const namesOf = (path: string): readonly string[] =>
    [...(wanted.files.get(path)?.keys() ?? definedNames(settings, path))].filter((name) => !isEverywhere(name));
  const withheld = [...loose.union(definedNames(settings, nowhere))].filter((name) => !isEverywhere(name));
  const values = allValues(wanted).flatMap((each) => [...each]);
  const parsed: ParsedSettings = {
    files,
    profiles,
    // In the order in which services get them, so that they keep their pods.
    variables: [...new Map(values.toSorted(([one], [other]) => Number(loose.has(one)) - Number(loose.has(other))))],
    imports: [
      ...[...envFiles.keys()].filter((path) => path !== nowhere).map((path) => [path, namesOf(path)] as const),
      ...(withheld.length > 0 ? [[nowhere, withheld] as const] : []),
    ],
    modifiedAtMs: Object.fromEntries([...envFiles].map(([path, file]) => [path, file.modifiedAtMs])),
  };
  const found = settingsValues({ ...fromParsedSettings(parsed), uses });
  const isSame = (one: ReadonlyMap<string, string>, other: ReadonlyMap<string, string> | undefined): boolean =>
    one.size === other?.size && one.entries().every(([name, value]) => other.get(name) === value);
  const names = [...(uses ?? noUses).named, ...wanted.project.keys(), 'COMPOSE_FILE', 'COMPOSE_PROFILES'];
  return names.every((name) => wanted.project.get(name) === found.project.get(name)) &&
    wanted.files.entries().every(([path, own]) => isSame(own, found.files.get(path)))
    ? parsed
    : undefined;
}
