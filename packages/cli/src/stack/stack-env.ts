// `berth stack env`. No message of these commands may contain a value.
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { found } from '@berth/client';
import {
  checkStackName,
  createNamespace,
  hasNamespace,
  loadProject,
  Problems,
  type StackObject,
  stackLabel,
} from '@berth/compose';
import {
  changeSettings,
  hasSettings,
  releaseWithInputs,
  removeSettings,
  type StackSettings,
  serviceEnvFiles,
  shellWord,
  storedReleases,
  storedSettings,
} from '@berth/compose/internal';
import { confirmed } from '../terminal/confirmation.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { formatTable } from '../terminal/table.ts';
import { checkoutRoot, pathInCheckout } from './git-commit.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { projectFiles } from './stack-project.ts';
import { removeNamespace } from './stack-removal.ts';
import { assignedVariables, importedVariables, type ValueInput } from './variable-input.ts';

const mask = '***';

const nameInCheckout = (path: string): string => pathInCheckout(path, checkoutRoot(path) ?? resolve('.'));

/** Adds the variables of a file to the stored ones. They replace the file at `place` in each checkout. */
export async function importVariables(
  context: StackContext,
  file: string,
  input?: ValueInput,
  place: string = file,
): Promise<number> {
  const { terminal } = context;
  checkStackName(context.stack);
  const values = await importedVariables(
    file,
    terminal,
    (await storedSettings(context))?.variables ?? new Map(),
    input,
  );
  const path = place === '-' ? undefined : nameInCheckout(place);
  const conflictsIn = ({ imports, variables }: StackSettings) =>
    [...imports].flatMap(([other, own]) => {
      const names = own.filter((name) => values.has(name) && values.get(name) !== variables.get(name));
      return other === path || names.length === 0 ? [] : { other, names };
    });
  const { before } = await store(context, (settings) => {
    const [conflict] = conflictsIn(settings);
    if (conflict !== undefined && isServiceFile(place, settings))
      throw new Error(
        `nothing was changed: ${conflict.other} has another value of ${conflict.names.join(', ')}, and a stack has one value for each name. To keep both, rename one, and pass it to its service with \`environment\`. To replace the other, first run "${stackCommandLine('env unset', context)} ${conflict.names.join(' ')}"`,
      );
    const names = [...new Set([...(settings.imports.get(path ?? '') ?? []), ...values.keys()])];
    return {
      ...settings,
      variables: new Map([...settings.variables, ...values]),
      ...(path !== undefined && {
        imports: new Map([...settings.imports, [path, names]]),
        modifiedAtMs: { ...settings.modifiedAtMs, [path]: place === file ? statSync(file).mtimeMs : undefined },
      }),
    };
  });
  for (const { names, other } of conflictsIn(before)) terminal.line(`This replaces ${names.join(', ')} of ${other}.`);
  const left = (before.imports.get(path ?? '') ?? []).filter((name) => !values.has(name));
  if (left.length > 0)
    terminal.line(
      `${file} no longer has these variables; to remove them, run "${stackCommandLine('env unset', context)} ${left.join(' ')}"`,
    );
  return 0;
}

/** Whether a service of the project in the working directory names the file in `env_file`. */
function isServiceFile(file: string, settings: StackSettings): boolean {
  const request = { environment: new Map(), directory: resolve('.'), profiles: ['*'], settings };
  const { services, variables } = loadProject(request, projectFiles(undefined), new Problems());
  return serviceEnvFiles(services.values(), variables).some((path) => resolve(path) === resolve(file));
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
    throw new Error(
      `nothing was changed: the deployed release has its variables from ${deployed?.envFiles.join(', ')}, which stored settings would replace. Import them first: ${stackCommandLine('env import', context)} ${shellWord(file)}`,
    );
  const values = await assignedVariables(words, context.terminal, input);
  const { after } = await store(context, (settings) => ({
    ...settings,
    variables: new Map([...settings.variables, ...values]),
    imports: into === undefined ? settings.imports : withNames(settings.imports, into, [...values.keys()]),
  }));
  const shared = [...values.keys()].filter((name) => !after.imports.values().some((names) => names.includes(name)));
  if (shared.length > 0 && after.imports.size > 1)
    context.terminal.error(
      `Warning: every service with a stored env_file gets ${shared.join(', ')}. To choose one file, repeat the command with --into and one of ${[...after.imports.keys()].join(', ')}`,
    );
  return 0;
}

