import { lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { IsLiteral } from '@berth/api';
import { formatYaml } from '@berth/api/basics';
import {
  type ClusterFacts,
  type FileKind,
  type FileValue,
  fileValues,
  literalValues,
  loadProject,
  type OtherProfiles,
  objectName,
  otherProfilesOf,
  type Problem,
  Problems,
  type Project,
  type ProjectFiles,
  problemText,
  type Stack,
  type StackSettings,
  stackOf,
} from '@berth/compose';
import {
  checkStackName,
  emptyVariables,
  type Finding,
  finding,
  inputsOf,
  type PresentInputs,
  projectSecrets,
  type ReadStack,
} from '@berth/stack';
import { manualPage } from '@berth/upgrade';
import type { Terminal } from '../terminal/terminal.ts';
import { composeVolumeNames } from './compose-names.ts';
import { measure, realPath } from './directory-copies.ts';
import { pathInCheckout } from './git-commit.ts';
import { hostCryptography } from './host-cryptography.ts';
import { mountedFiles, once } from './mounted-files.ts';
import { hasPrivateFiles } from './private-files.ts';
import { printFindings } from './review-dialogue.ts';
import { settingsWarnings } from './settings-report.ts';

/** The Compose files of a stack and the options for reading them. */
export interface ProjectFlags {
  /** Merged in order; `-` is standard input. */
  readonly composeFile?: readonly string[];
  readonly envFile?: readonly string[];
  readonly profile?: readonly string[];
  readonly namespace?: string;
  /** Also prints the warnings that a deploy prints only once. */
  readonly repeatsWarnings?: boolean;
  /** Prints each difference from Compose with its places. */
  readonly verbose?: boolean;
  /** The files can refer to these as to variables of the shell. */
  readonly variables?: Readonly<Record<string, string>>;
  /** By container name, other values of these for one service. */
  readonly serviceVariables?: ReadonlyMap<string, Readonly<Record<string, string>>>;
}

interface Converted {
  readonly stack: Stack;
  readonly project: Project;
  readonly otherProfiles: OtherProfiles;
  readonly isLiteral: IsLiteral;
  readonly findings: readonly Finding[];
  values(): readonly FileValue[];
}

const fileBytesMax = 16 * 1024 * 1024;

interface ReadOptions {
  readonly hasLocalNodes: boolean;
  /** No conversion for a cluster follows, so the warnings of this one are final. */
  readonly isFinal?: boolean;
  readonly settings?: StackSettings | undefined;
}

/** A stack that was read from this machine's files. */
export interface LocalStack extends ReadStack {
  readonly inputs: PresentInputs;
  /** The directory in which the paths of `inputs` begin. */
  readonly root: string;
  /** The values to mask in the output of its programs. */
  readonly secrets: readonly string[];
  readonly values: readonly FileValue[];
  /** Of the stored settings. */
  readonly findings: readonly Finding[];
}

/**
 * Reads the stack from its Compose files. If they contain errors or unsupported settings, prints each with its position
 * and returns undefined, before anything is changed. Warnings that may depend on the cluster are printed by
 * `convertFor`, and dangers by the review.
 */
export async function readStack(
  name: string,
  flags: ProjectFlags,
  terminal: Terminal,
  { hasLocalNodes, isFinal = false, settings }: ReadOptions,
  input: AsyncIterable<Uint8Array> = process.stdin,
): Promise<LocalStack | undefined> {
  checkStackName(name);
  const { composeFile: files = [], envFile: envFiles, namespace = name, profile: profiles = [] } = flags;
  const { repeatsWarnings = false } = flags;
  const port = projectFiles(files.includes('-') ? await typedFile(input) : undefined);
  const environment = shellOf(name, flags.variables);
  const serviceVariables = (service: string) => flags.serviceVariables?.get(objectName(service));
  const directory = resolve('.');
  const cryptography = hostCryptography();
  const printed = new Set<string>();
  const convert = (cluster?: ClusterFacts): Converted | undefined => {
    const problems = new Problems();
    const request = {
      files,
      environment,
      serviceVariables,
      profiles,
      directory,
      settings,
      ...(envFiles && { envFiles }),
    };
    const project = loadProject(request, port, problems);
    const conversion = {
      stack: name,
      namespace,
      project,
      files: project.files,
      problems,
      directory,
      hasLocalNodes,
      hasStoredSettings: settings !== undefined,
      repeatsWarnings,
      cryptography,
      ...(cluster && { cluster }),
    };
    // Compose names the project after the user's own variable, which `environment` hides.
    const own = { get: (key: string) => (key === 'COMPOSE_PROJECT_NAME' ? process.env[key] : environment.get(key)) };
    const composeNames = () => composeVolumeNames(name, { ...request, environment: own }, port);
    const stack = { ...stackOf(conversion), composeVolumeNames: composeNames };
    const { errors, warnings } = problems;
    const isLast = isFinal || errors.length > 0;
    const lines = [...(isLast || cluster ? warningLines(warnings, flags) : []), ...settingsWarnings(project)];
    // A deploy may convert the stack before and after its builds.
    for (const line of lines.filter((each) => !printed.has(each))) terminal.error(line);
    for (const line of lines) printed.add(line);
    const findings = project.settings
      ? emptyVariables(conversion, project.settings, project.sources.unsetVariables)
      : [];
    const dangers = (stack.fileFacts?.dangers ?? []).map(({ code, message, subject }) =>
      finding(code, subject, message),
    );
    if (isLast) printFindings(terminal, [...findings, ...dangers]);
    const values = () => fileValues(conversion);
    if (errors.length === 0)
      return {
        stack,
        project,
        findings,
        values,
        otherProfiles: otherProfilesOf(conversion),
        isLiteral: literalValues(conversion),
      };
    for (const problem of errors) terminal.error(problemText(problem));
    terminal.error(`berth: nothing was changed: ${errors.length} of the problems above must be fixed first`);
    return undefined;
  };
  const read = convert();
  if (read === undefined) return undefined;
  const { findings, isLiteral, otherProfiles, project, stack } = read;
  const [root] = project.place.roots;
  const inputs = inputsOf(project, (path) => (path === '-' ? path : pathInCheckout(path, root)));
  return {
    ...stack,
    isLiteral,
    otherProfiles,
    inputs,
    root,
    secrets: projectSecrets(project, stack),
    values: read.values(),
    findings,
    hasStoredSettings: settings !== undefined,
    convertFor: (cluster) => convert(cluster)?.stack,
  };
}

/** General differences from Compose become one line. */
function warningLines(problems: readonly Problem[], { verbose }: ProjectFlags): readonly string[] {
  const topics = new Set(verbose ? [] : problems.flatMap(({ topic }) => topic ?? []));
  const note = `Note: Berth differs from Compose in ${new Intl.ListFormat('en-GB').format(topics)}. Pass --verbose, or see ${manualPage('reference/stacks.md')}`;
  const shown = problems.filter(({ danger, topic }) => !danger && (verbose || topic === undefined));
  return [...(topics.size > 0 ? [note] : []), ...shown.map((each) => `Warning: ${problemText(each)}`)];
}

/** The variables of the shell, as a deploy of this stack gives them to its files. */
export function shellOf(
  stack: string,
  variables: Readonly<Record<string, string>> = {},
): { get(name: string): string | undefined } {
  return new Map(Object.entries({ ...process.env, ...variables, COMPOSE_PROJECT_NAME: stack }));
}

const typedFiles = new WeakMap<object, Promise<Uint8Array>>();

/** A deploy reads its files again after a change of the settings. */
function typedFile(input: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const bytes = typedFiles.get(input) ?? buffer(input);
  typedFiles.set(input, bytes);
  return bytes;
}

/** `berth stack convert`: prints the objects in the order in which `deploy` creates them. */
export async function convertStack(name: string, flags: ProjectFlags, terminal: Terminal): Promise<number> {
  // The output may be applied from any machine.
  const stack = await readStack(name, flags, terminal, { hasLocalNodes: false, isFinal: true });
  if (stack === undefined) return 1;
  const objects = [...stack.shared, ...stack.services.map(({ workload }) => workload)];
  terminal.line(
    objects
      .map((object) => formatYaml(object))
      .join('---\n')
      .trimEnd(),
  );
  return 0;
}

export function projectFiles(typed: Uint8Array | undefined): ProjectFiles {
  const measured = new Map<string, ReturnType<typeof measure>>();
  const privacy = new Map<string, boolean>();
  const files: ProjectFiles = {
    realPath,
    mountedFiles: once(mountedFiles),
    isPrivate: (path) => privacy.getOrInsertComputed(path, () => hasPrivateFiles(path, files.list(path))),
    measure(path) {
      const size = measured.get(path) ?? measure(path);
      measured.set(path, size);
      return size;
    },
    read(path) {
      if (path === '-' && typed !== undefined) return typed;
      const facts = statSync(path, { throwIfNoEntry: false });
      if (facts?.isFile() !== true) return undefined;
      if (facts.size > fileBytesMax) throw new Error(`${path} has ${facts.size} bytes; the limit is ${fileBytesMax}`);
      return readFileSync(path);
    },
    attributesOf(path) {
      const facts = statSync(path, { throwIfNoEntry: false });
      return facts && { uid: facts.uid, gid: facts.gid, mode: facts.mode & 0o777 };
    },
    kindOf(path): FileKind | undefined {
      const facts = statSync(path, { throwIfNoEntry: false });
      if (facts === undefined) return undefined;
      if (facts.isFile()) return 'file';
      if (facts.isDirectory()) return 'directory';
      return facts.isSocket() ? 'socket' : 'other';
    },
    hasLink(path) {
      for (let each = path; each !== dirname(each); each = dirname(each))
        if (lstatSync(each, { throwIfNoEntry: false })?.isSymbolicLink()) return true;
      return false;
    },
    list(path) {
      if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) return undefined;
      const entries = readdirSync(path, { recursive: true, withFileTypes: true });
      return entries
        .flatMap((entry) => (entry.isDirectory() ? [] : [relative(path, join(entry.parentPath, entry.name))]))
        .sort();
    },
  };
  return files;
}
