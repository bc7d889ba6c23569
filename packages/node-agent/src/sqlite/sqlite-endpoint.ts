import { execFile } from 'node:child_process';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { fileURLToPath } from 'node:url';
import { messageOf } from '@berth/world';
import { capturablePath } from '../volume/capture/volume-captures.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';

const program = fileURLToPath(new URL('./sqlite-program.ts', import.meta.url));
const secondsMax = 300;
/** The time for the start of the program, in addition to its limit. */
const startMs = 2_000;
const outputBytesMax = 2 * 2 ** 20;

/** The lines of `parseTableCounts` for the SQLite files in a directory, and what the program has said besides. */
export function sqliteTables(
  path: string,
  seconds: number,
): Promise<{ readonly text: string; readonly errors: string }> {
  const isolated = ['--mount', '--net', '--ipc', '--pid', '--fork', '--kill-child', '--propagation', 'private'];
  const args = [...isolated, 'nice', process.execPath, '--no-warnings', program, path];
  const limits = { timeout: seconds * 1_000 + startMs, killSignal: 'SIGKILL', maxBuffer: outputBytesMax } as const;
  const env = { PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
  return new Promise((resolve) => {
    execFile('unshare', args, { ...limits, env }, (error, text, errors) =>
      resolve({ text, errors: errors || (error?.killed === false ? messageOf(error) : '') }),
    );
  });
}

/** Serves `POST /sqlite-tables` to servers, which have authorized the user. Never rejects. */
export async function serveSqliteTables(
  directories: PodDirectories,
  { url = '' }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    const query = new URL(url, 'http://agent').searchParams;
    const path = directories.own(capturablePath(directories, query.get('directory') ?? ''));
    const output = await sqliteTables(path, Math.min(Number(query.get('seconds')) || 1, secondsMax));
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(output));
  } catch (error) {
    response.writeHead(500, { 'content-type': 'text/plain; charset=utf-8' }).end(messageOf(error));
  }
}
