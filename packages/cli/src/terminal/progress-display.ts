import type { World } from '@berth/world';
import type { Terminal } from './terminal.ts';

/** The progress of one task. */
export interface ProgressRow {
  readonly name: string;
  readonly note: string;
  readonly mark: 'running' | 'done' | 'failed';
}

/** Shows the progress of concurrent tasks, one line each. */
export interface ProgressDisplay {
  show(rows: readonly ProgressRow[]): void;
  /** Leaves the lines as they are now. */
  end(): void;
}

const marks = { running: '…', done: '✓', failed: '✗' } as const;
const styles = { running: 'dim', done: 'green', failed: 'red' } as const;

/** On a terminal the lines change in place; elsewhere each change is a line of its own. */
export function progressDisplay(terminal: Terminal): ProgressDisplay {
  let rows: readonly ProgressRow[] = [];
  const printed = new Map<string, string>();
  const width = (): number => Math.max(0, ...rows.map(({ name }) => name.length));
  return {
    show(next) {
      rows = next;
      if (terminal.isInteractive) {
        terminal.status(
          rows.map(({ mark, name, note }) => `${marks[mark]} ${name.padEnd(width())}  ${note}`).join('\n'),
        );
        return;
      }
      for (const { mark, name, note } of rows) {
        const line = `${marks[mark]} ${name}: ${note}`;
        if (printed.get(name) !== line) terminal.line(line);
        printed.set(name, line);
      }
    },
    end() {
      if (!terminal.isInteractive) return;
      for (const { mark, name, note } of rows)
        terminal.line(`${terminal.style(styles[mark], marks[mark])} ${name.padEnd(width())}  ${note}`);
    },
  };
}

const logIntervalMs = 10_000;

/** Shows a status line on a terminal. Other outputs get a line from time to time. */
export function progressLines(terminal: Terminal, { clock }: Pick<World, 'clock'>): (text: string) => void {
  let printedMs = clock.monotonicMs();
  return (text) => {
    terminal.status(text);
    if (terminal.isInteractive || clock.monotonicMs() - printedMs < logIntervalMs) return;
    printedMs = clock.monotonicMs();
    terminal.line(text);
  };
}
