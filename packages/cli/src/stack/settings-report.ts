// The messages about stored settings. None contains a value.
import { isSecretName } from '@berth/api';
import {
  allValues,
  definedNames,
  filesWithout,
  type Project,
  type StackSettings,
  settingsValues,
  shellReferences,
  shellWord,
  type ValueChanges,
} from '@berth/compose';
import { emptyVariables, findingText, serviceFilesOf } from '@berth/stack';
import { type StackContext, stackCommandLine } from './stack-context.ts';

type StackName = Pick<StackContext, 'namespace' | 'stack'>;

/** Stored Compose files and profiles take precedence over Compose's variables for them. */
function choiceOf(settings: StackSettings, chosen: readonly string[], variable: string, otherwise: string): string {
  if (chosen.length > 0) return chosen.join(', ');
  return settingsValues(settings).project.get(variable) ? `those of the variable ${variable}` : otherwise;
}

export const filesLine = (settings: StackSettings): string =>
  `Compose files: ${choiceOf(settings, settings.files, 'COMPOSE_FILE', 'the default one, without its override file')}`;

/** What is stored besides the values. */
export function choiceLines(settings: StackSettings): readonly string[] {
  const list = (title: string, paths: readonly string[]) => (paths.length === 0 ? [] : `${title}: ${paths.join(', ')}`);
  return [
    filesLine(settings),
    `Profiles: ${choiceOf(settings, settings.profiles, 'COMPOSE_PROFILES', 'none')}`,
    settings.rehearses ? 'Every deploy is rehearsed first' : [],
    list('Project files (used as with --env-file)', settings.projectEnvFiles),
    list('Service files (used only where they are named)', serviceFilesOf(settings)),
  ].flat();
}

export function changeLines(before: StackSettings, after: StackSettings, changes: ValueChanges): readonly string[] {
  const groups = Object.entries({ Added: changes.added, Changed: changes.changed, Removed: changes.removed });
  return [
    ...groups.flatMap(([verb, names]) => (names.length === 0 ? [] : `${verb}: ${names.join(', ')}`)),
    ...choiceLines(after).filter((line) => !choiceLines(before).includes(line)),
  ];
}

/** For a project that has been converted. */
export function settingsWarnings({ settings, sources, variables }: Project): readonly string[] {
  if (settings === undefined) return [];
  const isOverruled = (name: string): boolean =>
    sources.stored?.variables.has(name) === true &&
    ![undefined, variables.get(name)].includes(variables.layers?.shell.get(name));
  const overruled = new Set([...[...sources.usedVariables].filter(isOverruled), ...(sources.stored?.overruled ?? [])]);
  // In Compose, the shell's value would count.
  const shell = `Warning: the stored value of ${[...overruled].join(', ')} is used, not that of your shell. Change it with \`berth stack env set\`, or let the shell decide with \`berth stack env unset\``;
  return overruled.size > 0 ? [shell] : [];
}

/** Where the new values do not arrive, although a user may expect them there. */
export function reachWarnings(stack: StackName, settings: StackSettings, changes: ValueChanges): readonly string[] {
  const names = [...changes.added, ...changes.changed];
  const values = settingsValues(settings);
  const [named, secret] = [new Set(settings.uses?.named), new Set(settings.uses?.secret)];
  const loose = definedNames(settings);
  const unset = names.filter((name) => named.has(name) && !values.project.has(name) && process.env[name] === undefined);
  // A changed value arrives where the earlier one did.
  const withheld = changes.added.filter((name) => values.project.has(name) && (loose.has(name) || secret.has(name)));
  const groups = Map.groupBy(withheld, (name) => filesWithout(settings, values, name).join(', '));
  groups.delete('');
  const shared = changes.added.filter((name) => loose.has(name) && !named.has(name) && !secret.has(name));
  const paths = [...settings.envFiles.keys()];
  return [
    ...emptyVariables(stack, settings, unset).map((each) => `Warning: ${findingText(each)}`),
    ...[...groups].map(
      ([files, each]) =>
        `Only the places that name ${each.join(', ')} get the value, and not the env_file ${files}. To add it to one, run "${stackCommandLine('env set', stack)} NAME --into FILE"`,
    ),
    ...(shared.length > 0 && paths.length > 1
      ? [
          `Warning: every service with a stored env_file gets ${shared.join(', ')}. To choose one file, repeat the command with --into and one of ${paths.join(', ')}`,
        ]
      : []),
  ];
}

