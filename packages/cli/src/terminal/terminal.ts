import type { Writable } from 'node:stream';
import { plainText, type Style, styled } from './plain-text.ts';

/**
 * The output of a command. Colours are used only on a terminal and without NO_COLOR. Control characters are escaped
 * everywhere except in `output`.
 */
export interface Terminal {
  readonly isInteractive: boolean;
  line(text?: string): void;
  error(text: string): void;
  style(style: Style, text: string): string;
  /** Replaces the previous status, which may have several lines. Prints nothing if the output is not a terminal. */
  status(text: string): void;
  /** Raw output for streamed bytes. */
  readonly output: Writable;
}

interface Stream extends Writable {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
}

export interface TerminalStreams {
  readonly output: Stream;
  readonly errors: Writable;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export function processTerminal(): Terminal {
  return streamTerminal({ output: process.stdout, errors: process.stderr, env: process.env });
}

export function streamTerminal({ output, errors, env }: TerminalStreams): Terminal {
  const isInteractive = output.isTTY === true && env['TERM'] !== 'dumb';
  const isColourful = isInteractive && (env['NO_COLOR'] ?? '') === '';
  let statusLines = 0;
  const clearStatus = (): void => {
    if (statusLines > 0) output.write(`\r\u001b[2K${'\u001b[1A\u001b[2K'.repeat(statusLines - 1)}`);
    statusLines = 0;
  };
  return {
    isInteractive,
    output,
    line(text = '') {
      clearStatus();
      output.write(`${plainText(text, { keepStyles: isColourful })}\n`);
    },
    error(text) {
      clearStatus();
      errors.write(`${plainText(text)}\n`);
    },
    style: (style, text) => (isColourful ? styled(style, plainText(text)) : text),
    status(text) {
      if (!isInteractive) return;
      clearStatus();
      // The terminal that apt gives a package script has the size 0 if apt itself has none.
      const [columns, rows] = [output.columns || 80, output.rows || 24];
      // Truncate, because lines that wrap or scroll away cannot be erased.
      const lines = plainText(text).split('\n');
      const shown = lines.length < rows ? lines : [...lines.slice(0, rows - 2), `and ${lines.length - rows + 2} more`];
      const plain = shown.map((line) => (line.length < columns ? line : `${line.slice(0, columns - 2)}…`)).join('\n');
      output.write(isColourful ? styled('dim', plain) : plain);
      statusLines = shown.length;
    },
  };
}
