import { type Problem, problemText } from '@berth/compose';
import { manualPage } from '@berth/upgrade';
import type { Terminal } from '../terminal/terminal.ts';

const list = new Intl.ListFormat('en-GB');

/** Prints the warnings of a Compose file so that those which matter are read. */
export class StackWarnings implements Disposable {
  readonly #terminal: Terminal;
  readonly #isVerbose: boolean;
  readonly #dangers = new Set<string>();
  /** Ctrl-C ends the process without a disposal. */
  readonly #onExit = (): void => this.flush();

  constructor(terminal: Terminal, isVerbose = false) {
    this.#terminal = terminal;
    this.#isVerbose = isVerbose;
  }

  /** General differences from Compose become one line. Dangers are held back. */
  report(problems: readonly Problem[]): void {
    const topics = new Set(this.#isVerbose ? [] : problems.flatMap(({ topic }) => topic ?? []));
    if (topics.size > 0)
      this.#terminal.error(
        `Note: Berth differs from Compose in ${list.format(topics)}. Pass --verbose, or see ${manualPage('reference/stacks.md')}`,
      );
    for (const problem of problems)
      if (problem.isDanger) this.holdDanger(problemText(problem));
      else if (this.#isVerbose || problem.topic === undefined) this.#terminal.error(`Warning: ${problemText(problem)}`);
  }

  /** For a warning that predicts a broken site or lost data. */
  holdDanger(text: string): void {
    if (this.#dangers.size === 0) process.once('exit', this.#onExit);
    this.#dangers.add(text);
  }

  /** Prints the dangers. This happens at the end of the command, or before a question about them. */
  flush(): void {
    if (this.#dangers.size === 0) return;
    process.off('exit', this.#onExit);
    this.#terminal.error('');
    this.#terminal.error('!! This can break a site or lose data:');
    for (const text of this.#dangers) this.#terminal.error(`Warning: ${text}`);
    this.#dangers.clear();
  }

  [Symbol.dispose](): void {
    this.flush();
  }
}