/**
 * A project file keeps its role when Berth learns that a service reads it, because the Compose files may need its
 * variables. `imported` is the file that the change has stored.
 */
export function keptRoleWarnings(
  stack: StackName,
  before: StackSettings,
  { projectEnvFiles, uses }: StackSettings,
  imported?: string,
): readonly string[] {
  const read = projectEnvFiles.filter((path) => path !== uses?.dotEnv && uses?.readings.has(path));
  // 0.5.0 had only project files.
  const isNews = (path: string): boolean =>
    !before.uses?.readings.has(path) || (path === imported && before.envFiles.get(path)?.isQuoted === true);
  const paths = read.filter((path) => before.envFiles.has(path) && isNews(path));
  const flags = read.flatMap((path) => (paths.includes(path) ? [] : `--env-file ${shellWord(path)}`));
  return paths.map(
    (path) =>
      `A service reads ${path}, which stays a project file, so the Compose files get its variables too. To give them only to the service, run "${stackCommandLine('env use', stack)} ${flags.join(' ') || '--no-env-files'}"`,
  );
}

/** The removed variables to which a stored value still refers without a default. */
export function lostReferenceWarnings(settings: StackSettings, removed: readonly string[]): readonly string[] {
  const { unset } = settingsValues(settings);
  const names = removed.filter((name) => unset.has(name));
  return names.length === 0
    ? []
    : [
        `Warning: other stored values still refer to ${names.join(', ')}. They get an empty string in its place, unless you store it again or the shell of the deploy has it`,
      ];
}

/** The variables of a project file for which a later one has another value. */
export function overriddenWarnings(settings: StackSettings, path: string): readonly string[] {
  const { projectEnvFiles } = settings;
  const position = projectEnvFiles.indexOf(path);
  if (position < 0) return [];
  const own = settingsValues({ ...settings, projectEnvFiles: projectEnvFiles.slice(0, position + 1) }).project;
  const { project } = settingsValues(settings);
  const differing = new Set([...definedNames(settings, path)].filter((name) => own.get(name) !== project.get(name)));
  return projectEnvFiles.slice(position + 1).flatMap((later) => {
    const names = [...definedNames(settings, later).intersection(differing)];
    return names.length === 0
      ? []
      : `Warning: the later project file ${later} overrides ${names.join(', ')} of ${path}`;
  });
}

/** A value that was written out, or stored by 0.5.0, does not follow the variable from which it was made. */
export function staleCopyWarnings(before: StackSettings, after: StackSettings, changed: readonly string[]): string[] {
  const entriesOf = (settings: StackSettings) => allValues(settingsValues(settings)).flatMap((each) => [...each]);
  const [earlier, present] = [new Map(entriesOf(before)), entriesOf(after)];
  const unchanged = present.filter(([name]) => !changed.includes(name));
  return changed.filter(isSecretName).flatMap((name) => {
    const old = earlier.get(name) ?? '';
    const isPart = (value: string): boolean =>
      [old, encodeURIComponent(old.toWellFormed())].some(
        (form) => value.includes(`:${form}@`) || (form.length >= 8 && value.includes(form)),
      );
    const names = new Set(unchanged.flatMap(([other, value]) => (old !== '' && isPart(value) ? other : [])));
    return names.size === 0
      ? []
      : `Warning: ${[...names].join(', ')} still contains the previous value of ${name}. Set it too, or import a file in which it refers to \${${name}}`;
  });
}

/** The name of an unset reference is often a part of a password. */
export function referenceWarnings(before: StackSettings, after: StackSettings, title: string): readonly string[] {
  const known = shellReferences(before);
  const names = shellReferences(after).filter((name) => !known.includes(name) && process.env[name] !== undefined);
  const unsetIn = (settings: StackSettings) => settingsValues(settings, { get: (name) => process.env[name] }).unset;
  return [
    ...(names.length > 0
      ? [
          `Warning: ${title} takes ${names.join(', ')} from the shell of each deploy; the values of this shell are not stored`,
        ]
      : []),
    ...(unsetIn(after).difference(unsetIn(before)).size > 0
      ? [
          `Warning: ${title} has a $ that refers to no variable, and is replaced by an empty string, as in Compose. To keep a $, put the value in single quotes, and import the file again`,
        ]
      : []),
  ];
}
