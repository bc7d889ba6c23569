// The changes of stored settings. No message has a value.
import { EnvFileError, type EnvFormat, envEntries } from '../document/env-file.ts';
import { joinedTexts, withoutNames, withValue, writtenValue } from '../document/env-lines.ts';
import type { Variables } from '../document/interpolation.ts';
import { referencesOf } from './env-reading.ts';
import { allValues, settingsValues } from './settings-values.ts';
import {
  definedNames,
  definitionsOf,
  envFormatsOf,
  formatOf,
  isServiceFile,
  noUses,
  type StackSettings,
  type StoredFile,
  sourcesOf,
} from './stack-settings.ts';

/** The settings cannot be changed in this way. */
export class SettingsRefusal extends Error {}

/** A new value. `written` is its text in the default format, if it has references. */
interface Assignment {
  readonly name: string;
  readonly value: string;
  readonly written?: string | undefined;
}

function withFile(settings: StackSettings, path: string, change: Partial<StoredFile>): StackSettings {
  const file = { text: '', ...settings.envFiles.get(path), ...change };
  return { ...settings, envFiles: new Map([...settings.envFiles, [path, file]]) };
}

const textOf = ({ envFiles }: StackSettings, path: string): string => envFiles.get(path)?.text ?? '';

/** The stored files that have a value for the variable. */
export function filesWith(settings: StackSettings, name: string): readonly string[] {
  return [...settings.envFiles.keys()].filter((path) => definedNames(settings, path).has(name));
}

/** The formats in which services get the values of a stored file. */
function serviceFormats(settings: StackSettings, path: string): readonly EnvFormat[] {
  if (settings.envFiles.get(path)?.isQuoted) return [];
  const { dotEnv } = settings.uses ?? noUses;
  return envFormatsOf(settings, sourcesOf(settings, dotEnv).includes(path) ? dotEnv : path);
}

/** Throws an `EnvFileError` unless the text is valid in each format in which it is read. */
function checkSyntax(settings: StackSettings, path: string, text: string): void {
  const isRaw = isServiceFile(settings, path) && formatOf(settings, path) === 'raw';
  if (!isRaw) for (const entry of envEntries(text)) referencesOf(entry);
}

function withFileValue(settings: StackSettings, path: string, { name, value, written }: Assignment): StackSettings {
  const read = serviceFormats(settings, path);
  const isInterpolated = !isServiceFile(settings, path) && settings.uses?.named.includes(name);
  const text = textOf(settings, path);
  if (!read.includes('raw'))
    return withFile(settings, path, { text: withValue(text, 'default', name, written ?? writtenValue(value)) });
  const edited = withValue(text, 'raw', name, value);
  const arrives = (format: EnvFormat): boolean => {
    const entry = envEntries(edited, format).findLast((each) => each.name === name);
    return entry?.value === value && !entry.isTemplate;
  };
  try {
    checkSyntax(settings, path, edited);
    if (arrives('raw') && (!(isInterpolated || read.includes('default')) || arrives('default')))
      return withFile(settings, path, { text: edited });
  } catch (error) {
    if (!(error instanceof EnvFileError)) throw error;
  }
  throw new SettingsRefusal(
    /[\r\n]/.test(value)
      ? `${path} is read with \`format: raw\`, which cannot hold the line ends in the value of ${name}; use another file, or encode the value`
      : `${path} is read both with and without \`format: raw\`, and the value of ${name} cannot be written for both; use a file for each format`,
  );
}

function withLine(settings: StackSettings, assignment: Assignment): StackSettings {
  const { name, value, written } = assignment;
  // A reference sees only earlier lines.
  if (written !== undefined) return withNewLine(withoutLines(settings, [name]), assignment);
  return { ...settings, lines: withValue(settings.lines, 'default', name, writtenValue(value)) };
}

function withNewLine(settings: StackSettings, { name, value, written }: Assignment): StackSettings {
  return { ...settings, lines: `${settings.lines}${name}=${written ?? writtenValue(value)}\n` };
}

function withoutLines(settings: StackSettings, names: readonly string[]): StackSettings {
  const earlierNames = settings.earlierNames?.filter((name) => !names.includes(name));
  return { ...settings, lines: withoutNames(settings.lines, 'default', names), earlierNames };
}

