import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { getPriority } from 'node:os';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const source = fileURLToPath(new URL('../src/raise-priority.ts', import.meta.url));
const mayRaise = process.getuid?.() === 0;
const nice = mayRaise ? -7 : getPriority();
const sessionNice = (value: number): string => (existsSync('/proc/self/autogroup') ? String(value) : '');

const program = `
  import { execFileSync } from 'node:child_process';
  import { readdirSync } from 'node:fs';
  import { getPriority } from 'node:os';
  const { normalPriority, raisePriority } = await import(process.argv[1]);
  raisePriority();
  const script = 'echo "$(nice) $(cut -d" " -f3 /proc/self/autogroup 2>/dev/null)"';
  const shown = (prefix) => execFileSync('env', [...prefix, 'sh', '-c', script], { encoding: 'utf8' }).slice(0, -1);
  const threads = [...new Set(readdirSync('/proc/self/task').map((id) => getPriority(Number(id))))];
  console.log(JSON.stringify({ threads, child: shown([]), task: shown(normalPriority()) }));
`;

function prioritiesOf({ ownsSession }: { readonly ownsSession: boolean }): Promise<unknown> {
  const args = ['--input-type=module', '-e', program, source];
  // The test runner's session may have no autogroup, or another nice value. The command after `;` keeps the shell alive.
  const script = ownsSession ? 'exec "$@"' : '"$@"; exit';
  return json(spawn('sh', ['-c', script, 'sh', process.execPath, ...args], { detached: true }).stdout);
}

test('all threads and the session get the raised priority if permitted, and a task does not inherit it', async () => {
  expect(await prioritiesOf({ ownsSession: true })).toEqual({
    threads: [nice],
    child: `${nice} ${sessionNice(mayRaise ? -7 : 0)}`,
    task: `${Math.max(0, nice)} ${sessionNice(0)}`,
  });
});

test('a session that belongs to another process keeps its priority', async () => {
  expect(await prioritiesOf({ ownsSession: false })).toMatchObject({ child: `${nice} ${sessionNice(0)}` });
});
