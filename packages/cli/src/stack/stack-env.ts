// `berth stack env`. No message of these commands may contain a value.

import { resolve } from 'node:path';
import { found } from '@berth/client';
import {
  allValues,
  definedNames,
  filesWith,
  projectRoots,
  type StackSettings,
  settingsValues,
  shellWord,
  stackLabel,
  withImport,
  withoutVariables,
  withPipedLines,
  withProjectEnvFiles,
  withRole,
  withValues,
} from '@berth/compose';
import {
  type CurrentSettings,
  checkStackName,
  hasSettings,
  removeSettings,
  type StackObject,
  serviceFilesOf,
  settingsVersion,
  storedReleases,
  storedSettings,
} from '@berth/stack';
import { confirmed } from '../terminal/confirmation.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { formatTable } from '../terminal/table.ts';
import { pathInCheckout } from './git-commit.ts';
import { type SettingsCheckout, settingsCheckout } from './settings-checkout.ts';
import {
  choiceLines,
  keptRoleWarnings,
  lostReferenceWarnings,
  overriddenWarnings,
  referenceWarnings,
} from './settings-report.ts';
import { situationOf, storeSettings } from './settings-store.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { projectFiles, shellOf } from './stack-project.ts';
import { removeNamespace } from './stack-removal.ts';
import {
  assignedVariables,
  discreetly,
  fileToImport,
  pipedLines,
  pipeTitle,
  refusal,
  type ValueInput,
} from './variable-input.ts';

const mask = '***';

/** Stores a file, which then stands in for the file at `place` in each checkout. */
export async function importVariables(
  context: StackContext,
  file: string,
  input?: ValueInput,
  place: string = file,
  { yes = false }: { readonly yes?: boolean } = {},
): Promise<number> {
  checkStackName(context.stack);
  const title = file === '-' ? pipeTitle : file;
  const { modifiedAtMs, text } = file === '-' ? { text: await pipedLines(input) } : await fileToImport(file);
  if (place === '-') return await importLines(context, title, text);
  const isPipe = modifiedAtMs === undefined;
  // A failed command before the pipe must not erase a file.
  if (isPipe && text.trim() === '') throw refusal(`expected NAME=value lines in ${title}, got none`);
  let path = place;
  let kept: readonly string[] = [];
  let isRoleGuessed = false;
  return await storeSettings(context, {
    asks: !yes && file !== '-',
    apply(settings, { deployed }) {
      const checkout = settingsCheckout(context.stack, settings, place);
      path = isPipe && place === file ? resolve(file) : checkout.pathOf(place);
      const known = checkout.withUses(
        { ...settings, envFiles: new Map([[path, { text: '' }], ...settings.envFiles]) },
        path,
      );
      const placed = withRole({ ...settings, uses: known.uses }, path, deployed);
      isRoleGuessed = !checkout.hasComposeFiles && !settings.envFiles.has(path) && !deployed?.envFiles.includes(path);
      const stored = { text, modifiedAtMs: place === file ? modifiedAtMs : undefined };
      const result = discreetly(title, () => withImport(placed, path, stored));
      kept = result.kept;
      return checkout.withUses(result.settings);
    },
    warnings(before, after) {
      const from = kept.some((name) => filesWith(after, name).length > 1) ? ` --from ${shellWord(path)}` : '';
      const unset = `${stackCommandLine('env unset', context)} ${kept.join(' ')}${from}`;
      return [
        ...(kept.length > 0 ? [`${title} no longer has these variables; to remove them, run "${unset}"`] : []),
        ...(isRoleGuessed && path !== (after.uses?.dotEnv ?? '.env')
          ? [
              `Warning: no Compose file was found, so ${path} is stored as a project file, which acts as --env-file. If it is the env_file of a service, import it again in a checkout`,
            ]
          : []),
        ...keptRoleWarnings(context, before, after, path),
        ...referenceWarnings(before, after, title),
        ...overriddenWarnings(after, path),
      ];
    },
  });
}

