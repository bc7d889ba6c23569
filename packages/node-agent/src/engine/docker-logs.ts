import type { World } from '@berth/world';
import type Docker from 'dockerode';
import { engineErrorOf } from './docker-error.ts';
import type { LogChunk, LogRequest } from './engine.ts';
import { isNotFound } from './engine-error.ts';
import { jsonLog } from './json-log.ts';
import { LogFiles } from './log-files.ts';
import type { EngineLogFile } from './log-format.ts';
import { LogLines } from './log-lines.ts';
import { placeOfTail } from './log-tail.ts';
import { recordLog } from './record-log.ts';

/** How long a follower waits before it looks for new lines. */
const pauseMs = 50;
/** The engine is away: its containers may go on without it. */
const askAgainMs = 1000;

export interface DockerLogPlace {
  readonly docker: Docker;
  /** What stands before a path of the engine's for this process; empty when both see the same files. */
  readonly filePrefix: string;
  /** Where the engine keeps everything. */
  rootDirectory(): Promise<string>;
  readonly world: World;
}

/**
 * Reads a container's log from the files in which Docker keeps it. Docker's own answer counts the pieces of long lines as lines, and while it
 * waits for a slow reader, files are rotated away unread.
 */
export async function* dockerLogs(
  place: DockerLogPlace,
  containerId: string,
  { follow, timestamps, tailLines, sinceMs }: LogRequest,
  signal: AbortSignal,
): AsyncGenerator<LogChunk> {
  const { docker, world } = place;
  const stop = new AbortController();
  const either = AbortSignal.any([signal, stop.signal]);
  try {
    const container = docker.getContainer(containerId);
    const { path, format } = await dockerLogFile(place, containerId);
    await using files = await LogFiles.open(path, { follow, world });
    if (tailLines !== undefined) await files.goTo(await placeOfTail(files, format, tailLines));
    const lines = new LogLines({ format, timestamps, sinceMs });
    let ended = !follow;
    if (follow) {
      void untilEnded(container, world, either).then(() => {
        ended = true;
      });
    }
    while (!signal.aborted) {
      // Asked before reading: whatever the program wrote is there by then.
      const isLast = ended;
      if (isLast && follow) await files.look();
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

/** Docker tells where the log is only of the driver that earlier versions of the agent chose. */
export async function dockerLogFile(
  { docker, filePrefix, rootDirectory }: DockerLogPlace,
  containerId: string,
): Promise<EngineLogFile> {
  const { HostConfig, Id, LogPath } = await docker.getContainer(containerId).inspect();
  if (HostConfig.LogConfig?.Type !== 'local') return { path: filePrefix + LogPath, format: jsonLog };
  return { path: `${filePrefix}${await rootDirectory()}/containers/${Id}/local-logs/container.log`, format: recordLog };
}

/** Resolves when the container no longer runs; by then Docker has written all of its output. */
async function untilEnded(container: Docker.Container, world: World, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      await container.wait({ abortSignal: signal });
      return;
    } catch (error) {
      if (isNotFound(engineErrorOf(error, 'waiting for a container'))) return;
      await world.timers.sleep(askAgainMs, signal).catch(() => undefined);
    }
  }
}
