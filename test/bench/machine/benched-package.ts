import { resolve } from 'node:path';
import { copyCheckout } from '../../packaging/checkout-copy.ts';
import { run } from '../../system/support/command.ts';

/** The directory of an unpacked package: the given one, or a build of this checkout below `scratch`. */
export async function benchedPackage(given: string | undefined, scratch: string): Promise<string> {
  if (given !== undefined) return resolve(given);
  const home = `${scratch}/package`;
  const build = "(await import('./scripts/package-files.mjs')).buildInto(process.argv[1])";
  await run(process.execPath, ['-e', build, home], { cwd: copyCheckout(scratch), timeoutMs: 600_000 });
  return home;
}
