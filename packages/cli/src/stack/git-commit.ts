import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, relative, resolve } from 'node:path';
import { runProcess } from '@berth/world';

/** After this time, the release is recorded without a commit. */
const timeoutMs = 10_000;

/** The commit of the checkout that has the Compose file. Undefined outside a checkout, and without Git. */
export async function gitCommit(composeFile = '.'): Promise<string | undefined> {
  const args = ['-C', dirname(composeFile), '--no-optional-locks', 'status', '--porcelain=v2', '--branch'];
  const status = await runProcess('git', args, { timeoutMs }).catch(() => '');
  const commit = /^# branch\.oid ([\da-f]+)$/m.exec(status)?.[1];
  return commit !== undefined && /^[^#\n]/m.test(status) ? `${commit}-dirty` : commit;
}

/** The name that a file has in every clone. A file outside `root` gets its absolute path. */
export function pathInCheckout(path: string, root: string): string {
  const whole = resolve(realDirectory(path), basename(path));
  const below = relative(existsSync(root) ? realpathSync(root) : root, whole);
  return below === '..' || below.startsWith('../') ? whole : below;
}

function realDirectory(path: string): string {
  const directory = dirname(path);
  return existsSync(directory) ? realpathSync(directory) : resolve(directory);
}

/**
 * Whether the checkout lacks a commit of a release. False if Git cannot tell, as in the shallow clone of a pipeline.
 */
export async function lacksCommit(root: string, recorded: string): Promise<boolean> {
  // Any user who may write Secrets can change the record.
  const commit = /^[\da-f]+(?=(?:-dirty)?$)/.exec(recorded)?.[0];
  if (commit === undefined) return false;
  const git = (...args: string[]) => runProcess('git', ['-C', root, ...args], { timeoutMs }).catch(() => undefined);
  if ((await git('merge-base', '--is-ancestor', commit, 'HEAD')) !== undefined) return false;
  return (await git('rev-parse', '--is-shallow-repository'))?.trim() === 'false';
}

/** The files that no other clone has, because Git ignores them. */
export async function ignoredFiles(paths: readonly string[]): Promise<readonly string[]> {
  if (paths.length === 0) return [];
  // Git exits with 1 if it ignores none.
  const found = await runProcess('git', ['check-ignore', '--', ...paths], { timeoutMs }).catch(() => '');
  return paths.filter((path) => found.split('\n').includes(path));
}
