// Shows the progress and the report of a copy.

import {
  type ActiveCopyPhase,
  copyActivities,
  copyNamespace,
  hasVerdict,
  type ReportLine,
  type StackCopy,
} from '@berth/api/stack';
import { found } from '@berth/client';
import { removeCopy, stackCopyPath } from '@berth/stack';
import { progressLines } from '../terminal/progress-display.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { RolloutDisplay } from './rollout-display.ts';
import { exitCodes } from './rollout-report.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { maskedLines } from './stack-secrets.ts';

const pollMs = 250;
const subjectWidth = 12;
const marks = {
  passed: ['✓', 'green'],
  failed: ['✗', 'red'],
  warning: ['!', 'yellow'],
  unchecked: ['?', 'yellow'],
  note: ['-', 'dim'],
} as const;

/**
 * Prints the report until the verdict. Undefined if the copy is deleted meanwhile, or gets another plan. With `farewell`,
 * Ctrl-C prints that and deletes the copy, because nobody would use its result.
 */
export async function followCopy(
  context: StackContext,
  first: StackCopy,
  farewell?: string,
): Promise<StackCopy | undefined> {
  const { client, terminal, world } = context;
  const onInterrupt = (): void => {
    terminal.status('');
    terminal.error(`\n${farewell}`);
    void removeCopy(context, first).finally(() => process.exit(130));
  };
  using cleanup = new DisposableStack();
  if (farewell !== undefined) process.once('SIGINT', onInterrupt);
  cleanup.defer(() => void process.off('SIGINT', onInterrupt));
  const progress = progressLines(terminal, world);
  let printed = 0;
  for (
    let copy: StackCopy | undefined = first;
    copy?.metadata.uid === first.metadata.uid && copy?.spec.planSha256 === first.spec.planSha256 && copy;
  ) {
    const isEarlier = copy.spec.preview !== undefined && copy.status?.preview?.plan !== copy.spec.planSha256;
    const { message, phase = 'Preparing', report = [], services = [] } = (isEarlier ? undefined : copy.status) ?? {};
    if (report.length > printed || hasVerdict(copy)) terminal.status('');
    for (const line of await maskedLines(
      context,
      report.slice(printed).map((each) => lineText(terminal, each)),
    ))
      terminal.line(line);
    printed = report.length;
    if (hasVerdict(copy)) {
      await printFailures(context, copy);
      return copy;
    }
    const open = services.filter(({ step }) => step !== 'ready').map(({ name, note }) => `${name}: ${note}`);
    progress([copyActivities[phase as ActiveCopyPhase], ...(message ? [message] : open.slice(0, 2))].join('; '));
    await world.timers.sleep(pollMs);
    copy = await found<StackCopy>(client, stackCopyPath(context, first.metadata.name));
  }
  terminal.status('');
  return undefined;
}

function lineText(terminal: Terminal, { result, subject, text }: ReportLine): string {
  const [mark, color] = marks[result];
  return `${terminal.style(color, mark)} ${subject.padEnd(subjectWidth)} ${result === 'unchecked' ? 'not checked: ' : ''}${text}`;
}

async function printFailures(context: StackContext, copy: StackCopy): Promise<void> {
  const { phase, services = [] } = copy.status ?? {};
  if (phase === 'Passed') return;
  const quiet = { ...context.terminal, isInteractive: false, line: () => undefined, error: () => undefined };
  const display = new RolloutDisplay({ ...context, terminal: quiet }, () => copyNamespace(copy));
  await display.show(services);
  for (const { logTail, service } of await display.end())
    for (const line of logTail) context.terminal.error(`${service} | ${line}`);
}

/** Says how to look into a copy that has not passed. */
export function suggestKeeping(context: StackContext, { metadata, spec, status }: StackCopy): void {
  if (!status?.report?.some(({ result, subject }) => ['copy', 'restore'].includes(subject) && result !== 'failed'))
    return;
  context.terminal.error(
    spec.keep
      ? `The copy stays for a day. Use "${stackCommandLine('logs', context)} --copy ${metadata.name}", the same flag with exec, and with rm to delete it`
      : 'To look into the copy, repeat the command with --keep.',
  );
}

/** Prints why a copy has not passed, after the words for its verdict, and returns the exit code. */
export async function reportVerdict(
  context: StackContext,
  copy: StackCopy | undefined,
  words: Readonly<Record<'Failed' | 'Inconclusive', string>>,
): Promise<number> {
  const { message = 'its copy was deleted', phase } = copy?.status ?? {};
  if (phase === 'Passed') return exitCodes.ready;
  const [text = ''] = await maskedLines(context, [message]);
  context.terminal.error(`${phase === 'Failed' ? words.Failed : words.Inconclusive}: ${text.replace(/\.$/, '')}.`);
  return phase === 'Failed' ? exitCodes.failed : exitCodes.notRehearsed;
}
