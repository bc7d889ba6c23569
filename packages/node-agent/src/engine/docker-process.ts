import type { Duplex } from 'node:stream';
import { drained } from '@berth/wire';
import type { World } from '@berth/world';
import type Docker from 'dockerode';
import { belongsToContainer } from '../host/process-owner.ts';
import type { AttachRequest, LiveProcess, LogChunk, OpenExecRequest, TerminalSize } from './engine.ts';

/** Between two looks at whether a command has ended whose output has. */
const lookMsMin = 5;
const lookMsMax = 500;
/** The same for one whose client has left before it had a process: on a busy machine that may take minutes, and there may be many. */
const beginMsMax = 5_000;
/** From the request until the engine says that it has a command at all. */
const startMs = 60_000;
/** What a command that was hung up gets to tidy up. */
const hangUpMs = 5_000;
/** A terminal exists a moment after its program was started. */
const resizeAttempts = 20;
const resizeRetryMs = 50;

/** Starts a command; its process group is our own, so that nothing of it stays when it is abandoned. */
export async function openDockerExec(
  docker: Docker,
  world: World,
  containerId: string,
  { command, stdin, stdout, stderr, tty }: OpenExecRequest,
): Promise<LiveProcess> {
  const exec = await docker.getContainer(containerId).exec({
    Cmd: [...command],
    AttachStdin: stdin,
    AttachStdout: stdout,
    AttachStderr: stderr && !tty,
    Tty: tty,
  });
  const stream = await exec.start({ hijack: true, stdin, Tty: tty });
  return {
    ...streamsOf(stream, tty),
    // A shell in a terminal does not exit at the end of its input.
    outlivesClient: !tty,
    resize: (size) => resize(world, (wanted) => exec.resize(wanted), size),
    exitCode: () => exitCodeOf(exec, world),
    async abandon() {
      stream.end();
      await hangUp(exec, world, containerId);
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
    // Docker ends the attachment itself once it has passed on all input.
    outlivesClient: stdin,
    resize: (size) => resize(world, (wanted) => container.resize(wanted), size),
    exitCode: async () => undefined,
    async abandon() {
      stream.destroy();
    },
  };
}

function streamsOf(stream: Duplex, tty: boolean): Pick<LiveProcess, 'output' | 'write' | 'endInput'> {
  // Whoever reads is told.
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
 * Docker's frames (see `demultiplex`) without their headers. Nothing is gathered, however long a frame is; but what came of one stream at once goes on
 * at once: every message costs the server and the client more than moving its bytes together does here.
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

/** A command may close its output and go on; only its end has a code. */
async function exitCodeOf(exec: Docker.Exec, world: World): Promise<number> {
  for (let pauseMs = lookMsMin; ; pauseMs = Math.min(pauseMs * 2, lookMsMax)) {
    const { Running: running, ExitCode: exitCode } = await exec.inspect();
    if (!running && exitCode !== null) return exitCode;
    await world.timers.sleep(pauseMs);
  }
}

/**
 * What a terminal does whose user has left: SIGHUP to the group of the command, and SIGKILL to what does not mind. Docker itself would let it
 * run for ever. What the command has left behind on purpose after its own end is not touched.
 */
async function hangUp(exec: Docker.Exec, world: World, containerId: string): Promise<void> {
  const startedMs = world.clock.monotonicMs();
  let hungUpMs: number | undefined;
  try {
    for (let pauseMs = lookMsMin; ; pauseMs = Math.min(pauseMs * 2, hungUpMs === undefined ? beginMsMax : lookMsMax)) {
      const { ExitCode: exitCode, Pid: pid, Running: running } = await exec.inspect();
      const nowMs = world.clock.monotonicMs();
      if (exitCode !== null && !running) return;
      if (hungUpMs === undefined) {
        // What runs without a process is on its way, however long that takes.
        if (!running && nowMs > startedMs + startMs) return;
        if (pid > 0 && (await signalGroup(pid, containerId, 'SIGHUP'))) hungUpMs = nowMs;
      } else if (nowMs > hungUpMs + hangUpMs) {
        await signalGroup(pid, containerId, 'SIGKILL');
        return;
      }
      await world.timers.sleep(pauseMs);
    }
  } catch {
    // It ended by itself, or the engine is gone: nothing is left to end.
  }
}

/** False when it cannot be reached from here. */
async function signalGroup(pid: number, containerId: string, signal: NodeJS.Signals): Promise<boolean> {
  if (!(await belongsToContainer(pid, containerId))) return false;
  // The engine makes every command the leader of a session of its own.
  process.kill(-pid, signal);
  return true;
}
