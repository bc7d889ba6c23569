// npm run docs: builds the manual's site if its pages have changed, and serves it on this machine.
import { ensurePackages, node, root, runHere } from './setup.mjs';
import { fail } from './terminal.mjs';

try {
  await ensurePackages();
  process.exitCode = await runHere(node, [`${root}packages/dashboard/src/serve-manual.ts`]);
} catch (error) {
  fail(error);
}
