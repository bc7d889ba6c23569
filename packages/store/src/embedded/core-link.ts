import { getCompileCacheDir } from 'node:module';
import { dirname } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import type { Worker } from 'node:worker_threads';
import { workerOnDemand } from '@berth/world';
import type { CoreOptions, FromCore, ToCore } from '../link/core-messages.ts';

const startThread = workerOnDemand(new URL('../consensus-worker.ts', import.meta.url));

/**
 * The heap and buffers before the first full garbage collection, as a multiple of the log's cache. The consensus thread has few objects and many
 * short-lived buffers; by default V8 would mark those objects several times a second under load.
 */
const firstCollectionFactor = 3;
/**
 * MiB for the young generation, of which a third is in use at a time. Dead buffers count as external memory until they
 * are collected, and 64 MiB of it triggers a full collection, so young collections must come sooner.
 */
const youngGenerationMb = 6;

/** The main thread's handle to the consensus thread. */
export type CoreLink = Pick<WorkerLink, 'post' | 'stop' | 'waitForFailedStart'>;

export type OpenCoreLink = (
  options: CoreOptions,
  receive: (message: FromCore) => void,
  failed: (reason: string) => void,
) => CoreLink;

export const openWorkerLink: OpenCoreLink = (options, receive, failed) => new WorkerLink(options, receive, failed);

class WorkerLink {
  readonly #worker: Worker;
  readonly #ended = Promise.withResolvers<void>();
  #stopping = false;

  constructor(options: CoreOptions, receive: (message: FromCore) => void, failed: (reason: string) => void) {
    // Only threads that start afterwards read this flag; running threads are unaffected.
    setFlagsFromString(
      `--initial-old-space-size=${Math.ceil((firstCollectionFactor * options.maxCachedBytes) / 2 ** 20)}`,
    );
    this.#worker = startThread({
      name: 'consensus',
      workerData: options,
      env: withCompileCache(),
      // The heap of the core is kept small on purpose: the state lives in the main thread.
      resourceLimits: { maxOldGenerationSizeMb: 512, maxYoungGenerationSizeMb: youngGenerationMb },
    });
    this.#worker.once('online', () => setFlagsFromString('--initial-old-space-size=0'));
    this.#worker.on('message', receive);
    this.#worker.on('error', (error: Error) => failed(`the consensus thread failed: ${error.stack ?? error.message}`));
    this.#worker.on('exit', (code) => {
      this.#ended.resolve();
      if (!this.#stopping) failed(`the consensus thread exited with code ${code}`);
    });
  }

  post(message: ToCore, transfer: readonly ArrayBuffer[] = []): void {
    this.#worker.postMessage(message, [...transfer]);
  }

  /**
   * Resolves when the thread has shut down cleanly. It exits by itself once its sockets are closed; terminating it
   * earlier could crash the whole process.
   */
  async stop(): Promise<void> {
    if (!this.#stopping) {
      this.#stopping = true;
      this.post({ kind: 'stop' });
    }
    await this.#ended.promise;
  }

  /** Waits for a thread that failed to start, which exits by itself. */
  async waitForFailedStart(): Promise<void> {
    this.#stopping = true;
    await this.#ended.promise;
  }
}

/** Passes the compile cache to the thread, which finds it only through its environment. */
function withCompileCache(): NodeJS.ProcessEnv {
  const cache = getCompileCacheDir();
  return cache === undefined ? process.env : { NODE_COMPILE_CACHE: dirname(cache), ...process.env };
}
