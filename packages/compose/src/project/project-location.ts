import { type Origin, wholeFile } from '../document/compose-value.ts';
import type { Variables } from '../document/interpolation.ts';
import { parseFlag } from '../document/units.ts';
import { dirName, resolvePath } from '../syntax/file-path.ts';
import { type ReadingContext, readEnvFile } from './project-files.ts';

/** The options that select the files of a project. */
export interface LocationRequest {
  /** Merged in this order. Without any, `COMPOSE_FILE` and the default names apply. */
  readonly files?: readonly string[];
  /** Replace the default `.env` files. */
  readonly envFiles?: readonly string[];
  /** Absolute path of the working directory. It bounds the search in parent directories. */
  readonly directory?: string;
}

export interface ProjectLocation {
  readonly paths: readonly string[];
  /** The project directory: relative paths of all files start there. */
  readonly dir: string;
  readonly variables: Variables;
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
  const listed = listIn(context.variables.get('COMPOSE_ENV_FILES'), ',');
  const isDisabled = parseFlag(context.variables.get('COMPOSE_DISABLE_ENV_FILE') ?? '') === true;
  const envFiles = request.envFiles ?? (listed.length > 0 || isDisabled ? listed : undefined);
  const { files: named = [] } = request;
  const firstDirectory = dirName(named[0] ?? '');
  const variables = withEnvFiles(envFiles, firstDirectory, context);
  if (named.length > 0) return { paths: named, dir: firstDirectory, variables };
  const chosen = listIn(variables.get('COMPOSE_FILE'), variables.get('COMPOSE_PATH_SEPARATOR') || ':');
  const paths = chosen.length > 0 ? chosen : defaultFiles(request.directory ?? '/', context);
  const dir = resolvePath('.', dirName(paths[0] ?? ''));
  const isRead = envFiles !== undefined || dir === '.';
  return { paths, dir, variables: isRead ? variables : withEnvFiles(undefined, dir, { ...context, variables }) };
}

/** The given variables, then those of the env files, of which later ones win. Without `named`, the optional `.env` of `dir` is read. */
export function withEnvFiles(
  named: readonly string[] | undefined,
  dir: string,
  context: ReadingContext,
  asked?: Origin,
): Variables {
  const values = new Map<string, string>();
  const variables: Variables = { get: (name) => context.variables.get(name) ?? values.get(name) };
  for (const path of named ?? [resolvePath(dir, '.env')]) {
    const request = { path, at: asked ?? wholeFile(path), isRequired: named !== undefined };
    for (const [name, value] of readEnvFile(request, { ...context, variables }))
      if (value !== undefined) values.set(name, value);
  }
  return variables;
}

/** The non-empty items of a variable such as `COMPOSE_PROFILES`. */
export function listIn(text: string | undefined, separator: string): readonly string[] {
  return (text ?? '')
    .split(separator)
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** The main file of the working directory or its nearest parent, and the override file next to it. */
function defaultFiles(directory: string, context: ReadingContext): readonly string[] {
  const depth = directory.split('/').filter((step) => step !== '').length;
  for (let up = 0; up <= depth; up++) {
    const dir = resolvePath('.', '../'.repeat(up));
    const main = preferred(mainNames, dir, context);
    if (main.length > 0) return [...main, ...preferred(overrideNames, dir, context)];
  }
  const message = 'not found in this directory or its parents; specify the file with -c';
  context.problems.error(wholeFile('compose.yaml'), message);
  return [];
}

function preferred(names: readonly string[], dir: string, { files, problems }: ReadingContext): readonly string[] {
  const [first, ...others] = names
    .map((name) => resolvePath(dir, name))
    .filter((path) => files.kindOf(path) === 'file');
  if (first === undefined) return [];
  if (others.length > 0) problems.warn(wholeFile(first), `this file is used, and ${others.join(', ')} is ignored`);
  return [first];
}
