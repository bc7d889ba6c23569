// The static checks (types, style and dead code), run in parallel.
import { spawn } from 'node:child_process';
import { root } from './setup.mjs';
import { step } from './terminal.mjs';

const checks = {
  // Tests need no types. `tsconfig.json` includes them for editors, and the style check covers them.
  types: ['tsc', '--noEmit', '--project', 'tsconfig.source.json'],
  'types of the dashboard': ['tsc', '--noEmit', '--project', 'packages/dashboard/src/page'],
  style: ['biome', 'check'],
  'dead code': ['knip'],
};

/** An environment whose PATH includes the binaries of the locked packages, such as the pinned Node. */
export const toolEnvironment = {
  ...process.env,
  PATH: `${root}node_modules/.bin:${process.env.PATH}`,
  npm_config_loglevel: 'error',
};

/** Starts all checks, and returns the output of those that fail. */
export async function checkFindings() {
  const outcomes = await Promise.all(Object.entries(checks).map(([title, command]) => outcomeOf(title, command)));
  return outcomes.filter(({ code }) => code !== 0).map(({ title, output }) => `${title}:\n${output}`);
}

/** Waits for the result of `checkFindings`, and throws an error if there are findings. */
export async function reportChecks(pending, note) {
  await step(Object.keys(checks).join(', '), async () => {
    const findings = await pending;
    if (findings.length > 0) throw new Error(findings.join('\n'));
    return note;
  });
}

function outcomeOf(title, [command, ...args]) {
  return new Promise((resolve) => {
    const child = spawn(command, args, { cwd: root, env: toolEnvironment, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        output += chunk;
      });
    child.on('error', (error) => resolve({ title, code: 1, output: error.message }));
    child.on('close', (code) => resolve({ title, code, output }));
  });
}
