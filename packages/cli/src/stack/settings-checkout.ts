// What the checkout in which `berth stack env` runs says about the stored files. The commands also work without one.
import { dirname, relative, resolve } from 'node:path';
import {
  canonicalPath,
  checkoutRoot,
  isSameFile,
  loadProject,
  Problems,
  type Project,
  type ProjectFiles,
  type ProjectUses,
  type SettingsPlace,
  type StackSettings,
  settingsUses,
  storedPathOf,
} from '@berth/compose';
import { pathInCheckout } from './git-commit.ts';
import { projectFiles, shellOf } from './stack-project.ts';

export interface SettingsCheckout {
  readonly hasComposeFiles: boolean;
  /** The path under which a file of this machine is, or would be, stored. */
  pathOf(file: string): string;
  /** Adds what the Compose files do with the settings. What they do not name keeps its earlier uses, except `path`. */
  withUses(settings: StackSettings, path?: string): StackSettings;
}

/** Finds the project as a deploy does. If the working directory has none, it is looked for beside `file`. */
export function settingsCheckout(stack: string, settings: StackSettings, file?: string): SettingsCheckout {
  const [here, disk] = [resolve('.'), projectFiles(undefined)];
  const found = projectsIn(here, stack, settings);
  const projects = found.length > 0 || file === undefined ? found : projectsIn(resolve(dirname(file)), stack, settings);
  const ownRoot = (path: string): string => checkoutRoot([resolve(path)], disk) ?? here;
  const place: SettingsPlace = projects[0]?.place ?? {
    files: disk,
    directory: here,
    dir: '.',
    roots: [ownRoot('.env')],
  };
  const all = projects.map((each) => each.uses());
  const uses: ProjectUses = {
    files: all.flatMap(({ files }) => files),
    named: all.flatMap(({ named }) => named),
    secret: all.flatMap(({ secret }) => secret),
  };
  return {
    hasComposeFiles: projects.length > 0,
    pathOf(given) {
      const path = resolve(given);
      const fromRoot = relative(place.roots[0], canonicalPath(path, disk));
      const movesWithCheckout =
        !fromRoot.startsWith('../') || uses.files.some((each) => each.isRelative && isSameFile(place, each.path, path));
      return (
        storedPathOf(settings.envFiles.keys(), path, place) ??
        (movesWithCheckout ? fromRoot : pathInCheckout(path, ownRoot(path)))
      );
    },
    withUses(changed, path) {
      if (projects.length === 0) return changed;
      const present = settingsUses(changed, uses, place);
      const earlier = [...(changed.uses?.readings ?? [])].filter(([each]) => each !== path);
      return { ...changed, uses: { ...present, readings: new Map([...earlier, ...present.readings]) } };
    },
  };
}

/** Until Compose files are stored, the override file and the local `.env` may still become a part of the settings. */
function projectsIn(directory: string, stack: string, settings: StackSettings): readonly Project[] {
  const disk = projectFiles(undefined);
  const files: ProjectFiles = {
    ...disk,
    read: (path) => disk.read(resolve(directory, path)),
    kindOf: (path) => disk.kindOf(resolve(directory, path)),
  };
  const request = { environment: shellOf(stack), directory, profiles: ['*'] };
  return [settings, ...(settings.files.length === 0 ? [undefined] : [])]
    .map((each) => loadProject({ ...request, settings: each }, files, new Problems()))
    .filter(({ top }) => top.names.length > 0);
}