/** Variables of no file get this one. Other files lose the copies that 0.5.0 gave them. */
function movedTo(settings: StackSettings, path: string, names: readonly string[]): StackSettings {
  const copied = names.filter((name) => settings.earlierNames?.includes(name));
  const others = [...settings.envFiles].filter(([each, { isQuoted }]) => isQuoted && each !== path);
  return others.reduce((edited, [each]) => withoutVariables(edited, copied, each), withoutLines(settings, names));
}

/** Changes each value where it is defined. A new variable belongs to no file. `choice` is the flag that names a file. */
function withAssignments(settings: StackSettings, assignments: readonly Assignment[], choice: string): StackSettings {
  const values = allValues(settingsValues(settings));
  const defined = [...settings.envFiles.keys()].map((path) => ({ path, names: definedNames(settings, path) }));
  const loose = definedNames(settings);
  return assignments.reduce((edited, assignment) => {
    const { name } = assignment;
    const paths = defined.flatMap(({ names, path }) => (names.has(name) ? path : []));
    if (new Set(values.flatMap((each) => each.get(name) ?? [])).size > 1) {
      const places = [...paths, ...(loose.has(name) ? ['the variables of no file'] : [])].join(' and ');
      throw new SettingsRefusal(`${name} has different values in ${places}; choose a file with ${choice}`);
    }
    if (paths.length === 0 && !loose.has(name)) return withNewLine(edited, assignment);
    const inFiles = paths.reduce((each, path) => withFileValue(each, path, assignment), edited);
    return loose.has(name) ? withLine(inFiles, assignment) : inFiles;
  }, settings);
}

/** `into` is a stored file, or the project's `.env`. */
export function withValues(settings: StackSettings, values: ReadonlyMap<string, string>, into?: string): StackSettings {
  const assignments = [...values].map(([name, value]) => ({ name, value }));
  if (into === undefined) return withAssignments(settings, assignments, '--into');
  const { envFiles, projectEnvFiles, uses: { named } = noUses } = settings;
  const start = envFiles.has(into)
    ? settings
    : withFile({ ...settings, projectEnvFiles: [...projectEnvFiles, into] }, into, {});
  return assignments.reduce((edited, assignment) => {
    const { name } = assignment;
    // The Compose files do not get the variables of a service file.
    const isNeeded = isServiceFile(edited, into) && named.includes(name) && definedNames(edited).has(name);
    const moved = movedTo(edited, into, [name]);
    return withFileValue(isNeeded ? withLine(moved, assignment) : moved, into, assignment);
  }, start);
}

/** Sets the variables of a text that has no path. It throws an `EnvFileError` for an invalid text. */
export function withPipedLines(settings: StackSettings, text: string, shell: Variables): StackSettings {
  const entries = envEntries(text);
  for (const entry of entries) referencesOf(entry);
  const { project } = settingsValues({ ...settings, lines: joinedTexts([settings.lines, text]) }, shell);
  const assignments = [...new Map(entries.map((entry) => [entry.name, entry])).values()].flatMap(
    (entry): readonly Assignment[] => {
      const { end, isTemplate, name, valueStart } = entry;
      const value = project.get(name);
      // The line replaces the one to which it refers.
      const isKept = isTemplate && !referencesOf(entry).includes(name);
      return value === undefined ? [] : [{ name, value, written: isKept ? text.slice(valueStart, end) : undefined }];
    },
  );
  if (assignments.length === 0) throw new SettingsRefusal('expected NAME=value lines in standard input, got none');
  return withAssignments(settings, assignments, '--as');
}

/** The inputs of the deployed release. */
interface DeployedFiles {
  readonly envFiles: readonly string[];
  readonly hasStoredSettings: boolean;
}

/**
 * Decides the role of a file that is imported. It is a service file if the Compose files name it, unless it is `.env`
 * or has been used as `--env-file`. A project file stays one.
 */
export function withRole(settings: StackSettings, path: string, deployed: DeployedFiles | undefined): StackSettings {
  const { projectEnvFiles, uses: { dotEnv, readings } = noUses } = settings;
  if (projectEnvFiles.includes(path)) return withFile(settings, path, {});
  const used = deployed?.envFiles ?? [];
  // As in Compose, `--env-file` has taken the place of `.env`.
  const isReplaced = used.length > 0 && deployed?.hasStoredSettings === false;
  const isDefault = path === dotEnv && !isReplaced && !settings.envFiles.has(path);
  if (readings.has(path) && !used.includes(path) && !isDefault) return withFile(settings, path, {});
  const later = used.includes(path)
    ? projectEnvFiles.filter((each) => used.includes(each, used.lastIndexOf(path)))
    : [];
  const order = [...projectEnvFiles.filter((each) => !later.includes(each)), path, ...later];
  return withFile({ ...settings, projectEnvFiles: order }, path, {});
}

