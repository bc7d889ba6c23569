import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { objectName, type ProjectFiles, type StackSurvey, surveyStack } from '@berth/compose';
import { fieldAt, type Note } from '@berth/fork';
import { checkStackName } from '@berth/stack';
import { messageOf } from '@berth/world';
import { projectFiles } from '../stack/stack-project.ts';
import { parseFile, type SourceText } from './input-files.ts';

export interface ComposeChoice {
  /** `FILE` or `STACK=FILE`. */
  readonly composeFile?: readonly string[];
  readonly envFile?: readonly string[];
  readonly profile?: readonly string[];
}

export interface SurveyedStack extends StackSurvey {
  readonly name: string;
  readonly files: readonly string[];
}

interface StackFiles {
  /** Undefined if the files decide. */
  readonly name: string | undefined;
  readonly files: string[];
  /** Given with `-c`, so it is a stack even if another one includes it. */
  readonly isNamed: boolean;
}

export const sharedNamespace = 'kube-system';
const usualName = /^(?:docker-)?compose(\.override)?\.ya?ml$/;
const nameLengthMax = 48;

/** Converts the stacks of `-c`, and the Compose files among those of `-f` that no other one includes. */
export async function surveyStacks(
  choice: ComposeChoice,
  found: readonly SourceText[],
  input: AsyncIterable<Uint8Array>,
): Promise<{ readonly stacks: readonly SurveyedStack[]; readonly notChecked: readonly Note[] }> {
  const named = (choice.composeFile ?? []).map(namedFile);
  const texts = new Map(found.map(({ source, text }) => [source, Buffer.from(text)]));
  if (named.some(({ file }) => file === '-')) texts.set('-', await buffer(input));
  for (const path of choice.envFile ?? []) if (!existsSync(path)) throw new Error(`--env-file: ${path} does not exist`);
  const groups = groupsOf(named, found);
  const [included, notChecked] = [new Set<string>(), [] as Note[]];
  const survey = ({ files }: StackFiles, name: string): readonly SurveyedStack[] => {
    const disk = projectFiles(undefined);
    const read: ProjectFiles['read'] = (path) => {
      if (!files.includes(path)) included.add(resolve(path));
      return texts.get(path) ?? disk.read(path);
    };
    // Volumes do not affect routes, so their directories are not listed.
    const port: ProjectFiles = { read, kindOf: (path) => disk.kindOf(path), list: () => [] };
    const variables: NodeJS.ProcessEnv = { ...process.env, COMPOSE_PROJECT_NAME: name };
    const request = {
      ...{ stack: name, files, sharedNamespace, directory: resolve('.'), profiles: choice.profile ?? ['*'] },
      environment: { get: (key: string) => (Object.hasOwn(variables, key) ? variables[key] : undefined) },
      ...(choice.envFile && { envFiles: envFilesFor(files, choice.envFile) }),
    };
    try {
      return [{ name, files, ...surveyStack(request, port) }];
    } catch (error) {
      notChecked.push({ place: files.join(', '), message: messageOf(error) });
      return [];
    }
  };
  // A first pass finds the files that others include or extend.
  if (groups.some(({ isNamed }) => !isNamed)) for (const group of groups) survey(group, 'stack');
  notChecked.length = 0;
  const names = new Set(groups.flatMap(({ name }) => name ?? []));
  const stacks = groups
    .filter(({ files, isNamed }) => isNamed || !files.some((file) => included.has(resolve(file))))
    .flatMap((group) => survey(group, group.name ?? freeName(defaultName(group.files[0] ?? '', texts), names)));
  return { stacks, notChecked };
}

/** One file of variables rarely has those of all stacks, so each stack's own `.env` is read too. */
function envFilesFor([first = '']: readonly string[], named: readonly string[]): readonly string[] {
  const own = resolve(dirname(first), '.env');
  return existsSync(own) ? [own, ...named] : named;
}

function namedFile(text: string): { readonly name: string | undefined; readonly file: string } {
  const [, name, file = text] = (existsSync(text) ? undefined : /^([^=/]+)=(.+)$/.exec(text)) ?? [];
  if (name !== undefined) checkStackName(name);
  return { name, file };
}

/** As in Compose, an override file is merged into the main file of its directory. */
function groupsOf(named: readonly ReturnType<typeof namedFile>[], found: readonly SourceText[]): readonly StackFiles[] {
  const known = new Set(named.map(({ file }) => resolve(file)));
  const isOverride = (file: string): boolean => usualName.exec(basename(file))?.[1] !== undefined;
  const all = [
    ...named.map((each) => ({ ...each, isNamed: true })),
    ...found
      .filter(({ source }) => !known.has(resolve(source)))
      .map(({ source }) => ({ name: undefined, file: source, isNamed: false })),
  ].sort((one, other) => Number(!one.name && isOverride(one.file)) - Number(!other.name && isOverride(other.file)));
  const groups: StackFiles[] = [];
  for (const { file, isNamed, name } of all) {
    const isMain = ({ files: [first = ''] }: StackFiles): boolean =>
      isOverride(file) && usualName.test(basename(first)) && resolve(dirname(first)) === resolve(dirname(file));
    const group = groups.find((each) => (name === undefined ? isMain(each) : each.name === name));
    if (group === undefined) groups.push({ name, files: [file], isNamed });
    else group.files.push(file);
  }
  return groups;
}

/** The key `name`, or else the name of the directory. A file with an unusual name gives the stack its own. */
function defaultName(file: string, texts: ReadonlyMap<string, Buffer>): string {
  let declared: unknown;
  try {
    declared = fieldAt(parseFile({ source: file, text: `${texts.get(file) ?? readFileSync(file)}` }).values[0], 'name');
  } catch {
    // The conversion reports the error.
  }
  const [stem, directory] = [basename(file).replace(/\.\w+$/, ''), basename(dirname(resolve(file)))];
  const own = stem.replace(/^(?:docker-)?(?:compose|stack)/, directory);
  const candidates = [typeof declared === 'string' && !declared.includes('$') ? declared : '', own, directory];
  return candidates.map((each) => objectName(each.slice(0, nameLengthMax))).find(Boolean) ?? 'stack';
}

function freeName(wanted: string, taken: Set<string>): string {
  let name = wanted;
  for (let count = 2; taken.has(name); count++) name = `${wanted}-${count}`;
  taken.add(name);
  return name;
}
