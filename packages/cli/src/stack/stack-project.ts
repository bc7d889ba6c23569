import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { formatYaml } from '@berth/api';
import {
  type ClusterFacts,
  type FileKind,
  loadProject,
  Problems,
  type ProjectFiles,
  problemText,
  type Stack,
  stackOf,
} from '@berth/compose';
import type { Terminal } from '../terminal/terminal.ts';
import { measure } from './directory-copies.ts';

/** Which compose files make a stack, and how they are read. */
export interface ProjectFlags {
  /** Laid over each other; `-` is standard input. */
  readonly composeFile?: readonly string[];
  readonly envFile?: readonly string[];
  readonly profile?: readonly string[];
  readonly namespace?: string;
}

const fileBytesMax = 16 * 1024 * 1024;
const nameForm = /^[a-z0-9](?:[-a-z0-9]{0,51}[a-z0-9])?$/;

/** A stack as its files alone describe it. */
export interface ReadStack extends Stack {
  /** Converts it again for a cluster. Undefined when that finds a refusal, which is printed. */
  convertFor(cluster: ClusterFacts): Stack | undefined;
}

interface ReadOptions {
  readonly hasLocalNodes: boolean;
  /** No conversion for a cluster follows, so the warnings of this one are final. */
  readonly isFinal?: boolean;
}

/**
 * The stack that the files describe. Undefined when anything in them cannot be served: everything of that kind is printed then, with its place, and nothing
 * has been touched. Warnings that may depend on the cluster are printed by `convertFor`.
 */
export async function readStack(
  name: string,
  flags: ProjectFlags,
  terminal: Terminal,
  { hasLocalNodes, isFinal = false }: ReadOptions,
  input: AsyncIterable<Uint8Array> = process.stdin,
): Promise<ReadStack | undefined> {
  checkStackName(name);
  const { composeFile: files = [], envFile: envFiles, namespace = name, profile: profiles = [] } = flags;
  const port = projectFiles(files.includes('-') ? await buffer(input) : undefined);
  const variables: NodeJS.ProcessEnv = { ...process.env, COMPOSE_PROJECT_NAME: name };
  const environment = { get: (key: string) => (Object.hasOwn(variables, key) ? variables[key] : undefined) };
  const directory = resolve('.');
  const convert = (cluster?: ClusterFacts): Stack | undefined => {
    const problems = new Problems();
    const project = loadProject(
      { files, environment, profiles, directory, ...(envFiles && { envFiles }) },
      port,
      problems,
    );
    const stack = stackOf({
      stack: name,
      namespace,
      project,
      files: port,
      problems,
      directory,
      hasLocalNodes,
      ...(cluster && { cluster }),
    });
    const { refusals, warnings } = problems;
    if (isFinal || cluster !== undefined || refusals.length > 0)
      for (const problem of warnings) terminal.error(`Warning: ${problemText(problem)}`);
    if (refusals.length === 0) return stack;
    for (const problem of refusals) terminal.error(problemText(problem));
    terminal.error(`berth: nothing was changed: ${refusals.length} of the above cannot be served`);
    return undefined;
  };
  const stack = convert();
  return stack === undefined ? undefined : { ...stack, convertFor: convert };
}

/** `berth stack convert`: the objects on standard output, in the order in which `deploy` makes them. */
export async function convertStack(name: string, flags: ProjectFlags, terminal: Terminal): Promise<number> {
  // Whoever applies them may be anywhere.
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

/** Stacks are namespaces, and labels of all that they are made of. */
export function checkStackName(name: string): void {
  if (nameForm.test(name)) return;
  const near = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '');
  const hint = nameForm.test(near) ? `, e.g. ${near}` : '';
  throw new Error(`a stack is called by small letters, digits and hyphens${hint}; got "${name}"`);
}

function projectFiles(typed: Uint8Array | undefined): ProjectFiles {
  const measured = new Map<string, ReturnType<typeof measure>>();
  return {
    measure(path) {
      const size = measured.get(path) ?? measure(path);
      measured.set(path, size);
      return size;
    },
    read(path) {
      if (path === '-' && typed !== undefined) return typed;
      const facts = statSync(path, { throwIfNoEntry: false });
      if (facts?.isFile() !== true) return undefined;
      if (facts.size > fileBytesMax)
        throw new Error(`${path} has ${facts.size} bytes; at most ${fileBytesMax} are read`);
      return readFileSync(path);
    },
    kindOf(path): FileKind | undefined {
      const facts = statSync(path, { throwIfNoEntry: false });
      if (facts === undefined) return undefined;
      if (facts.isFile()) return 'file';
      if (facts.isDirectory()) return 'folder';
      return facts.isSocket() ? 'socket' : 'other';
    },
    list(path) {
      if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) return undefined;
      const entries = readdirSync(path, { recursive: true, withFileTypes: true });
      return entries
        .flatMap((entry) => (entry.isDirectory() ? [] : [relative(path, join(entry.parentPath, entry.name))]))
        .sort();
    },
  };
}
