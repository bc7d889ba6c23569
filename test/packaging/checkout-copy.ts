import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../system/support/command.ts';

const parts = [
  'LICENSE',
  'README.md',
  'berth',
  'package-lock.json',
  'package.json',
  'packages',
  'scripts',
  'tsconfig.json',
];

/**
 * Copies the sources of Berth's packages into a directory and returns the copy's path. A build temporarily writes files
 * beside the sources; in the checkout itself, concurrent tests would load them.
 */
export function copyCheckout(directory: string): string {
  const copy = join(directory, 'checkout');
  const filter = (path: string): boolean =>
    !/^packages\/[^/]+\/(?:lib|node_modules|test)$/.test(path.slice(root.length));
  for (const part of parts) cpSync(join(root, part), join(copy, part), { recursive: true, filter });
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  return copy;
}
