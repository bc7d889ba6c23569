// Keeps a deploy with forgotten flags, or from an outdated clone, from replacing production.
import { basename, relative, resolve } from 'node:path';
import { deepEqual } from '@berth/api';
import { notPrepared, type Release, releaseCells } from '@berth/compose';
import {
  exposureChanges,
  inputChanges,
  type ReleaseInputs,
  releaseWithInputs,
  replacedRelease,
  shellWord,
} from '@berth/compose/internal';
import { canAsk, confirmed } from '../terminal/confirmation.ts';
import { lacksCommit } from './git-commit.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import type { LocalStack } from './stack-project.ts';

const refusals = {
  accident:
    'no Compose file was chosen, and the default ones would remove a host name or open a port. Choose the files with -c, or pass --yes to deploy the default ones',
  incomplete:
    'the stored settings may be incomplete. Store the other files with `berth stack env use` and `berth stack env import`, or pass --yes if these changes are intended',
} as const;

/** `doubtful` needs a confirmation if someone can be asked. The verdicts with a refusal need one in any case. */
type Verdict = 'usual' | 'doubtful' | keyof typeof refusals;

interface Request {
  readonly releases: readonly Release[];
  /** Empty if the whole stack is deployed. */
  readonly services: readonly string[];
  /** The command has `--profile`. */
  readonly namesProfiles?: boolean;
}

/** Prints how the inputs and the commit differ from those of the deployed release. */
export async function reviewInputs(context: StackContext, read: LocalStack, request: Request): Promise<Verdict> {
  const [verdict, isBehind] = [await reviewFiles(context, read, request), await reviewCommit(context, read, request)];
  if (verdict !== 'accident' && read.inputs.overruled.length > 0) return 'incomplete';
  return verdict === 'usual' && isBehind ? 'doubtful' : verdict;
}

/** Returns whether the deploy may begin. */
export async function acceptInputs({ terminal }: StackContext, verdict: Verdict): Promise<boolean> {
  if (verdict === 'usual') return true;
  if (canAsk(terminal))
    return await confirmed(terminal, 'This deploy may be a mistake: see the warnings above.', false);
  if (verdict === 'doubtful') return true;
  throw notPrepared([refusals[verdict]]);
}

async function reviewFiles(context: StackContext, read: LocalStack, request: Request): Promise<Verdict> {
  const { releases, services } = request;
  const { terminal } = context;
  const { inputs: earlier, number } = releaseWithInputs(releases) ?? {};
  const { recorded: present } = read.inputs;
  const { isSuspect, lines } = earlier
    ? inputChanges(earlier, read.inputs)
    : { isSuspect: !present.isChosen || present.hasStoredSettings, lines: [] };
  if (!isSuspect) {
    for (const line of lines) terminal.error(`Since release ${number}, the stack has ${line}`);
    return 'usual';
  }
  const { isFirst, losses, openedPorts, removedHosts } = await exposureChanges(context, read, services);
  const hasOverride = present.files.some((path) => basename(path).includes('.override.'));
  if (isFirst && earlier === undefined) {
    // With a mistyped name, the files for development would become a second stack beside production.
    if (present.hasStoredSettings || !hasOverride || openedPorts.length === 0) return 'usual';
    terminal.error(
      `Warning: there is no stack ${context.stack} yet, and it would use ${present.files.join(', ')}. These ports would open, also through a firewall on the machine: ${openedPorts.join(', ')}`,
    );
    return 'doubtful';
  }
  const effects = [
    ...(removedHosts.length > 0 ? [`These host names would no longer be served: ${removedHosts.join(', ')}`] : []),
    ...(openedPorts.length > 0 ? [`These ports would open: ${openedPorts.join(', ')}`] : []),
  ];
  if (earlier === undefined && present.hasStoredSettings) {
    // Only the running services can show whether the first settings are complete.
    if (effects.length + losses.length === 0) return 'usual';
    terminal.error(
      'Warning: the stored settings do not give the deployed services, which have no record of their files.',
    );
    if (losses.length > 0) terminal.error(`This would be lost: ${losses.join(', ')}`);
    for (const line of effects) terminal.error(line);
    return 'incomplete';
  }
  if (earlier === undefined) {
    // A new port in the main file alone is an ordinary change, also for a stack whose inputs are unknown.
    const isLikely = removedHosts.length > 0 || (hasOverride && openedPorts.length > 0);
    if (!isLikely) return 'usual';
    const used = [...present.files, ...present.envFiles].join(', ');
    terminal.error(`Warning: this deploy uses ${used}, and the deployed release has no record of its files.`);
    for (const line of effects) terminal.error(line);
    return 'accident';
  }
  terminal.error(`Warning: the inputs of this deploy differ from those of release ${number}:`);
  for (const line of lines) terminal.error(`  ${line}`);
  for (const line of effects) terminal.error(line);
  const [before, now] = [earlier, present].map((inputs) => commandOf(context, inputs, read.root));
  if (before !== now) terminal.error(`Release ${number} was deployed with: ${before}`);
  return effects.length > 0 && !isDeliberate(earlier, present, request) ? 'accident' : 'doubtful';
}

/** Whether the user has chosen what differs. Other flags do not make up for forgotten Compose files. */
function isDeliberate(earlier: ReleaseInputs, present: ReleaseInputs, { namesProfiles }: Request): boolean {
  if (present.isChosen) return true;
  const choosesVariables = present.hasStoredSettings || present.envFiles.some((path) => basename(path) !== '.env');
  const choosesProfiles = namesProfiles === true && deepEqual(earlier.envFiles, present.envFiles);
  return deepEqual(earlier.files, present.files) && (choosesVariables || choosesProfiles);
}

/** Returns whether the deploy would undo commits of the deployed release. */
async function reviewCommit({ terminal }: StackContext, { root }: LocalStack, { releases }: Request): Promise<boolean> {
  const release = replacedRelease(releases);
  if (release?.commit === undefined || !(await lacksCommit(root, release.commit))) return false;
  const { commit, user } = releaseCells(release);
  terminal.error(
    `Warning: your checkout does not contain the commit ${commit}, which ${user} deployed as release ${release.number}, so this deploy would undo its changes. To keep them, pull or merge that commit first`,
  );
  return true;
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
