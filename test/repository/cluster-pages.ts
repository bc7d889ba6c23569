import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterEach, expect, test } from 'vitest';
import { localClusterDirectory } from '../../packages/cli/src/installation.ts';
import { afterFailure } from '../after-failure.ts';
import { keepDevLogs } from '../system/support/kept-logs.ts';
import type { ClusterScript } from './runnable-blocks.ts';
import { root } from './source-tree.ts';

/** Runs the manual's `runnable cluster` blocks on a real local cluster, in order and in one shell, as a reader would. */
export function testClusterPages(scripts: readonly ClusterScript[]): void {
  afterEach(async () => {
    await promisify(execFile)(`${root}berth`, ['dev', 'down']);
  });
  afterFailure(() => keepDevLogs(localClusterDirectory));

  test.each(scripts)('the commands in $pages work', async ({ script }) => {
    // The trace of `-x` shows which command failed.
    const run = promisify(execFile)('sh', ['-euxc', script], { cwd: root, maxBuffer: 16 << 20 });
    await expect(run.then(() => 'done', failureOf)).resolves.toBe('done');
  });
}

function failureOf(error: { readonly stdout?: string; readonly stderr?: string }): string {
  return [error.stdout, error.stderr].map((text) => (text ?? '').split('\n').slice(-30).join('\n')).join('\n');
}
