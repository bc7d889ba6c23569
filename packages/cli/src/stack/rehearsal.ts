// Has the cluster rehearse a planned release on a copy, and prints the report.

import { acceptedSubjects, type ReleaseDetails, type ReleaseRequest, submitCopy } from '@berth/stack';
import { followCopy, suggestKeeping } from './copy-display.ts';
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
  const unchanged = deploys ? ' Nothing was deployed.' : '';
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
