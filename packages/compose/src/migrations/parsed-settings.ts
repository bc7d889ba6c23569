// Reads the settings of 0.5.0, which stored one resolved value for each name instead of files.
import { envLines } from '../document/env-lines.ts';
import type { StackSettings } from '../project/stack-settings.ts';

export interface ParsedSettings extends Pick<StackSettings, 'files' | 'profiles'> {
  readonly variables: readonly (readonly [string, string])[];
  /** The names of the variables of each imported file. */
  readonly imports: readonly (readonly [string, readonly string[]])[];
  readonly modifiedAtMs?: Readonly<Record<string, number | undefined>>;
}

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
