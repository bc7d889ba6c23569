import { dirname } from 'node:path';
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