/** `file` is a path as `env ls` shows it, or one from the working directory. */
function withNames(
  imports: StackSettings['imports'],
  file: string,
  names: readonly string[],
): StackSettings['imports'] {
  const path = imports.has(file) ? file : nameInCheckout(file);
  const earlier = imports.get(path);
  if (earlier === undefined)
    throw new Error(`--into: expected an imported file (${[...imports.keys()].join(', ') || 'none'}), got ${file}`);
  return new Map([...imports, [path, [...new Set([...earlier, ...names])]]]);
}

export async function unsetVariables(context: StackContext, names: readonly string[]): Promise<number> {
  await existingSettings(context);
  await store(context, (settings) => {
    const unknown = names.filter((name) => !settings.variables.has(name)).map((name) => name.replace(/=.*/s, '=…'));
    if (unknown.length > 0)
      throw new Error(
        `nothing was changed: no variable ${unknown.join(', ')} is stored; "${stackCommandLine('env ls', context)}" lists them`,
      );
    const isKept = (name: string): boolean => !names.includes(name);
    return {
      ...settings,
      variables: new Map([...settings.variables].filter(([name]) => isKept(name))),
      imports: new Map([...settings.imports].map(([path, imported]) => [path, imported.filter(isKept)])),
    };
  });
  return 0;
}

interface Choice {
  /** Undefined keeps what is stored. */
  readonly files: readonly string[] | undefined;
  readonly profiles: readonly string[] | undefined;
}

export async function useFiles(context: StackContext, { files, profiles }: Choice): Promise<number> {
  if (files === undefined && profiles === undefined) throw new Error('expected -c, --profile or --no-profiles');
  const root = checkoutRoot(files?.[0]) ?? resolve('.');
  const paths = files?.map((file) => {
    if (projectFiles(undefined).kindOf(file) !== 'file') throw new Error(`-c: expected an existing file, got ${file}`);
    const path = pathInCheckout(file, root);
    if (path.startsWith('/')) throw new Error(`-c: expected a file below ${root}, which every clone has, got ${file}`);
    return path;
  });
  await store(context, (settings) => ({
    ...settings,
    files: paths ?? settings.files,
    profiles: profiles ?? settings.profiles,
  }));
  return 0;
}

export async function listSettings(context: StackContext, { output }: OutputFlags): Promise<number> {
  const { terminal } = context;
  const { files, imports, profiles, variables } = await existingSettings(context);
  const items = [...variables.keys()].sort().map((name) => ({
    name,
    value: variables.get(name) === '' ? '' : mask,
    importedFrom: [...imports].flatMap(([path, names]) => (names.includes(name) ? path : [])),
  }));
  if (output === 'json') {
    printJson(terminal, { files, profiles, items });
    return 0;
  }
  terminal.line(filesLine(files));
  terminal.line(profilesLine(profiles));
  terminal.line();
  const rows = items.map(({ importedFrom, name, value }) => [name, value || '(empty)', importedFrom.join(', ') || '-']);
  if (rows.length === 0) terminal.line('no variables are stored');
  else for (const line of formatTable([['VARIABLE', 'VALUE', 'IMPORTED FROM'], ...rows])) terminal.line(line);
  return 0;
}

