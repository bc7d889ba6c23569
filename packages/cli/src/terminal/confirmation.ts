import { createInterface } from 'node:readline/promises';
import type { Terminal } from './terminal.ts';

/** Prints a warning and asks for confirmation. Without an interactive terminal, `yes` is required. */
export async function confirmed(terminal: Terminal, warning: string | undefined, yes: boolean): Promise<boolean> {
  if (warning !== undefined) terminal.line(warning);
  if (yes) return true;
  if (!canAsk(terminal)) throw new Error('nothing was changed: pass --yes to continue without confirmation');
  const asking = createInterface({ input: process.stdin, output: process.stdout });
  const answer = await asking.question('Continue? Type yes: ');
  asking.close();
  if (answer.trim() === 'yes') return true;
  terminal.line('nothing was changed');
  return false;
}

/** Asks until the answer is yes or no. Undefined without an interactive terminal. */
export function questioner(terminal: Terminal): ((question: string) => Promise<boolean>) | undefined {
  if (!canAsk(terminal)) return undefined;
  return async (question) => {
    using asking = createInterface({ input: process.stdin, output: process.stdout });
    for (;;) {
      const answer = (await asking.question(`${question} Type yes or no: `)).trim().toLowerCase();
      if (/^(?:y|yes|n|no)$/.test(answer)) return answer.startsWith('y');
    }
  };
}

export function canAsk(terminal: Terminal): boolean {
  return terminal.isInteractive && process.stdin.isTTY === true;
}
