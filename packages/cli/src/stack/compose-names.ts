import { basename, isAbsolute, resolve } from 'node:path';
import { loadProject, Problems, type ProjectFiles } from '@berth/compose';
import { realPath } from './directory-copies.ts';

type ProjectRequest = Parameters<typeof loadProject>[0];
type Project = ReturnType<typeof loadProject>;

/**
 * By the name of each volume in the stack, the names that Docker Compose gives it for the same files and variables.
 * `request.environment` must have the user's own `COMPOSE_PROJECT_NAME`, and not the name of the stack.
 */
export function composeVolumeNames(
  stack: string,
  request: ProjectRequest,
  files: ProjectFiles,
): ReadonlyMap<string, readonly string[]> {
  const { environment } = request;
  const namesIn = (project: string): ReadonlyMap<string, string> => {
    const get = (key: string) => (key === 'COMPOSE_PROJECT_NAME' ? project : environment.get(key));
    return volumeNames(project, loadProject({ ...request, environment: { get } }, files, new Problems()));
  };
  const others = projectNames(loadProject(request, files, new Problems()), request).map(namesIn);
  return new Map([...namesIn(stack)].map(([key, name]) => [name, others.flatMap((each) => each.get(key) ?? [])]));
}

/** Compose takes the directory's name from `$PWD`, so a project behind a symbolic link may have had either name. */
function projectNames({ dir, top, variables }: Project, { directory = '.', environment }: ProjectRequest): string[] {
  const given = variables.get('COMPOSE_PROJECT_NAME') || top.text('name');
  const shell = environment.get('PWD') ?? '';
  const current = isAbsolute(shell) && realPath(shell) === realPath(directory) ? shell : directory;
  const path = resolve(current, dir);
  const names = given ? [given] : [path, realPath(resolve(directory, dir)) ?? path].map((each) => basename(each));
  return [...new Set(names.map(normalized))];
}

function normalized(name: string): string {
  return name
    .toLowerCase()
    .replaceAll(/[^-_a-z0-9]/g, '')
    .replace(/^[-_]+/, '');
}

/** By key. */
function volumeNames(project: string, { top }: Project): ReadonlyMap<string, string> {
  const volumes = top.fields('volumes');
  return new Map(
    (volumes?.names ?? []).map((key) => {
      const volume = volumes?.fields(key);
      const legacy = volume?.find('external')?.kind === 'map' ? volume.fields('external') : undefined;
      const isExternal = legacy !== undefined || volume?.flag('external') === true;
      return [key, legacy?.text('name') || volume?.text('name') || (isExternal ? key : `${project}_${key}`)];
    }),
  );
}
