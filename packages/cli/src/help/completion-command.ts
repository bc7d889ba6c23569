import { Argument, type Command } from 'commander';
import type { Terminal } from '../terminal/terminal.ts';
import type { Shell } from './shells.ts';

/** `berth completion`, and the hidden command that its scripts call. Their code is loaded when they run. */
export function completionCommands(berth: Command, terminal: Terminal, devKubeconfig: string): void {
  const shellArgument = () =>
    new Argument('<shell>', 'bash, zsh or fish').choices(['bash', 'zsh', 'fish'] satisfies Shell[]);
  berth
    .command('completion')
    .description('print the completion script for bash, zsh or fish')
    .addArgument(shellArgument())
    .action(async (shell: Shell) => terminal.line((await import('./shells.ts')).shells[shell].script));
  // Users save the scripts, so later releases must keep these arguments and the form of the output.
  berth
    .command('__complete', { hidden: true })
    .addArgument(shellArgument())
    .argument('<line>', 'the command line up to the cursor')
    .argument('[word]', 'the end of the line that bash replaces')
    .passThroughOptions()
    .action(async (shell: Shell, line: string, word: string = '') => {
      const [{ complete }, { replyLines }] = await Promise.all([import('./completion.ts'), import('./shells.ts')]);
      terminal.line(replyLines(shell, await complete(berth, line, { devKubeconfig }), line, word).join('\n'));
    });
}
