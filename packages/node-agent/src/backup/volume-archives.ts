import { addAbortListener } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { ArchiveTask } from '@berth/restic';
import { KeyedMutex, messageOf, type Timers } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import { hostOutput } from '../host/host-output.ts';
import type { VolumeCaptures } from '../volume/capture/volume-captures.ts';

interface ArchivePorts {
  readonly captures: Pick<VolumeCaptures, 'take'>;
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly timers: Timers;
}

/** The bytes fail when the signal is aborted. */
type Archive = (signal: AbortSignal) => AsyncIterable<Uint8Array>;

/** A task fails without its upload after this time, and an upload without its task. */
const arrivalMsMax = 30_000;
const pollMs = 50;
/** A transfer fails if no byte has moved for this long, because its client may have lost its network. */
const silenceMsMax = 300_000;

/** The tar archives of imports and exports, which servers relay. */
export class VolumeArchives {
  readonly #ports: ArchivePorts;
  /** The tasks that wait for an upload, by directory. */
  readonly #waiting = new Map<string, (archive: Archive) => Promise<void>>();
  /** Each export keeps a capture, so those of one volume run in turn. */
  readonly #exports = new KeyedMutex();

  constructor(ports: ArchivePorts) {
    this.#ports = ports;
  }

  /** Waits for the upload for a directory. Its client gets the result of `use` too. */
  async receive(directory: string, signal: AbortSignal, use: (archive: Archive) => Promise<void>): Promise<void> {
    const { promise, reject, resolve } = Promise.withResolvers<void>();
    using _abort = addAbortListener(signal, () => reject(signal.reason));
    using _timer = this.#ports.timers.after(arrivalMsMax, () =>
      reject(new Error('no archive has arrived: run "berth volume import" again')),
    );
    this.#waiting.set(directory, (archive) => {
      this.#waiting.delete(directory);
      resolve(use(archive));
      return promise;
    });
    await promise.finally(() => this.#waiting.delete(directory));
  }

  /** Serves a server's `archiveRequest`. Never rejects. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const left = new AbortController();
    response.once('close', () => left.abort(new Error('the transfer of the archive was interrupted')));
    try {
      const task = JSON.parse(new URL(request.url ?? '', 'http://node').searchParams.get('task') ?? '') as ArchiveTask;
      if (task.kind === 'upload') await this.#upload(task.directory, request, left);
      else await this.#exports.run(task.directory, () => this.#download(task, response, left));
      response.end();
    } catch (error) {
      request.unpipe().resume();
      // With `close`, the connection would end under an upload before the server has read the reason.
      if (response.headersSent) response.destroy();
      else response.writeHead(409, { connection: 'keep-alive' }).end(messageOf(error));
    }
  }

  async #upload(directory: string, request: IncomingMessage, left: AbortController): Promise<void> {
    for (let waitedMs = 0; waitedMs < arrivalMsMax; waitedMs += pollMs) {
      const use = this.#waiting.get(directory);
      // This also runs for a client that has left, so that its task fails at once.
      if (use !== undefined)
        return await use((granted) => {
          const body = request.pipe(new PassThrough()).on('error', () => undefined);
          const signal = AbortSignal.any([granted, left.signal]);
          addAbortListener(signal, () => body.destroy(signal.reason));
          return this.#watched(body, left);
        });
      await this.#ports.timers.sleep(pollMs);
    }
    throw new Error('no restore waits for the archive');
  }

  async #download(
    { directory, isNested, pauseSeconds }: Extract<ArchiveTask, { kind: 'download' }>,
    response: ServerResponse,
    left: AbortController,
  ): Promise<void> {
    const { captures, commands } = this.#ports;
    const { signal } = left;
    const pauseSetting = 'berth.dev/backup-pause-seconds on the pod';
    await using capture = await captures.take({ directories: [directory], pauseSeconds, pauseSetting, signal });
    const { consistency } = capture;
    if (!consistency.isConsistent) throw new Error(`there is no consistent copy, because ${consistency.reason}`);
    const names = isNested ? ['--transform=s,^.,volume,S'] : [];
    const tar = ['tar', '--numeric-owner', ...names, '-C', capture.pathOf(directory), '-cf', '-', '.'];
    await pipeline(this.#watched(hostOutput(commands, tar, signal), left), response, { signal });
  }

  async *#watched(bytes: AsyncIterable<Uint8Array>, left: AbortController): AsyncGenerator<Uint8Array> {
    let hasMoved = true;
    using _timer = this.#ports.timers.every(silenceMsMax, () => {
      if (!hasMoved) left.abort(new Error(`the transfer has made no progress for ${silenceMsMax / 1_000} s`));
      hasMoved = false;
    });
    for await (const chunk of bytes) {
      hasMoved = true;
      yield chunk;
    }
  }
}
