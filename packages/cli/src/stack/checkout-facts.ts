// What the review of a deploy needs to know of this machine, of Git and of deleted data.
import { createHash } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { objectName, type Release, type ReleaseDetails } from '@berth/compose';
import {
  commitOf,
  type Finding,
  finding,
  type ReleaseInputs,
  type ReviewFacts,
  releaseWithInputs,
  replacedRelease,
  shellWord,
  userName,
} from '@berth/compose/internal';
import { keptDeletionsInTime } from '../restore/claim-deletions.ts';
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
    untrackedFiles(values.map(({ file }) => file)),
    userName(context),
  ]);
  const untracked = values.filter(({ file }) => files.has(file));
  const id = createHash('sha256')
    .update(`${hostname()}:${realpathSync(root)}`)
    .digest('hex')
    .slice(0, 16);
  const selected = (flags.services ?? []).map(objectName);
  const deployed = untracked.filter(({ service = '' }) => selected.length === 0 || selected.includes(service));
  const origin = { user, checkout: id, untracked: [...new Set(deployed.map(({ name }) => name))] };
  const message = `Git cannot read this checkout, so its commit is not compared with the deployed one: ${refusal}`;
  const findings = [
    ...read.findings,
    ...(refusal && existsSync(join(root, '.git')) ? [finding('unchecked', '', message)] : []),
  ];
  const factsFor: DeploySource['factsFor'] = async (releases) => {
    const [earlier, own] = [releaseWithInputs(releases)?.inputs, inputs.recorded].map(
      (each) => each && commandOf(context, each, root),
    );
    const git = head && (await gitFacts(directory, head, commitOf(replacedRelease(releases))));
    const earlierCommand = earlier === own ? undefined : earlier;
    return {
      findings,
      checkout: { id, user, inputs, untracked, git, earlierCommand, namesProfiles: flags.profile !== undefined },
    };
  };
  return { details: { commit, git: head, origin, inputs: inputs.recorded }, factsFor };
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

/** For the claims that a deploy creates. It does not depend on the history, or on the node of a deleted volume. */
export async function deletedData(
  { client, namespace, world }: StackContext,
  claims: readonly string[],
): Promise<readonly Finding[]> {
  const found = await keptDeletionsInTime(
    client,
    world.timers,
    claims.map((name) => ({ namespace, name })),
  );
  return [...found].map(([name, kept]) =>
    kept === 'unknown'
      ? finding(
          'unchecked',
          name,
          `the search for deleted data of the new claim ${name} took too long`,
          `"berth volume list -n ${namespace}" shows whether a node has any`,
        )
      : finding(
          'deleted-data',
          name,
          `claim ${name} starts empty, but its node still has the data that was deleted at ${kept.deletedAt}`,
          `To bring it back, run "${kept.command}"`,
        ),
  );
}
