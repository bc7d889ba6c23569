// What a release was made from.
import { Problems, type Project, readEnvFile, serviceEnvFiles, wholeFile } from '@berth/compose';

/** Paths are relative to the root of the checkout, or absolute outside it. No value of a variable is recorded. */
export interface ReleaseInputs {
  readonly files: readonly string[];
  readonly envFiles: readonly string[];
  readonly profiles: readonly string[];
  /** The variables that the files use and that had a value, and those from `env_file`. */
  readonly variables: readonly string[];
  /** Those of them whose value was empty. Absent for releases of 0.6.0. */
  readonly empty?: readonly string[];
  /** Those whose value came from the shell or from an untracked file. Absent for releases of 0.6.0. */
  readonly local?: readonly string[];
  readonly hasStoredSettings: boolean;
  /** False if the Compose files were found by their default names. */
  readonly isChosen: boolean;
}

/** The inputs of a deploy that has not begun. */
export interface PresentInputs {
  readonly recorded: ReleaseInputs;
  /** The environment files that have been imported into the stored settings. */
  readonly imported: readonly string[];
  /** The services' environment files that this machine gives although the stack has stored settings. */
  readonly unstored: readonly string[];
  /** The stored variables that no service gets, because one of those files has another value. */
  readonly overruled: readonly { readonly path: string; readonly names: readonly string[] }[];
  /** The variables that the Compose files refer to. */
  readonly used: readonly string[];
}

/** These select files, or come from the machine. */
const isOwnVariable = (name: string): boolean => name.startsWith('COMPOSE_') || name === 'HOME';

/** Call it after the conversion, which looks up more variables. */
export function inputsOf(
  { files, services, settings, sources, variables }: Project,
  nameOf: (path: string) => string,
): PresentInputs {
  const used = [...sources.usedVariables];
  const serviceFiles = serviceEnvFiles(services.values(), variables);
  // The conversion has reported the problems of these files.
  const context = { files, problems: new Problems(), variables };
  const contents = new Map(serviceFiles.map((path) => [path, readEnvFile({ path, at: wholeFile(path) }, context)]));
  const given = [...contents.values()].flatMap((values) => [...values.keys()]);
  const unstored = serviceFiles.filter(
    (path) => files.isSettings?.(path) === false && files.kindOf(path) === 'file' && !sources.envFiles.includes(path),
  );
  const unused = [...(sources.stored?.variables ?? [])].filter(
    ([name, value]) => !used.includes(name) && !contents.values().some((values) => values.get(name) === value),
  );
  const overruled = unstored.map((path) => ({
    path,
    names: unused.flatMap(([name]) => (contents.get(path)?.get(name) === undefined ? [] : name)),
  }));
  const names = [...used.filter((name) => variables.get(name) !== undefined), ...given];
  return {
    recorded: {
      files: sources.paths.map(nameOf),
      envFiles: sources.envFiles.map(nameOf),
      profiles: [...new Set(sources.profiles)].sort(),
      variables: [...new Set(names)].filter((name) => !isOwnVariable(name)).sort(),
      empty: used.filter((name) => variables.get(name) === '').sort(),
      hasStoredSettings: settings !== undefined,
      isChosen: sources.isChosen,
    },
    imported: [...(settings?.envFiles.keys() ?? [])],
    unstored,
    overruled: overruled.filter((each) => each.names.length > 0),
    used,
  };
}

interface Recorded {
  readonly result: string;
  readonly inputs?: ReleaseInputs | undefined;
}

/** The release that a deploy replaces. One that has failed counts only if no other is left. */
export function replacedRelease<T extends Recorded>(releases: readonly T[]): T | undefined {
  const newest = releases.at(-1);
  return newest?.result === 'pending' ? newest : (releases.findLast(({ result }) => result === 'served') ?? newest);
}

/** As `replacedRelease`, among those that record their inputs. */
export function releaseWithInputs<T extends Recorded>(releases: readonly T[]): T | undefined {
  return replacedRelease(releases.filter(({ inputs }) => inputs !== undefined));
}

/** What a shallow clone needs in order to compare its commit with this one. IDs have 12 digits. */
export interface GitCommit {
  readonly id: string;
  readonly tree: string;
  /** Of the committer, in seconds since the Unix epoch. */
  readonly time: number;
  /** The nearest ones that the clone knows, and at least the parents. */
  readonly ancestors: readonly string[];
  readonly branch?: string | undefined;
  /** No branch of a remote had the commit when it was deployed. */
  readonly isUnpushed?: boolean | undefined;
}

/** Who has deployed a release, from where. */
export interface ReleaseOrigin {
  readonly user: string | undefined;
  /** A hash of the machine's name and the path. */
  readonly checkout: string;
  /** The names of the values that came from files that Git does not track. */
  readonly untracked: readonly string[];
  /** By `buildValueKey`, a short hash of each of those values that a build has used, because no object has them. */
  readonly buildValues?: Readonly<Record<string, string>> | undefined;
}

/** Any user who may write Secrets can change a record, so only hexadecimal digits are returned. */
export function commitOf(release?: {
  readonly commit?: string | undefined;
  readonly git?: GitCommit | undefined;
}): string | undefined {
  return /^[\da-f]{12}/.exec(release?.git?.id ?? release?.commit ?? '')?.[0];
}
