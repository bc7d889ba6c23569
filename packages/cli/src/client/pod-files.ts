import { lstat, stat } from 'node:fs/promises';
import { basename, posix, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { packFiles, unpackFiles } from '../machine/file-archive.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { ApiClient } from './api-client.ts';
import { containerFor, podOf } from './pod-choice.ts';
import { startPodCommand } from './pod-command.ts';

export interface CopyOptions {
  readonly namespace?: string;
  readonly container?: string;
  /** Copies what is in the source directory, instead of the directory itself. */
  readonly onlyContents?: boolean;
}

interface RemotePlace {
  readonly target: string;
  readonly path: string;
}

/** `berth cp FROM TO`, where one of the two is `TARGET:PATH`. The container needs the program `tar`, as with kubectl. */
export async function copy(
  client: ApiClient,
  terminal: Terminal,
  from: string,
  to: string,
  options: CopyOptions,
): Promise<number> {
  const [source, destination] = [remotePlace(from), remotePlace(to)];
  const remote = source ?? destination;
  if (remote === undefined || (source !== undefined && destination !== undefined))
    throw new Error(
      'exactly one of source and destination must be in a pod: TARGET:PATH, e.g. web-1:/tmp/file or deployment/web:/tmp',
    );
  const namespace = options.namespace ?? client.namespace;
  const pod = await podOf(client, terminal, namespace, remote.target);
  const container = options.container ?? (await containerFor(client, terminal, namespace, pod));
  const run = (stdin: boolean, ...command: readonly string[]) =>
    startPodCommand(client, { namespace, pod, container, command, stdin, tty: false });
  if (source !== undefined) await download(run, source.path, to, options);
  else await upload(run, from, remote.path, options);
  return 0;
}

type Run = (stdin: boolean, ...command: readonly string[]) => ReturnType<typeof startPodCommand>;

/** Returns undefined for a local path. */
export function remotePlace(text: string): RemotePlace | undefined {
  const colon = text.indexOf(':');
  if (colon <= 0 || text.startsWith('.') || text.startsWith('/')) return undefined;
  return { target: text.slice(0, colon), path: text.slice(colon + 1) || '.' };
}

/** Copies into `path` if it is a directory, and otherwise to that name. */
async function upload(run: Run, local: string, path: string, { onlyContents }: CopyOptions): Promise<void> {
  await lstat(local).catch(() => {
    throw new Error(`${local}: no such file or directory`);
  });
  const isDirectory = path.endsWith('/') || (await waitForExit(await run(false, 'test', '-d', path))).code === 0;
  const directory = isDirectory ? path : posix.dirname(path);
  const ownName = onlyContents ? '.' : basename(resolve(local));
  const name = isDirectory ? ownName : posix.basename(path);
  const command = await run(true, 'tar', '-xmf', '-', '-C', directory);
  const over = waitForExit(command);
  await pipeline(packFiles(resolve(local), name), async (bytes: AsyncIterable<Buffer>) => {
    for await (const chunk of bytes) await command.write(chunk);
    command.endInput();
  });
  throwIfFailed('tar', await over);
}

async function download(run: Run, path: string, local: string, { onlyContents }: CopyOptions): Promise<void> {
  const isDirectory = await stat(local).then(
    (facts) => facts.isDirectory(),
    () => false,
  );
  const name = posix.basename(posix.resolve('/', path)) || '.';
  const command = await run(false, 'tar', '-cf', '-', '-C', posix.dirname(path), posix.basename(path));
  const errors: Buffer[] = [];
  let code = 0;
  const archive = async function* (): AsyncGenerator<Buffer> {
    for (;;) {
      const next = await command.output.next();
      if (next.done === true) {
        code = next.value;
        return;
      }
      if (next.value.isError) errors.push(next.value.bytes);
      else yield next.value.bytes;
    }
  };
  const target = isDirectory && !onlyContents ? resolve(local, name) : resolve(local);
  const count = await unpackFiles(archive(), posix.basename(path), target).catch((error: Error) => {
    // If tar is missing, the output is the engine's error message instead of an archive.
    if (!isMissing(code)) throw error;
    return 0;
  });
  const outputText = Buffer.concat(errors).toString();
  if (count === 0) throwIfFailed('tar', { code: code || 1, outputText });
  else throwIfFailed('tar', { code, outputText });
}

interface ExitResult {
  readonly code: number;
  readonly outputText: string;
}

export async function waitForExit({ output }: Awaited<ReturnType<Run>>): Promise<ExitResult> {
  const outputText: Buffer[] = [];
  for (;;) {
    const next = await output.next();
    if (next.done === true) return { code: next.value, outputText: Buffer.concat(outputText).toString() };
    outputText.push(next.value.bytes);
  }
}

/** The exit codes that shells and container engines use for a missing or non-executable program. */
function isMissing(code: number): boolean {
  return code === 126 || code === 127;
}

function throwIfFailed(program: string, { code, outputText }: ExitResult): void {
  if (isMissing(code)) throw new Error(`copying requires ${program}, which is not installed in the container`);
  if (code !== 0) throw new Error(`${program} in the container exited with code ${code}: ${outputText.trim()}`);
}
