import { type Origin, wholeFile } from '../document/compose-value.ts';
import type { Variables } from '../document/interpolation.ts';
import { parseFlag } from '../document/units.ts';
import { dirName, resolvePath } from '../syntax/file-path.ts';
import { readEnvFile } from './env-reading.ts';
import type { ProjectVariables, ReadingContext } from './project-files.ts';
import { type StackSettings, storedVariables, withShell } from './stack-settings.ts';

/** The options that select the files of a project. */
export interface LocationRequest {
  /** Merged in this order. Without any, `COMPOSE_FILE` and the default names apply. */
  readonly files?: readonly string[];
  /** Replace the default `.env` files. */
  readonly envFiles?: readonly string[];
  /** Absolute path of the working directory. It bounds the search in parent directories. */
  readonly directory?: string;
  /** They apply wherever the other options name nothing. */
  readonly settings?: StackSettings | undefined;
}

export interface ProjectLocation {
  readonly paths: readonly string[];
  /** The project directory: relative paths of all files start there. */
  readonly dir: string;
  readonly variables: ProjectVariables;
  /** The environment files that gave the variables. */
  readonly envFiles: readonly string[];
  /** False if the Compose files are the default ones, or those that a default `.env` lists. */
  readonly isChosen: boolean;
  readonly stored?: {
    /** The result of `storedVariables`. */
    readonly variables: ReadonlyMap<string, string>;
    /** The directory in which the stored Compose files were found. */
    readonly root: string | undefined;
    /** The variables for which a stored value has been used although the shell has another. */
    readonly overruled: ReadonlySet<string>;
  };
}

/** Both lists are in Docker Compose's order of preference. Any override file goes with any main file. */
const mainNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const overrideNames = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];

/**
 * Finds the files and variables of a project as `docker compose` does. Without explicit files, the `.env` of the working directory is read first,
 * because it may set `COMPOSE_FILE`; the `.env` of the project directory then adds the variables that are still unset.
 */
export function locateProject(request: LocationRequest, context: ReadingContext): ProjectLocation {
  if (request.settings !== undefined) return locateWithSettings(request, request.settings, context);
  const listed = listIn(context.variables.get('COMPOSE_ENV_FILES'), ',');
  const isDisabled = parseFlag(context.variables.get('COMPOSE_DISABLE_ENV_FILE') ?? '') === true;
  const envFiles = request.envFiles ?? (listed.length > 0 || isDisabled ? listed : undefined);
  const { files: named = [] } = request;
  const firstDirectory = dirName(named[0] ?? '');
  const variables = withEnvFiles(envFiles, firstDirectory, context);
  const chosen = named.length > 0 ? named : listedFiles(variables);
  const paths = chosen.length > 0 ? chosen : defaultFiles(request.directory ?? '/', context, overrideNames);
  const dir = named.length > 0 ? firstDirectory : resolvePath('.', dirName(paths[0] ?? ''));
  const isRead = envFiles !== undefined || dir === firstDirectory;
  const found = [...new Set([firstDirectory, dir].map((each) => resolvePath(each, '.env')))];
  return {
    paths,
    dir,
    variables: isRead ? variables : withEnvFiles(undefined, dir, { ...context, variables }),
    envFiles: envFiles ?? found.filter((path) => context.files.kindOf(path) === 'file'),
    isChosen: named.length > 0 || listedFiles(envFiles === undefined ? context.variables : variables).length > 0,
  };
}

/**
 * Stored settings replace all that differs between machines: `.env`, the override file, and the shell's values of the
 * stored variables. A named environment file counts as it does without settings.
 */
