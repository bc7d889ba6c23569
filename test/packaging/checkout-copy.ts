import { join } from 'node:path';
import { copySources } from '../../packages/cli/src/remote/checkout-package.ts';
import { root, run } from '../system/support/command.ts';

/**
 * Copies the sources of Berth's packages into a directory and returns the copy's path. A build temporarily writes files
 * beside the sources; in the checkout itself, concurrent tests would load them.
 */
export function copyCheckout(directory: string): string {
  const copy = join(directory, 'checkout');
  copySources(root, copy);
  return copy;
}

/** Commits all files of a directory, which becomes a Git repository if it is none. */
export async function commitAll(cwd: string): Promise<void> {
  const env = { GIT_CONFIG_GLOBAL: '/dev/null' };
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
  for (const args of [['init'], ['add', '--all'], [...identity, 'commit', '--message=Test']])
    await run('git', args, { cwd, env });
}
