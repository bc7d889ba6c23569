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
 * Copies what packages of Berth are made of into a folder, and answers where. A build puts files beside the sources and removes them again:
 * in the checkout itself, tests that run meanwhile would load them.
 */
export function copyCheckout(folder: string): string {
  const copy = join(folder, 'checkout');
  const filter = (path: string): boolean =>
    !/^packages\/[^/]+\/(?:lib|node_modules|test)$/.test(path.slice(root.length));
  for (const part of parts) cpSync(join(root, part), join(copy, part), { recursive: true, filter });
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  return copy;
}
