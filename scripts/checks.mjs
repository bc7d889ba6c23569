// The static checks (types, style and dead code), run in parallel.
import { spawn } from 'node:child_process';
import { root } from './setup.mjs';
import { step } from './terminal.mjs';

const checks = {
  types: ['tsc', '--noEmit'],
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

/** Runs all checks, and throws an error with the output of those that fail. */
export async function runChecks() {
  await step(Object.keys(checks).join(', '), async () => {
    const outcomes = await Promise.all(Object.entries(checks).map(([title, command]) => outcomeOf(title, command)));
    const findings = outcomes.filter(({ code }) => code !== 0);
    if (findings.length > 0) throw new Error(findings.map(({ title, output }) => `${title}:\n${output}`).join('\n'));
  });
}

function outcomeOf(title, [command, ...args]) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd: root, env: toolEnvironment, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        output += chunk;
      });
    child.on('error', reject);
    child.on('close', (code) => resolve({ title, code, output }));
  });
}