export interface Import {
  readonly settings: StackSettings;
  /** The variables that only the earlier text of the file had. */
  readonly kept: readonly string[];
}

/**
 * The file of a secret often has only a password. As an environment file, its text would be shown as the name of a
 * variable, and other variables would be added to it.
 */
function checkIsEnvFile(settings: StackSettings, path: string): void {
  const readings = settings.uses?.readings.get(path) ?? [];
  if (!readings.includes('secret') || envFormatsOf(settings, path).length > 0) return;
  const remedy = `To store the content of a secret, give it \`environment: NAME\` instead of \`file\`, and run \`berth stack env set STACK NAME < FILE\``;
  try {
    const entries = envEntries(textOf(settings, path));
    // Base64 ends with up to two equals signs.
    if (entries.length === 0 || entries.some(({ value = '' }) => value !== '' && value !== '=')) return;
  } catch (error) {
    if (!(error instanceof EnvFileError)) throw error;
    throw new SettingsRefusal(`${path}:${error.line}: ${error.discreetMessage}. ${remedy}`);
  }
  throw new SettingsRefusal(`expected NAME=value lines in ${path}, got none. ${remedy}`);
}

/** Stores the text of a file, after `withRole`. It throws an `EnvFileError` for an invalid text. */
export function withImport(settings: StackSettings, path: string, file: StoredFile): Import {
  const imported = withFile(settings, path, { isQuoted: undefined, modifiedAtMs: undefined, ...file });
  checkIsEnvFile(imported, path);
  checkSyntax(imported, path, file.text);
  const entries = envEntries(file.text, formatOf(imported, path));
  const [names, references] = [definedNames(imported, path), new Set(entries.flatMap(referencesOf))];
  const kept = definitionsOf(settings, path).filter(({ name }) => !names.has(name));
  const earlier = textOf(settings, path);
  const linesOf = (isReferenced: boolean): StackSettings =>
    kept
      .filter(({ name }) => references.has(name) === isReferenced)
      .reduce(
        (edited, { end, isTemplate, name, value = '', valueStart }) =>
          withFileValue(edited, path, {
            name,
            value,
            written: isTemplate ? earlier.slice(valueStart, end) : undefined,
          }),
        withFile(imported, path, { text: '' }),
      );
  // A reference sees only earlier lines.
  const text = joinedTexts([textOf(linesOf(true), path), file.text, textOf(linesOf(false), path)]);
  const whole = withFile(imported, path, { text });
  const loose = definedNames(settings);
  return {
    settings: isServiceFile(settings, path) ? whole : movedTo(whole, path, [...names]),
    kept: [...new Set(kept.map(({ name }) => name))].filter((name) => !loose.has(name)),
  };
}

/** Removes the variables from one file, or from everywhere. */
export function withoutVariables(settings: StackSettings, names: readonly string[], from?: string): StackSettings {
  const paths = (from === undefined ? [...settings.envFiles.keys()] : [from]).filter((path) =>
    names.some((name) => definedNames(settings, path).has(name)),
  );
  return paths.reduce(
    (edited, path) =>
      withFile(edited, path, { text: withoutNames(textOf(edited, path), formatOf(edited, path), names) }),
    from === undefined ? withoutLines(settings, names) : settings,
  );
}

/** Makes these the last project files. Of the others, only `.env` and those that no service names stay project files. */
export function withProjectEnvFiles(settings: StackSettings, paths: readonly string[]): StackSettings {
  const { dotEnv, readings } = settings.uses ?? noUses;
  const others = settings.projectEnvFiles.filter(
    (path) => !paths.includes(path) && (path === dotEnv || !readings.has(path)),
  );
  for (const path of paths)
    try {
      checkSyntax({ ...settings, projectEnvFiles: paths }, path, textOf(settings, path));
    } catch (error) {
      if (!(error instanceof EnvFileError)) throw error;
      throw new SettingsRefusal(`${path}:${error.line}: --env-file has no raw format: ${error.discreetMessage}`);
    }
  return { ...settings, projectEnvFiles: [...others, ...new Set(paths)] };
}
