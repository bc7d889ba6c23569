// What the review of a deploy needs to know of this machine and of Git.
import { createHash } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { userName } from '@berth/client';
import { objectName, shellWord } from '@berth/compose';
import {
  buildValuesOf,
  commitOf,
  finding,
  type Release,
  type ReleaseDetails,
  type ReleaseInputs,
  type ReviewFacts,
  releaseWithInputs,
  replacedRelease,
} from '@berth/stack';
import { gitFacts, gitHead, untrackedFiles } from './git-commit.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import type { LocalStack, ProjectFlags } from './stack-project.ts';

export interface DeploySource {
  readonly details: ReleaseDetails;
  factsFor(releases: readonly Release[]): Promise<Partial<ReviewFacts>>;
}

export async function deploySource(
  context: StackContext,
  read: LocalStack,
  flags: ProjectFlags & { readonly services?: readonly string[] },
): Promise<DeploySource> {
  const { inputs, root, values } = read;
  const directory = dirname(flags.composeFile?.[0] ?? '.');
  const [{ commit, head, refusal }, files, user] = await Promise.all([
    gitHead(directory),
    untrackedFiles(values.flatMap(({ file }) => file ?? [])),
    userName(context),
  ]);
  const { tracked = [], untracked = [] } = Object.groupBy(values, ({ file }) =>
    file === undefined || files.has(file) ? 'untracked' : 'tracked',
  );
  const local = [...new Set(untracked.map(({ name }) => name))]
    .filter((name) => inputs.recorded.variables.includes(name))
    .sort();
  // Each job of a pipeline may have another machine and directory.
  const id = createHash('sha256')
    .update(process.env['CI'] ? 'pipeline' : `${hostname()}:${realpathSync(root)}`)
    .digest('hex')
    .slice(0, 16);
  const selected = (flags.services ?? []).map(objectName);
  const deployed = untracked.filter(({ service = '' }) => selected.length === 0 || selected.includes(service));
  const buildValues = buildValuesOf(deployed);
  const origin = { user, checkout: id, untracked: [...new Set(deployed.map(({ name }) => name))], buildValues };
  const message = `Git cannot read this checkout, so its commit is not compared with the deployed one: ${refusal}`;
  const findings = [
    ...read.findings,
    ...(refusal && existsSync(join(root, '.git')) ? [finding('unchecked', 'git', message)] : []),
  ];
  const factsFor: DeploySource['factsFor'] = async (releases) => {
    const [earlier, own] = [releaseWithInputs(releases)?.inputs, inputs.recorded].map(
      (each) => each && commandOf(context, each, root),
    );
    const git = head && (await gitFacts(directory, head, commitOf(replacedRelease(releases))));
    const earlierCommand = earlier === own ? undefined : earlier;
    return {
      findings,
      checkout: { id, user, inputs, tracked, untracked, buildValues, git, earlierCommand },
    };
  };
  return { details: { commit, git: head, origin, inputs: { ...inputs.recorded, local } }, factsFor };
}

/** The command that chooses these inputs in the working directory. */
function commandOf(context: StackContext, { envFiles, files, profiles }: ReleaseInputs, root: string): string {
  const local = (path: string): string =>
    path === '-' || path.startsWith('/') ? path : relative('.', resolve(root, path));
  const words = [
    ...files.flatMap((path) => ['-c', local(path)]),
    ...envFiles.flatMap((path) => ['--env-file', local(path)]),
    ...profiles.flatMap((name) => ['--profile', name]),
  ];
  return [stackCommandLine('deploy', context), ...words.map(shellWord)].join(' ');
}
