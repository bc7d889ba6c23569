import { type MapValue, mapValue, type Origin, wholeFile } from '../document/compose-value.ts';
import { Fields } from '../document/fields.ts';
import type { ServiceVariables, Variables } from '../document/interpolation.ts';
import type { Problems } from '../document/problems.ts';
import { dirName, hostPath, isAbsolute, resolvePath } from '../syntax/file-path.ts';
import { withExtensions } from './extending.ts';
import { mergedFiles } from './merging.ts';
import { type ProjectFiles, type ProjectVariables, type ReadingContext, readComposeFile } from './project-files.ts';
import { type LocationRequest, listIn, locateProject, type ProjectLocation, withEnvFiles } from './project-location.ts';
import { projectRoots } from './project-root.ts';
import { bareVariables, contentVariables, type FileUse, fileUses } from './project-uses.ts';
import {
  type ProjectUses,
  type SettingsPlace,
  settingsUses,
  warnOfSharedSecrets,
  withSettingsFiles,
} from './settings-files.ts';
import type { StackSettings } from './stack-settings.ts';

/** The inputs for loading a project. */
export interface ProjectRequest extends LocationRequest {
  /** Takes precedence over env files. */
  readonly environment: Variables;
  readonly serviceVariables?: ServiceVariables | undefined;
  /** Without any, those of the variable COMPOSE_PROFILES apply; `*` is all. */
  readonly profiles?: readonly string[];
}

const sections: ReadonlySet<string> = new Set(['services', 'networks', 'volumes', 'configs', 'secrets', 'models']);

/** The merged content of a project's files. */
export interface Project {
  readonly top: Fields;
  /** The services of the enabled profiles. */
  readonly services: ReadonlyMap<string, Fields>;
  /** Services of other profiles. */
  readonly inactive: ReadonlyMap<string, Fields>;
  readonly variables: ProjectVariables;
  readonly serviceVariables?: ServiceVariables | undefined;
  /** The project directory, absolute or relative to the working directory. */
  readonly dir: string;
  /** False after a missing file, a syntax error or too many services: whatever else is wrong may only follow from that. */
  readonly isComplete: boolean;
  readonly sources: ProjectSources;
  /** The project's files, in which stored settings replace the environment files. */
  readonly files: ProjectFiles;
  /** Where stored paths begin in this checkout. */
  readonly place: SettingsPlace;
  /** The stored settings, with the uses of this project. */
  readonly settings: StackSettings | undefined;
  uses(): ProjectUses;
}

/** What a project was read from. */
export interface ProjectSources extends Pick<ProjectLocation, 'paths' | 'envFiles' | 'isChosen' | 'stored'> {
  readonly profiles: readonly string[];
  /** The names that have been looked up in `variables`. A conversion adds more. */
  readonly usedVariables: ReadonlySet<string>;
  /** Those that were needed, and have neither a value nor a default. */
  readonly unsetVariables: ReadonlySet<string>;
}

/** The maximum depth of `include`. */
const includesMax = 20;
/**
 * The services of all files and profiles; a larger project is refused before any work for a service. The policy of each
 * service names its peers, and 200 times 200 names fit into the limit of a namespace's network policies.
 */
const servicesMax = 200;

export function loadProject(request: ProjectRequest, files: ProjectFiles, problems: Problems): Project {
  const location = locateProject(request, { files, problems, variables: request.environment });
  const { dir, envFiles, isChosen, paths, stored } = location;
  const [usedVariables, unsetVariables] = [new Set<string>(), new Set<string>()];
  const variables: ProjectVariables = {
    ...(location.variables.layers && { layers: location.variables.layers }),
    get(name) {
      usedVariables.add(name);
      return location.variables.get(name);
    },
    onUnset: (name) => void unsetVariables.add(name),
  };
  const { directory = '/', serviceVariables } = request;
  const place = { files, directory, dir, roots: projectRoots({ paths, directory, storedRoot: stored?.root }, files) };
  const settingsFor = (uses: () => ProjectUses): StackSettings | undefined =>
    request.settings && { ...request.settings, uses: settingsUses(request.settings, uses(), place) };
  const filesWith = (settings: StackSettings | undefined): ProjectFiles =>
    settings && stored
      ? withSettingsFiles(settings, { ...place, variables: stored.variables, local: envFiles })
      : files;
  const part: Part = { paths, dir, depth: 0, unread: new Set(), envFiles: [], services: new Map() };
  const unused = settingsFor(() => ({ files: [], named: [], secret: [] }));
  const whole = loadWhole(part, { files: filesWith(unused), problems, variables, serviceVariables });
  const excess = [...part.services.values()][servicesMax];
  if (excess !== undefined)
    problems.error(
      excess,
      `expected at most ${servicesMax} services in a stack, got ${part.services.size}; split it into several stacks`,
    );
  const top = new Fields(excess === undefined ? whole : mapValue(whole.at, []), problems);
  const bare = bareVariables(top);
  const named = [...usedVariables, ...bare];
  for (const name of bare) if (location.variables.get(name) === undefined) unsetVariables.add(name);
  const { inactive, profiles, services } = servicesOf(top, request, { paths, problems, variables });
  const uses = (): ProjectUses => ({
    files: [...part.envFiles, ...fileUses(top, services.values(), location.variables)],
    named,
    secret: contentVariables(top, 'secrets'),
  });
  const settings = settingsFor(uses);
  if (settings !== undefined) warnOfSharedSecrets(settings, problems);
  return {
    ...{ top, services, inactive, variables, serviceVariables, dir, place, settings, uses },
    isComplete: paths.length > 0 && part.unread.size === 0 && excess === undefined,
    sources: { paths, envFiles, isChosen, profiles, usedVariables, unsetVariables, ...(stored && { stored }) },
    files: filesWith(settings),
  };
}

