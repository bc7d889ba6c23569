import type { Terminal } from '../terminal/terminal.ts';

/** The result of a preflight check. */
export interface CheckResult {
  /** What was checked, in a word or two. */
  readonly title: string;
  /** `failed`: the service will not work. `warning`: it may not work, or may fail later. */
  readonly state: 'passed' | 'warning' | 'failed';
  readonly detail: string;
  /** How to fix it, as a command if possible. */
  readonly remedy?: string;
}

export type Check = () => Promise<CheckResult | readonly CheckResult[]>;

const marks = { passed: ['green', '✓'], warning: ['yellow', '!'], failed: ['red', '✗'] } as const;
const titleWidth = 18;

/** Runs all checks concurrently and returns their results in order. */
export async function runChecks(checks: readonly Check[]): Promise<readonly CheckResult[]> {
  return (await Promise.all(checks.map((check) => check()))).flat();
}

export function printCheckResults(terminal: Terminal, results: readonly CheckResult[]): void {
  for (const { detail, remedy, state, title } of results) {
    const [style, mark] = marks[state];
    terminal.line(`${terminal.style(style, mark)} ${title.padEnd(titleWidth)} ${detail}`);
    if (remedy !== undefined) terminal.line(`${' '.repeat(titleWidth + 3)}→ ${remedy}`);
  }
}
