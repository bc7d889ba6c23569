import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';

export const launcher: string = fileURLToPath(new URL('../../../berth', import.meta.url));

const oddContext = `odd $(touch ran) \`touch ran\` (touch ran);'"\\ *!x~`;
const contexts = ['production', 'arn:aws:eks/shop', 'jane@home', oddContext].map((name) => ({ name }));

/** The keys that follow `berth `, and the arguments that the command then gets. */
export const allCases: readonly (readonly [string, readonly string[]])[] = [
  ['snap\tsa\tclu\t', ['snapshot', 'save', 'cluster one.snapshot']],
  ['get --output=j\tpods', ['get', '--output=json', 'pods']],
  ['apply --filename=clu\t', ['apply', '--filename=cluster one.snapshot']],
  ['apply -k cl\tx', ['apply', '-k', 'cloud/x']],
  ['plan --drain n\tx', ['plan', '--drain', 'node/x']],
  ['--context arn:a\tget', ['--context', 'arn:aws:eks/shop', 'get']],
  ['--context jane@\tget', ['--context', 'jane@home', 'get']],
  ['--context od\t', ['--context', oddContext]],
  ['--context odd\\ \t', ['--context', oddContext]],
  ['--context "od\t', ['--context', oddContext]],
  ["--context 'od\t", ['--context', oddContext]],
];

/** Types lines with tabs into an interactive shell, and checks the arguments that `berth` gets from each. */
export async function expectCompletions(
  [program = '', ...args]: readonly string[],
  setup: string,
  cases: typeof allCases = allCases,
): Promise<void> {
  const home = mkdtempSync(join(tmpdir(), 'berth-completion-'));
  for (const directory of ['bin', 'cloud']) mkdirSync(join(home, directory));
  const recorder = `#!/bin/sh
case $1 in completion | __complete) exec '${launcher}' "$@" ;; esac
{ printf '%s\\n' "$@"; echo; } >>"$HOME/calls"\n`;
  writeFileSync(join(home, 'bin/berth'), recorder, { mode: 0o755 });
  writeFileSync(join(home, 'cluster one.snapshot'), '');
  writeFileSync(join(home, 'config'), JSON.stringify({ contexts }));
  const env = { HOME: home, PATH: `${home}/bin:${process.env['PATH']}`, KUBECONFIG: `${home}/config`, TERM: 'dumb' };
  // In a session of its own, the shell cannot take over the terminal of the test run.
  const shell = spawn(program, args, { cwd: home, env, detached: true });
  onTestFinished(() => {
    shell.kill('SIGKILL');
    rmSync(home, { recursive: true, force: true });
  });
  shell.stdin.write(`${[setup, ...cases.map(([keys]) => `berth ${keys}`), 'exit'].join('\n')}\n`);
  const [out, err] = await Promise.all([text(shell.stdout), text(shell.stderr), once(shell, 'exit')]);
  const calls = readFileSync(join(home, 'calls'), 'utf8').split('\n\n').slice(0, -1);
  expect(
    calls.map((call) => call.split('\n')),
    out + err,
  ).toEqual(cases.map(([, expected]) => expected));
  expect(existsSync(join(home, 'ran'))).toBe(false);
}
