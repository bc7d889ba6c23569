import type { Duplex } from 'node:stream';
import { nextBackoffDelay } from '@berth/api';
import { drained } from '@berth/wire';
import type { World } from '@berth/world';
import type Docker from 'dockerode';
import { endCommand } from '../host/command-ending.ts';
import { untilStarted } from './docker-exec-start.ts';
import type { AttachRequest, LiveProcess, LogChunk, OpenExecRequest, TerminalSize } from './engine.ts';
import { finishedProcess } from './finished-process.ts';

/** The bounds of the polling interval for a command's exit, after its output has closed. */
const pollMsMin = 5;
const pollMsMax = 500;
/** The connection of an abandoned command is closed after this time, even if some of its processes are left. */
const hangUpWaitMs = 30_000;
/** A terminal exists a moment after its program was started. */
const resizeAttempts = 20;
const resizeRetryMs = 50;

/**
 * Starts a command that gets a hangup when it is abandoned, as in a terminal. Docker would let it run forever. The
 * background processes of a command that has already exited are left alone.
 */
export async function openDockerExec(
  docker: Docker,
  world: World,
  containerId: string,
  { command, onStart, settings, stdin, stdout, stderr, tty }: OpenExecRequest,
  end: typeof endCommand = endCommand,
): Promise<LiveProcess> {
  if (settings?.listsProcesses) {
    const { Processes: rows, Titles: titles } = await docker.getContainer(containerId).top();
    onStart?.();
    return finishedProcess(JSON.stringify([titles, ...(rows ?? [])]), 0);
  }
  const exec = await docker.getContainer(containerId).exec({
    Cmd: [...command],
    AttachStdin: stdin,
    AttachStdout: stdout,
    AttachStderr: stderr && !tty,
    Tty: tty,
    ...(settings && { Env: [...settings.environment], WorkingDir: settings.workingDirectory, User: settings.user }),
  });
  if (settings?.isDetached) {
    (await exec.start({ Detach: true })).resume();
    void untilStarted(exec, world).then(onStart);
    return finishedProcess('', 0);
  }
  const stream = await exec.start({ hijack: true, stdin, Tty: tty });
  void untilStarted(exec, world).then(onStart);
  return {
    ...streamsOf(stream, tty),
    // A shell in a terminal does not exit at the end of its input.
    outlivesClient: !tty,
    resize: (size) => resize(world, (wanted) => exec.resize(wanted), size),
    exitCode: () => exitCodeOf(exec, world),
    async abandon() {
      stream.end();
      const pid = await untilStarted(exec, world);
      const closed = Promise.withResolvers<void>();
      using _timer = world.timers.after(hangUpWaitMs, closed.resolve);
      if (pid !== undefined)
        await Promise.race([end(pid, containerId, 'hangUp').catch(() => undefined), closed.promise]);
      stream.destroy();
    },
  };
}

export async function attachDocker(
  docker: Docker,
  world: World,
  containerId: string,
  { stdin, stdout, stderr }: AttachRequest,
): Promise<LiveProcess> {
  const container = docker.getContainer(containerId);
  const { Config } = await container.inspect();
  const stream = (await container.attach({ stream: true, hijack: true, stdin, stdout, stderr })) as Duplex;
  return {
    ...streamsOf(stream, Config.Tty),
    // Docker closes the attachment itself once it has forwarded all input.
    outlivesClient: stdin,
    resize: (size) => resize(world, (wanted) => container.resize(wanted), size),
    exitCode: async () => undefined,
    async abandon() {
      stream.destroy();
    },
  };
}

function streamsOf(stream: Duplex, tty: boolean): Pick<LiveProcess, 'output' | 'write' | 'endInput'> {
  // The reader of the stream gets the error.
  stream.on('error', () => undefined);
  return {
    output: tty ? terminalOutput(stream) : separateOutputs(stream),
    write: (bytes) => (stream.writable && !stream.write(bytes) ? drained(stream) : undefined),
    endInput: () => void stream.end(),
  };
}

async function* terminalOutput(stream: Duplex): AsyncGenerator<LogChunk> {
  for await (const bytes of chunksOf(stream)) yield { stream: 'stdout', bytes };
}

const headerBytes = 8;

/**
 * Strips the headers from Docker's frames (see `demultiplex`) without buffering. Adjacent frames of one stream that
 * arrive together are merged, because a message costs the server and the client more than the copy costs here.
 */
async function* separateOutputs(stream: Duplex): AsyncGenerator<LogChunk> {
  let header: Buffer = Buffer.alloc(0);
  let left = 0;
  let source: LogChunk['stream'] = 'stdout';
  for await (const chunk of chunksOf(stream)) {
    let [at, start, end] = [0, 0, 0];
    while (at < chunk.length) {
      if (left > 0) {
        const next = Math.min(at + left, chunk.length);
        if (start === end) [start, end] = [at, next];
        else {
          chunk.copyWithin(end, at, next);
          end += next - at;
        }
        left -= next - at;
        at = next;
        continue;
      }
      const part = chunk.subarray(at, at + headerBytes - header.length);
      header = header.length === 0 ? part : Buffer.concat([header, part]);
      at += part.length;
      if (header.length < headerBytes) break;
      const named = header[0] === 2 ? 'stderr' : 'stdout';
      if (named !== source && start < end) {
        yield { stream: source, bytes: chunk.subarray(start, end) };
        start = end;
      }
      source = named;
      left = header.readUInt32BE(4);
      header = Buffer.alloc(0);
    }
    if (start < end) yield { stream: source, bytes: chunk.subarray(start, end) };
  }
}

function chunksOf(stream: Duplex): AsyncIterable<Buffer> {
  return stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
}

async function resize(
  world: World,
  apply: (size: { readonly w: number; readonly h: number }) => Promise<unknown>,
  { columns, rows }: TerminalSize,
): Promise<void> {
  for (let attempt = 1; attempt <= resizeAttempts; attempt += 1) {
    const done = await apply({ w: columns, h: rows }).then(
      () => true,
      () => false,
    );
    if (done) return;
    await world.timers.sleep(resizeRetryMs);
  }
}

/** A command may close its output and keep running, so poll until it exits. */
async function exitCodeOf(exec: Docker.Exec, world: World): Promise<number> {
  for (let pauseMs = pollMsMin; ; pauseMs = nextBackoffDelay(pauseMs, pollMsMax)) {
    const { Running: running, ExitCode: exitCode } = await exec.inspect();
    if (!running && exitCode !== null) return exitCode;
    await world.timers.sleep(pauseMs);
  }
}
