import { access } from 'node:fs/promises';
import type { World } from '@berth/world';
import type Docker from 'dockerode';
import { engineErrorOf } from './docker-error.ts';
import { hasRun } from './docker-record.ts';
import type { LogChunk, LogRequest } from './engine.ts';
import { EngineError, isNotFound } from './engine-error.ts';
import { jsonLog } from './json-log.ts';
import { LogFiles } from './log-files.ts';
import type { EngineLogFile } from './log-format.ts';
import { LogLines } from './log-lines.ts';
import { tailPosition } from './log-tail.ts';
import { recordLog } from './record-log.ts';

/** The polling interval for new lines when following a log. */
const pauseMs = 50;
/** The retry delay while the engine is unreachable. Its containers may keep running. */
const retryDelayMs = 1000;

export interface DockerLogContext {
  readonly docker: Docker;
  /** The prefix through which this process reaches the engine's paths. Empty if both see the same files. */
  readonly filePrefix: string;
  /** The engine's data root. */
  rootDirectory(): Promise<string>;
  readonly world: World;
}

/**
 * Reads a container's log from Docker's files. Docker's logs API counts each fragment of a long line as a line, and
 * loses files that are rotated while it waits for a slow reader.
 */
export async function* dockerLogs(
  context: DockerLogContext,
  containerId: string,
  { follow, timestamps, tailLines, sinceMs, untilMs }: LogRequest,
  signal: AbortSignal,
): AsyncGenerator<LogChunk> {
  const { docker, world } = context;
  const stop = new AbortController();
  const either = AbortSignal.any([signal, stop.signal]);
  try {
    const container = docker.getContainer(containerId);
    const { path, format } = await dockerLogFile(context, containerId);
    await using files = await LogFiles.open(path, { follow, world });
    if (tailLines !== undefined) await files.goTo(await tailPosition(files, format, tailLines, untilMs));
    const lines = new LogLines({ format, timestamps, sinceMs, untilMs });
    let ended = !follow;
    if (follow) {
      void untilExited(container, world, either).then(() => {
        ended = true;
      });
    }
    while (!signal.aborted) {
      // Check before reading: once the container has exited, all of its output is in the files.
      const isLast = ended;
      if (isLast && follow) await files.scan();
      const bytes = await files.read();
      if (bytes !== undefined) yield* lines.take(bytes);
      else if (isLast) break;
      else await world.timers.sleep(pauseMs, signal);
    }
    yield* lines.rest();
  } catch (thrown) {
    if (!signal.aborted) throw engineErrorOf(thrown, 'reading the log of a container');
  } finally {
    stop.abort();
  }
}

/** Docker reports `LogPath` only for the `json-file` driver, which earlier versions of the agent used. Rejects if a container that has run has no file. */
export async function dockerLogFile(
  { docker, filePrefix, rootDirectory }: DockerLogContext,
  containerId: string,
): Promise<EngineLogFile> {
  const inspected = await docker.getContainer(containerId).inspect();
  const isLocal = inspected.HostConfig.LogConfig?.Type === 'local';
  const onHost = isLocal
    ? `${await rootDirectory()}/containers/${inspected.Id}/local-logs/container.log`
    : inspected.LogPath;
  const path = filePrefix + onHost;
  // During a rotation, only the second file exists.
  if (hasRun(inspected) && (await isMissing(path)) && (await isMissing(`${path}.1`)))
    throw new EngineError('failed', `the log file ${onHost} of the container engine does not exist`);
  return { path, format: isLocal ? recordLog : jsonLog };
}

function isMissing(path: string): Promise<boolean> {
  return access(path).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
  );
}

/** Resolves when the container no longer runs; by then Docker has written all of its output. */
async function untilExited(container: Docker.Container, world: World, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      await container.wait({ abortSignal: signal });
      return;
    } catch (error) {
      if (isNotFound(engineErrorOf(error, 'waiting for a container'))) return;
      await world.timers.sleep(retryDelayMs, signal).catch(() => undefined);
    }
  }
}