function servicesOf(
  top: Fields,
  { profiles: named = [], settings }: ProjectRequest,
  { paths, problems, variables }: Pick<ReadingContext, 'problems' | 'variables'> & Pick<ProjectLocation, 'paths'>,
): Pick<Project, 'inactive' | 'services'> & Pick<ProjectSources, 'profiles'> {
  const listed = listIn(variables.get('COMPOSE_PROFILES'), ',');
  const chosen = [named, settings?.profiles ?? [], listed].find((each) => each.length > 0) ?? [];
  // As in Compose, the profile with the empty name is active unless another one is chosen.
  const profiles = new Set(chosen.length > 0 ? chosen : ['']);
  const services = new Map<string, Fields>();
  const inactive = new Map<string, Fields>();
  const all = top.fields('services');
  // Services of the project's own files come before included ones.
  const isIncluded = (name: string): number => Number(!paths.includes(all?.at(name).source.name ?? ''));
  for (const name of (all?.names ?? []).toSorted((one, other) => isIncluded(one) - isIncluded(other))) {
    const service = all?.fields(name);
    if (service === undefined) continue;
    const own = service.texts('profiles').map(({ text }) => text);
    const isActive = own.length === 0 || profiles.has('*') || own.some((profile) => profiles.has(profile));
    (isActive ? services : inactive).set(name, service);
  }
  const known = [...services.values(), ...inactive.values()]
    .flatMap((each) => each.texts('profiles'))
    .map(({ text }) => text);
  for (const name of chosen === settings?.profiles ? chosen : [])
    if (name !== '*' && !known.includes(name))
      problems.warn(wholeFile(paths[0] ?? ''), `no service has the profile ${name}, which the stored settings enable`);
  return { services, inactive, profiles: chosen };
}

interface Part {
  readonly paths: readonly string[];
  readonly dir: string;
  readonly depth: number;
  /** The location that references the files, unless they were given on the command line. */
  readonly asked?: Origin;
  /** Collects the files that cannot be read. */
  readonly unread: Set<string>;
  /** Collects the environment files of included projects. */
  readonly envFiles: FileUse[];
  /** Collects the names of the services. Beyond `servicesMax`, further files are only counted. */
  readonly services: Map<string, Origin>;
}

/** Each file is merged over what it includes, and later files over earlier ones. */
function loadWhole(part: Part, context: ReadingContext): MapValue {
  let whole = mapValue(wholeFile(part.paths[0] ?? ''), []);
  for (const path of part.paths) {
    const file = readComposeFile(path, part.dir, context, part.asked ?? wholeFile(path));
    if (file === undefined) part.unread.add(path);
    else {
      const services = file.entries.get('services');
      for (const [name, { at }] of services?.kind === 'map' ? services.entries : []) part.services.set(name, at);
      const included = includedBy(file, part, context);
      if (part.services.size > servicesMax) continue;
      whole = mergedFiles(mergedFiles(whole, included), withExtensions(file, path, context, included));
    }
  }
  return whole;
}

/** The sections of all files that a file includes. Where two of them define the same name, the first one wins. */
function includedBy(file: MapValue, part: Part, context: ReadingContext): MapValue {
  const { problems, variables: outer } = context;
  let result = mapValue(file.at, []);
  for (const item of new Fields(file, problems).list('include')) {
    if (part.depth >= includesMax) {
      problems.error(item.at, `includes are nested more than ${includesMax} levels deep; check for a cycle`);
      return result;
    }
    const long = item.kind === 'text' ? mapValue(item.at, [['path', item]]) : item;
    if (long.kind !== 'map') {
      problems.error(item.at, 'expected a path, or a map with a path');
      continue;
    }
    const fields = new Fields(long, problems);
    const pathsOf = (name: string) => fields.texts(name).map(({ at, text }) => hostPath(at, text, outer));
    const paths = pathsOf('path');
    const [dir = dirName(paths[0] ?? '.')] = pathsOf('project_directory');
    const envFiles = fields.has('env_file') ? pathsOf('env_file') : undefined;
    for (const path of envFiles ?? [resolvePath(dir, '.env')])
      part.envFiles.push({ path, reading: 'other', isRelative: !isAbsolute(path) });
    const variables = withEnvFiles(envFiles, dir, context, item.at);
    const inner = { ...part, paths, dir, depth: part.depth + 1, asked: item.at };
    const { at, entries } = loadWhole(inner, { ...context, variables });
    const members = [...entries].filter(([name]) => sections.has(name));
    if (part.services.size <= servicesMax) result = mergedFiles(mapValue(at, members), result);
  }
  return result;
}
