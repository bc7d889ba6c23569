// Has the cluster rehearse a planned release on a copy, and prints the report.

import { acceptedSubjects, liveServices, type ReleaseDetails, type ReleaseRequest, submitCopy } from '@berth/stack';
import { isTransient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { followCopy, suggestKeeping } from './copy-display.ts';
import { knownNodes } from './local-plan.ts';
import { exitCodes } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';
import { maskedLines } from './stack-secrets.ts';

export interface RehearsalOptions {
  readonly timeoutSeconds: number;
  readonly accept?: readonly string[] | undefined;
  readonly acceptLoss?: readonly string[] | undefined;
  readonly keep?: boolean | undefined;
  /** Whether a deploy follows a pass. */
  readonly deploys: boolean;
}

const unchangedText = (deploys: boolean): string => (deploys ? ' Nothing was deployed.' : '');

/** Gives the exit code of "not rehearsed" if the cluster has not answered, and throws any other error. */
export function reportOutage(
  terminal: Terminal,
  error: unknown,
  { deploys }: Pick<RehearsalOptions, 'deploys'>,
): number {
  if (!isTransient(error)) throw error;
  terminal.error(`Not rehearsed: ${error.message}.${unchangedText(deploys)}`);
  return exitCodes.notRehearsed;
}

/** The exit code after a plan has failed, with or without an `error`. Without a node of the stack, that says nothing about the release. */
export async function reportUnplanned(
  context: StackContext,
  error: unknown,
  { deploys }: Pick<RehearsalOptions, 'deploys'>,
): Promise<number> {
  if (isTransient(error)) throw error;
  const [nodes = [], live] = await Promise.all([knownNodes(context), liveServices(context)]);
  const used = [...live.values()].flatMap(({ allPods }) => allPods.map(({ spec }) => spec.nodeName));
  const hasNone = nodes.every(({ ready }) => !ready);
  const down = nodes.find(({ name, ready }) => !ready && (hasNone || used.includes(name)));
  if (down === undefined && error !== undefined) throw error;
  if (down === undefined) return exitCodes.failed;
  if (error instanceof Error) context.terminal.error(`berth: ${error.message}`);
  context.terminal.error(
    `Not rehearsed: the node ${down.name} is not ready. "berth status" shows its problems.${unchangedText(deploys)}`,
  );
  return exitCodes.notRehearsed;
}

/** The exit code unless the release has passed. */
export async function rehearseRelease(
  context: StackContext,
  request: Omit<ReleaseRequest, 'wait'>,
  options: RehearsalOptions,
): Promise<NonNullable<ReleaseDetails['rehearsal']> | number> {
  const { stack, terminal } = context;
  const { accept = [], acceptLoss = [], deploys, keep = false } = options;
  const acceptedLosses = [...acceptLoss, ...acceptedSubjects(accept, 'data-loss')];
  const spec = {
    acceptedLosses,
    acceptedLocks: acceptedSubjects(accept, 'long-lock'),
    keep,
    timeoutSeconds: Math.ceil(options.timeoutSeconds),
  };
  const unchanged = unchangedText(deploys);
  const notRehearsed = (reason: string): number => {
    const remedy = deploys ? ' To deploy without a rehearsal, pass --no-rehearse.' : '';
    terminal.error(`Not rehearsed: ${reason}.${unchanged}${remedy}`);
    return exitCodes.notRehearsed;
  };
  const first = await submitCopy(context, { ...request, wait: true }, spec);
  if (typeof first === 'string') return notRehearsed(first);
  const { name = '' } = first.metadata;
  terminal.line(`Rehearsing on ${name}, a sealed copy of ${stack} and its data`);
  const copy = await followCopy(context, first, 'The rehearsal ends, and its copy is deleted. Nothing was deployed.');
  if (copy === undefined) return notRehearsed(`the copy ${name} was deleted`);
  const { message: text = '', phase, rollback } = copy.status ?? {};
  if (phase === 'Passed') {
    terminal.line('The rehearsal has passed.');
    return { copy: name, ...(rollback && { rollback }) };
  }
  const [message = ''] = await maskedLines(context, [text]);
  if (phase === 'Failed') terminal.error(`The rehearsal has failed: ${message}.${unchanged}`);
  const code = phase === 'Failed' ? exitCodes.failed : notRehearsed(message);
  suggestKeeping(context, copy);
  return code;
}