function importLines(context: StackContext, title: string, text: string): Promise<number> {
  return storeSettings(context, {
    apply(settings) {
      const { withUses } = settingsCheckout(context.stack, settings);
      return withUses(discreetly(title, () => withPipedLines(withUses(settings), text, shellOf(context.stack))));
    },
    warnings: (before, after) => referenceWarnings(before, after, title),
  });
}

export async function setVariables(
  context: StackContext,
  words: readonly string[],
  input?: ValueInput,
  into?: string,
): Promise<number> {
  const { deployed, isFirst } = await situationOf(context);
  const [file] = (isFirst && deployed?.envFiles) || [];
  if (file !== undefined)
    throw refusal(
      `the deployed release has its variables from ${deployed?.envFiles.join(', ')}, which stored settings would replace. Import them first: ${stackCommandLine('env import', context)} ${shellWord(file)}`,
    );
  const values = await assignedVariables(words, context.terminal, input);
  let path: string | undefined;
  return await storeSettings(context, {
    apply(stored) {
      const checkout = settingsCheckout(context.stack, stored);
      const settings = checkout.withUses(stored);
      path =
        into && storedPath('--into', into, checkout, [...settings.envFiles.keys(), settings.uses?.dotEnv ?? '.env']);
      return checkout.withUses(withValues(settings, values, path));
    },
    warnings: (_before, after) => (path === undefined ? [] : overriddenWarnings(after, path)),
  });
}

/** `file` is a path as `env ls` shows it, or one from the working directory. */
function storedPath(flag: string, file: string, checkout: SettingsCheckout, paths: Iterable<string>): string {
  const known = new Set(paths);
  const path = known.has(file) ? file : checkout.pathOf(file);
  if (known.has(path)) return path;
  throw new Error(`${flag}: expected an imported file (${[...known].join(', ') || 'none'}), got ${file}`);
}

export async function unsetVariables(context: StackContext, names: readonly string[], from?: string): Promise<number> {
  await existingSettings(context);
  return await storeSettings(context, {
    warnings: (_before, after) => lostReferenceWarnings(after, names),
    apply(stored) {
      const checkout = settingsCheckout(context.stack, stored);
      const settings = checkout.withUses(stored);
      const path = from && storedPath('--from', from, checkout, settings.envFiles.keys());
      const known = path === undefined ? storedNames(settings) : definedNames(settings, path);
      const unknown = names.filter((name) => !known.has(name)).map((name) => name.replace(/=.*/s, '=…'));
      if (unknown.length > 0)
        throw refusal(
          `no variable ${unknown.join(', ')} is stored${path ? ` in ${path}` : ''}; "${stackCommandLine('env ls', context)}" lists them`,
        );
      return checkout.withUses(withoutVariables(settings, names, path));
    },
  });
}

function storedNames(settings: StackSettings): ReadonlySet<string> {
  return new Set([...settings.envFiles.keys(), undefined].flatMap((path) => [...definedNames(settings, path)]));
}

interface Choice {
  /** Undefined keeps what is stored. */
  readonly files: readonly string[] | undefined;
  readonly profiles: readonly string[] | undefined;
  readonly envFiles?: readonly string[] | undefined;
  readonly rehearses?: boolean | undefined;
}

export async function useFiles(
  context: StackContext,
  { envFiles, files, profiles, rehearses }: Choice,
): Promise<number> {
  if ([files, profiles, envFiles, rehearses].every((each) => each === undefined))
    throw new Error('expected -c, --profile, --no-profiles, --env-file, --no-env-files, --rehearse or --no-rehearse');
  const disk = projectFiles(undefined);
  const paths = files?.map((file) => {
    if (disk.kindOf(file) !== 'file') throw new Error(`-c: expected an existing file, got ${file}`);
    const [root] = projectRoots({ paths: files, directory: resolve('.') }, disk);
    const path = pathInCheckout(file, root);
    if (path.startsWith('/')) throw new Error(`-c: expected a file below ${root}, which every clone has, got ${file}`);
    return path;
  });
  return await storeSettings(context, {
    apply(stored) {
      const chosen = {
        ...stored,
        files: paths ?? stored.files,
        profiles: profiles ?? stored.profiles,
        rehearses: (rehearses ?? stored.rehearses) || undefined,
      };
      const checkout = settingsCheckout(context.stack, chosen);
      const settings = checkout.withUses(chosen);
      const named = envFiles?.map((file) => storedPath('--env-file', file, checkout, settings.envFiles.keys()));
      return named === undefined ? settings : checkout.withUses(withProjectEnvFiles(settings, named));
    },
    warnings: (before, after) => (envFiles === undefined ? keptRoleWarnings(context, before, after) : []),
  });
}

