// The messages about stored settings. None contains a value.
import { isSecretName } from '@berth/api/internal';
import type { Project } from '@berth/compose';
import {
  allValues,
  definedNames,
  type Finding,
  filesWithout,
  finding,
  findingText,
  isServiceFile,
  type StackSettings,
  settingsValues,
  shellReferences,
  shellWord,
  type ValueChanges,
} from '@berth/compose/internal';
import { type StackContext, stackCommandLine } from './stack-context.ts';

type StackName = Pick<StackContext, 'namespace' | 'stack'>;

export const serviceFilesOf = (settings: StackSettings): readonly string[] =>
  [...settings.envFiles.keys()].filter((path) => isServiceFile(settings, path));

export const filesLine = ({ files }: StackSettings): string =>
  `Compose files: ${files.join(', ') || 'the default one, without its override file'}`;

/** What is stored besides the values. */
export function choiceLines(settings: StackSettings): readonly string[] {
  const list = (title: string, paths: readonly string[]) => (paths.length === 0 ? [] : `${title}: ${paths.join(', ')}`);
  return [
    filesLine(settings),
    `Profiles: ${settings.profiles.join(', ') || 'none'}`,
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

/** `unset` are variables that the Compose files name, and that have no value. */
export function emptyVariables(stack: StackName, settings: StackSettings, unset: Iterable<string>): Finding[] {
  const wanted = new Set(unset);
  const chosen = settings.projectEnvFiles.filter(
    (path) => path !== settings.uses?.dotEnv && settings.uses?.readings.has(path),
  );
  return serviceFilesOf(settings).flatMap((path) => {
    const names = [...definedNames(settings, path).intersection(wanted)];
    const flags = [...chosen, path].map((each) => `--env-file ${shellWord(each)}`).join(' ');
    return names.length === 0
      ? []
      : finding(
          'empty-variable',
          names.join(),
          `the Compose files refer to ${names.join(', ')}, which only ${path} has. As in Compose, a service's file gives its variables only to that service`,
          `To use them in the Compose files too, run "${stackCommandLine('env use', stack)} ${flags}"`,
        );
  });
}

/** Where the new values do not arrive, although a user may expect them there. */
export function reachWarnings(stack: StackName, settings: StackSettings, names: readonly string[]): readonly string[] {
  const values = settingsValues(settings);
  const [named, secret] = [new Set(settings.uses?.named), new Set(settings.uses?.secret)];
  const loose = definedNames(settings);
  const unset = names.filter((name) => named.has(name) && !values.project.has(name) && process.env[name] === undefined);
  const withheld = names.filter((name) => values.project.has(name) && (loose.has(name) || secret.has(name)));
  const groups = Map.groupBy(withheld, (name) => filesWithout(settings, values, name).join(', '));
  groups.delete('');
  const shared = names.filter((name) => loose.has(name) && !named.has(name) && !secret.has(name));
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
