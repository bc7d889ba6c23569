// Requires: fish, script, zsh

import { test } from 'vitest';
import { allCases, expectCompletions } from './typing-session.ts';

/** These shells edit lines only on a terminal, which `script` provides. */
const onTerminal = (command: string): readonly string[] => ['script', '-qc', command, '/dev/null'];

const compinit = 'autoload -U compinit; compinit -u';

test('zsh completes commands, flags and files, and inserts names as text', async () => {
  await expectCompletions(onTerminal('zsh -f'), `${compinit}; source <(berth completion zsh)`);
});

test('zsh loads the script from fpath, where the Debian package puts it', async () => {
  const setup = `berth completion zsh > bin/_berth; fpath=(~/bin $fpath); ${compinit}`;
  await expectCompletions(onTerminal('zsh -f'), setup, allCases.slice(0, 1));
});

test('fish completes commands, flags and files, and inserts names as text', async () => {
  await expectCompletions(onTerminal('fish --no-config'), 'berth completion fish | source');
});
