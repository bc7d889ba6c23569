// The values that stored settings give, without a project.
import type { Variables } from '../document/interpolation.ts';
import { Problems } from '../document/problems.ts';
import { readStoredEnv } from './env-reading.ts';
import {
  envFormatsOf,
  formatOf,
  isServiceFile,
  noUses,
  type StackSettings,
  storedEnvOf,
  storedVariables,
  withShell,
} from './stack-settings.ts';

type Values = ReadonlyMap<string, string>;

export interface SettingsValues {
  /** The variables of the Compose files. */
  readonly project: Values;
  /** For each file that services may read. */
  readonly files: ReadonlyMap<string, Values>;
  /** The references that have neither a value nor a default. */
  readonly unset: ReadonlySet<string>;
}

const noShell: Variables = { get: () => undefined };

export function settingsValues(settings: StackSettings, given: Variables = noShell): SettingsValues {
  const unset = new Set<string>();
  const shell: Variables = { get: (name) => given.get(name), onUnset: (name) => void unset.add(name) };
  const { envFiles, uses } = settings;
  const problems = new Problems();
  const project = storedVariables(settings, { shell, problems });
  const isRead = (path: string): boolean =>
    uses === undefined ? envFiles.has(path) : uses.readings.has(path) || isServiceFile(settings, path);
  const paths = [...new Set([...envFiles.keys(), (uses ?? noUses).dotEnv])].filter(isRead);
  const context = { problems, variables: withShell(project, shell) };
  const valuesOf = (path: string): Values =>
    readStoredEnv(storedEnvOf(settings, path, project), { isRaw: formatOf(settings, path) === 'raw' }, context);
  return { project, files: new Map(paths.map((path) => [path, valuesOf(path)])), unset };
}

export const allValues = ({ files, project }: SettingsValues): readonly Values[] => [project, ...files.values()];

/** It has every variable, with a value that no text can have. */
const fullShell: Variables = { get: (name) => `\0${name}\0` };

/** The variables that stored values take from the shell of a deploy. */
export function shellReferences(settings: StackSettings): readonly string[] {
  const values = allValues(settingsValues(settings, fullShell)).flatMap((each) => [...each.values()]);
  return [...new Set(values.flatMap((value) => value.split('\0').filter((_, index) => index % 2 === 1)))];
}

/** The names of the variables, sorted. */
export type ValueChanges = Readonly<Record<'added' | 'changed' | 'removed', readonly string[]>>;

/** A variable has changed if a place gets another value, with or without the shell's variables. */
export function valueChanges(before: StackSettings, after: StackSettings): ValueChanges {
  const [added, changed, removed] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const shell of [noShell, fullShell]) {
    const [one, other] = [placesOf({ ...before, uses: after.uses }, shell), placesOf(after, shell)];
    for (const place of new Set([...one.keys(), ...other.keys()])) {
      const [old, now] = [one.get(place), other.get(place)];
      for (const [name, value] of now ?? []) if (old?.get(name) !== value) (old?.has(name) ? changed : added).add(name);
      for (const name of old?.keys() ?? [])
        if (!now?.has(name)) (other.values().some((each) => each.has(name)) ? changed : removed).add(name);
    }
  }
  const sorted = (names: ReadonlySet<string>): readonly string[] => [...names].sort();
  return {
    added: sorted(added.difference(changed)),
    changed: sorted(changed),
    removed: sorted(removed.difference(changed)),
  };
}

function placesOf(settings: StackSettings, shell: Variables): ReadonlyMap<string, Values> {
  const { files, project } = settingsValues(settings, shell);
  return new Map([['', project], ...files]);
}

/** The files of `env_file` in which services do not find this variable. */
export function filesWithout(settings: StackSettings, { files }: SettingsValues, name: string): readonly string[] {
  const paths = [...files].flatMap(([path, values]) => (values.has(name) ? [] : path));
  return paths.filter((path) => envFormatsOf(settings, path).length > 0);
}