/** Makes the content of an earlier version the next one. */
export async function revertSettings(
  context: StackContext,
  version: number,
  { yes }: { readonly yes: boolean },
): Promise<number> {
  await existingSettings(context);
  return await storeSettings(context, {
    asks: !yes,
    apply(_settings, _situation, current) {
      if (current === undefined) throw noSettings(context);
      const earlier = settingsVersion(context, current, version);
      if (earlier !== undefined) return earlier;
      throw refusal(`expected a version that is kept (${keptVersions(current).join(', ')}), got ${version}`);
    },
  });
}

const keptVersions = ({ copies, version }: CurrentSettings): readonly number[] => [
  ...new Set([...copies.keys(), version]),
];

export async function listSettings(context: StackContext, { output }: OutputFlags): Promise<number> {
  const { terminal } = context;
  const current = await existingSettings(context);
  const { settings, version } = current;
  const { files, profiles, projectEnvFiles, rehearses } = settings;
  const places = allValues(settingsValues(settings));
  const defined = [...settings.envFiles.keys()].map((path) => ({ path, names: definedNames(settings, path) }));
  const items = [...storedNames(settings)].sort().map((name) => ({
    name,
    value: places.some((values) => values.get(name)) ? mask : '',
    importedFrom: defined.flatMap(({ names, path }) => (names.has(name) ? path : [])),
  }));
  const versions = keptVersions(current);
  if (output === 'json') {
    const roles = { projectFiles: projectEnvFiles, serviceFiles: serviceFilesOf(settings) };
    printJson(terminal, { files, profiles, rehearses, ...roles, version, versions, items });
    return 0;
  }
  for (const line of choiceLines(settings)) terminal.line(line);
  terminal.line(`Version: ${version}${versions.length > 1 ? ` (${versions[0]} is the oldest that is kept)` : ''}`);
  terminal.line();
  const rows = items.map(({ importedFrom, name, value }) => [name, value || '(empty)', importedFrom.join(', ') || '-']);
  if (rows.length === 0) terminal.line('no variables are stored');
  else for (const line of formatTable([['VARIABLE', 'VALUE', 'IMPORTED FROM'], ...rows])) terminal.line(line);
  return 0;
}

export async function deleteSettings(context: StackContext, { yes }: { readonly yes: boolean }): Promise<number> {
  const { client, namespace, stack, terminal } = context;
  if (!(await hasSettings(context))) throw noSettings(context);
  const warning = `The stored variables of ${stack} are deleted with all their versions, and the next deploy reads its machine's .env and override file.`;
  if (!(await confirmed(terminal, warning, yes))) return 1;
  await removeSettings(context);
  terminal.line(`the settings of ${stack} were deleted`);
  const own = await found<StackObject>(client, `/api/v1/namespaces/${namespace}`);
  const isUnused = own?.metadata.labels?.[stackLabel] === stack && (await storedReleases(context)).length === 0;
  if (isUnused) await removeNamespace(context);
  return 0;
}

async function existingSettings(context: StackContext): Promise<CurrentSettings> {
  const settings = await storedSettings(context);
  if (settings === undefined) throw noSettings(context);
  return settings;
}

function noSettings(context: StackContext): Error {
  return new Error(
    `the stack ${context.stack} has no stored settings; to store some, run "${stackCommandLine('env import', context)} FILE"`,
  );
}
