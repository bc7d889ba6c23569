// npm run test:unit: runs the tests that start no process and use no socket. They need neither Docker nor other tools.
// Arguments go to vitest: `npm run test:unit -- packages/raft`.
import { toolEnvironment } from './checks.mjs';
import { ensurePackages, runHere } from './setup.mjs';
import { fail } from './terminal.mjs';

try {
  await ensurePackages();
  const args = ['run', '--project', 'unit', ...process.argv.slice(2)];
  process.exitCode = await runHere('vitest', args, { env: toolEnvironment });
} catch (error) {
  fail(error);
}
