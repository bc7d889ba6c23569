import type { StackChange } from '@berth/compose/internal';
import type { StackContext } from './stack-context.ts';

const marks = { added: ['+', 'green'], changed: ['~', 'yellow'], removed: ['-', 'red'] } as const;

/** Prints a line for each service, host name, port and volume that a deploy changes. */
export function printStackChanges(
  { stack, terminal }: Pick<StackContext, 'stack' | 'terminal'>,
  changes: readonly StackChange[],
  isDryRun = false,
): void {
  const suffix = isDryRun ? ' (dry run)' : '';
  terminal.line(
    changes.length === 0
      ? `No service, host name, port or volume of ${stack} changes${suffix}.`
      : `Changes to ${stack}${suffix}:`,
  );
  for (const { action, note, subject } of changes) {
    const [mark, style] = marks[action];
    terminal.line(`  ${terminal.style(style, `${mark} ${subject}`)}${note === undefined ? '' : ` ${note}`}`);
  }
}
