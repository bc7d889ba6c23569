import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const tmpfsDirectory = '/dev/shm';
const wantedBytes = 256 * 1024 * 1024;

/**
 * Waits for its parent to exit, gives processes that were killed with it a moment to exit, and deletes the directories.
 */
const janitorScript = 'while read -r directory; do set -- "$@" "$directory"; done; sleep 1; rm -rf -- "$@"';
let janitor: ChildProcess | undefined;

/**
 * A new directory for one test, on tmpfs if available (writes of a killed process survive there too). It is deleted
 * when the test process exits, even if the test failed, hung or was killed.
 */
export async function testDirectory(name: string): Promise<string> {
  const space = await statfs(tmpfsDirectory).catch(() => undefined);
  const hasSpace = space !== undefined && space.bavail * space.bsize > wantedBytes;
  const directory = await mkdtemp(join(hasSpace ? tmpfsDirectory : tmpdir(), `berth-${name}-`));
  janitor ??= startJanitor();
  janitor.stdin?.write(`${directory}\n`);
  return directory;
}

function startJanitor(): ChildProcess {
  const child = spawn('sh', ['-c', janitorScript, 'janitor'], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  child.unref();
  (child.stdin as unknown as { unref(): void }).unref();
  return child;
}