function locateWithSettings(
  { directory = '/', envFiles = [], files: named = [] }: LocationRequest,
  settings: StackSettings,
  context: ReadingContext,
): ProjectLocation {
  const { problems, variables: shell } = context;
  const values = envFileValues(envFiles, context);
  const overrides: Variables = {
    get: (name) => (values.has(name) ? (shell.get(name) ?? values.get(name)) : undefined),
  };
  const overruled = new Set<string>();
  const onOverruled = (name: string): void => void overruled.add(name);
  const own = storedVariables(settings, { shell, problems, overrides, onOverruled });
  const variables = withShell({ get: (name) => overrides.get(name) ?? own.get(name) }, shell, onOverruled);
  const kept = named.length === 0 && !values.has('COMPOSE_FILE') ? settings.files : [];
  const root = kept.length > 0 ? rootWith(kept, directory, context) : undefined;
  const found = root === undefined ? [] : kept.map((path) => resolvePath(root, path));
  const chosen = named.length > 0 ? named : kept.length > 0 ? found : undefined;
  const listed = chosen ?? listedFiles(variables);
  const isChosen = chosen !== undefined || listed.length > 0;
  const paths = isChosen ? listed : defaultFiles(directory, context, []);
  const stored = { variables: own, root, overruled };
  return { paths, dir: resolvePath('.', dirName(paths[0] ?? '')), variables, envFiles, isChosen, stored };
}

/** The given variables, then those of the env files, of which later ones win. Without `named`, the optional `.env` of `dir` is read. */
export function withEnvFiles(
  named: readonly string[] | undefined,
  dir: string,
  context: ReadingContext,
  asked?: Origin,
): ProjectVariables {
  const request = { ...(asked && { at: asked }), isRequired: named !== undefined };
  const values = envFileValues(named ?? [resolvePath(dir, '.env')], context, request);
  return { ...context.variables, get: (name) => context.variables.get(name) ?? values.get(name) };
}

function envFileValues(
  paths: readonly string[],
  context: ReadingContext,
  request: { readonly at?: Origin; readonly isRequired?: boolean } = {},
): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  for (const path of paths) readEnvFile({ path, at: wholeFile(path), ...request, values }, context);
  return values;
}

function listedFiles(variables: Variables): readonly string[] {
  return listIn(variables.get('COMPOSE_FILE'), variables.get('COMPOSE_PATH_SEPARATOR') || ':');
}

/** The non-empty items of a variable such as `COMPOSE_PROFILES`. */
export function listIn(text: string | undefined, separator: string): readonly string[] {
  return (text ?? '')
    .split(separator)
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** The working directory and its parents, as relative paths. */
function upwards(directory: string): readonly string[] {
  const depth = directory.split('/').filter((step) => step !== '').length;
  return Array.from({ length: depth + 1 }, (_, up) => resolvePath('.', '../'.repeat(up)));
}

/** The main file of the working directory or its nearest parent, and the override file next to it. */
function defaultFiles(directory: string, context: ReadingContext, overrides: readonly string[]): readonly string[] {
  for (const dir of upwards(directory)) {
    const main = preferred(mainNames, dir, context);
    if (main.length > 0) return [...main, ...preferred(overrides, dir, context)];
  }
  const message = 'not found in this directory or its parents; specify the file with -c';
  context.problems.error(wholeFile('compose.yaml'), message);
  return [];
}

/** The root of the checkout is the nearest directory that has all the stored files, so finding it needs no Git. */
function rootWith(paths: readonly string[], directory: string, context: ReadingContext): string | undefined {
  const isIn = (dir: string, path: string): boolean => context.files.kindOf(resolvePath(dir, path)) === 'file';
  const roots = upwards(directory);
  const root = roots.find((dir) => paths.every((path) => isIn(dir, path)));
  if (root !== undefined) return root;
  const [first = ''] = paths;
  context.problems.error(
    wholeFile(paths.find((path) => !roots.some((dir) => isIn(dir, path))) ?? first),
    "the stack's settings name this file, but it is not in this directory or its parents; run the command in a checkout that has it, or store other files with `berth stack env use`",
  );
  return undefined;
}

function preferred(names: readonly string[], dir: string, { files, problems }: ReadingContext): readonly string[] {
  const [first, ...others] = names
    .map((name) => resolvePath(dir, name))
    .filter((path) => files.kindOf(path) === 'file');
  if (first === undefined) return [];
  if (others.length > 0) problems.warn(wholeFile(first), `this file is used, and ${others.join(', ')} is ignored`);
  return [first];
}