export async function deleteSettings(context: StackContext, { yes }: { readonly yes: boolean }): Promise<number> {
  const { client, namespace, stack, terminal } = context;
  if (!(await hasSettings(context))) throw noSettings(context);
  const warning = `The stored variables of ${stack} are deleted, and the next deploy reads its machine's .env and override file.`;
  if (!(await confirmed(terminal, warning, yes))) return 1;
  await removeSettings(context);
  terminal.line(`the settings of ${stack} were deleted`);
  const own = await found<StackObject>(client, `/api/v1/namespaces/${namespace}`);
  const isUnused = own?.metadata.labels?.[stackLabel] === stack && (await storedReleases(context)).length === 0;
  if (isUnused) await removeNamespace(context);
  return 0;
}

async function existingSettings(context: StackContext): Promise<StackSettings> {
  const settings = await storedSettings(context);
  if (settings === undefined) throw noSettings(context);
  return settings;
}

function noSettings(context: StackContext): Error {
  return new Error(
    `the stack ${context.stack} has no stored settings; to store some, run "${stackCommandLine('env import', context)} FILE"`,
  );
}

const filesLine = (files: readonly string[]): string =>
  `Compose files: ${files.join(', ') || 'the default one, without its override file'}`;
const profilesLine = (profiles: readonly string[]): string => `Profiles: ${profiles.join(', ') || 'none'}`;

async function situationOf(context: StackContext) {
  checkStackName(context.stack);
  const [isStored, releases] = await Promise.all([hasSettings(context), storedReleases(context)]);
  return { isFirst: !isStored, releases, deployed: releaseWithInputs(releases)?.inputs };
}

/** Changes the settings and reports the change. The first ones begin with the deployed files and profiles. */
async function store(
  context: StackContext,
  change: (settings: StackSettings) => StackSettings,
): ReturnType<typeof changeSettings> {
  const { stack, terminal } = context;
  const { deployed, isFirst, releases } = await situationOf(context);
  if (isFirst && !(await hasNamespace(context))) await createNamespace(context);
  const isPortable = deployed?.files.every((path) => path !== '-' && !path.startsWith('/'));
  const inherited = isFirst && deployed && { files: isPortable ? deployed.files : [], profiles: deployed.profiles };
  const { after, before } = await changeSettings(context, (settings) => change({ ...settings, ...inherited }));
  const lines = changeLines(before, after);
  if (isFirst && after.files.length === 0) lines.push(filesLine(after.files));
  for (const line of lines) terminal.line(line);
  const lacking = isFirst ? (deployed?.variables ?? []).filter((name) => !after.variables.has(name)) : [];
  if (lacking.length > 0)
    terminal.error(
      `Warning: the deployed release also has these variables, which are not stored: ${lacking.join(', ')}`,
    );
  if (isFirst) terminal.line(`From now on, deploys of ${stack} ignore a local .env and override file.`);
  const deploy = stackCommandLine('deploy', context);
  if (deployed === undefined && releases.length > 0)
    terminal.line(
      `The deployed release has no record of its files. Store all that it uses, until "${stackCommandLine('diff', context)}" shows no unintended change.`,
    );
  if (lines.length === 0) terminal.line('nothing was changed');
  else if (releases.length === 0) terminal.line(`The stack ${stack} has no release yet. To deploy it, run "${deploy}"`);
  else terminal.line(`To apply the settings, run "${deploy}"`);
  return { after, before };
}

function changeLines(before: StackSettings, after: StackSettings): string[] {
  const names = [...new Set([...before.variables.keys(), ...after.variables.keys()])].sort();
  const changed = names.filter((name) => before.variables.get(name) !== after.variables.get(name));
  const groups = Map.groupBy(changed, (name) =>
    !before.variables.has(name) ? 'Added' : after.variables.has(name) ? 'Changed' : 'Removed',
  );
  const choice = ({ files, profiles }: StackSettings) => [filesLine(files), profilesLine(profiles)];
  return [
    ...[...groups].map(([verb, each]) => `${verb}: ${each.join(', ')}`),
    ...choice(after).filter((line) => !choice(before).includes(line)),
  ];
}
