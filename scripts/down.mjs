// npm run down: removes the local cluster completely. With --keep-data, its state is kept.
import { existsSync } from 'node:fs';
import { arePackagesCurrent, ensurePackages, node, root, runHere } from './setup.mjs';
import { fail } from './terminal.mjs';

const down = () => runHere(node, [`${root}packages/cli/src/main.ts`, 'dev', 'down', ...process.argv.slice(2)]);

try {
  // The packages of an earlier lock file almost always work, and need no network.
  process.exitCode = existsSync(node) ? await down() : 1;
  if (process.exitCode === 1 && !arePackagesCurrent()) {
    await ensurePackages();
    process.exitCode = await down();
  }
} catch (error) {
  fail(error);
}
