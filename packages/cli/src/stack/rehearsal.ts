// Has the cluster rehearse a planned release on a copy, and prints the report.
import {
  copyNamespace,
  hasVerdict,
  type RehearsalLine,
  rehearsalActivities,
  type StackCopy,
} from '@berth/api/internal';
import { found } from '@berth/client';
import type { ReleaseDetails } from '@berth/compose';
import { type ReleaseRequest, removeCopy, stackCopyPath, submitCopy } from '@berth/compose/internal';
import type { Terminal } from '../terminal/terminal.ts';
import { RolloutDisplay } from './rollout-display.ts';
import { exitCodes } from './rollout-report.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { maskedLines } from './stack-secrets.ts';

export interface RehearsalOptions {
  readonly timeoutSeconds: number;
  readonly acceptLoss?: readonly string[] | undefined;
  readonly keep?: boolean | undefined;
  /** Whether a deploy follows a pass. */
  readonly deploys: boolean;
}

const pollMs = 250;
const subjectWidth = 12;
const marks = {
  passed: ['✓', 'green'],
  failed: ['✗', 'red'],
  warning: ['!', 'yellow'],
  unchecked: ['?', 'yellow'],
  note: ['-', 'dim'],
} as const;

/** The exit code unless the release has passed. */
export async function rehearseRelease(
  context: StackContext,
  request: Omit<ReleaseRequest, 'wait'>,
  options: RehearsalOptions,
): Promise<NonNullable<ReleaseDetails['rehearsal']> | number> {
  const { stack, terminal } = context;
  const { acceptLoss: acceptedLosses = [], deploys, keep = false } = options;
  const spec = { acceptedLosses, keep, timeoutSeconds: Math.ceil(options.timeoutSeconds) };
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
  const copy = await follow(context, first);
  if (copy === undefined) return notRehearsed(`the copy ${name} was deleted`);
  const { message: text = '', phase, rollback } = copy.status ?? {};
  if (phase === 'Passed') {
    terminal.line('The rehearsal has passed.');
    return { copy: name, ...(rollback && { rollback }) };
  }
  const [message = ''] = await maskedLines(context, [text]);
  if (phase === 'Failed') terminal.error(`The rehearsal has failed: ${message}.${unchanged}`);
  const code = phase === 'Failed' ? exitCodes.failed : notRehearsed(message);
  const hasRun = copy.status?.report?.some(({ subject }) => subject === 'copy');
  if (hasRun && keep)
    terminal.error(
      `The copy stays for a day. Use "${stackCommandLine('logs', context)} --copy ${name}", the same flag with exec, and with rm to delete it`,
    );
  else if (hasRun) terminal.error('To look into the copy, repeat the command with --keep.');
  return code;
}

/** Undefined if the copy is deleted meanwhile. Ctrl-C deletes it, because nobody would use its result. */
async function follow(context: StackContext, first: StackCopy): Promise<StackCopy | undefined> {
  const { client, terminal, world } = context;
  const onInterrupt = (): void => {
    terminal.status('');
    terminal.error('\nThe rehearsal ends, and its copy is deleted. Nothing was deployed.');
    void removeCopy(context, first).finally(() => process.exit(130));
  };
  using cleanup = new DisposableStack();
  process.once('SIGINT', onInterrupt);
  cleanup.defer(() => void process.off('SIGINT', onInterrupt));
  let printed = 0;
  for (let copy: StackCopy | undefined = first; copy !== undefined && copy.metadata.uid === first.metadata.uid; ) {
    const { phase = 'Preparing', report = [], services = [] } = copy.status ?? {};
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
    terminal.status([rehearsalActivities[phase as keyof typeof rehearsalActivities], ...open.slice(0, 2)].join('; '));
    await world.timers.sleep(pollMs);
    copy = await found<StackCopy>(client, stackCopyPath(context, first.metadata.name));
  }
  terminal.status('');
  return undefined;
}

function lineText(terminal: Terminal, { result, subject, text }: RehearsalLine): string {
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
