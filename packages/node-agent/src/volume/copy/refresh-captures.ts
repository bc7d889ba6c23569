import type { agentV1 } from '@berth/wire';
import { type Random, realWorld, type Timers } from '@berth/world';
import type { Capture, VolumeCaptures } from '../capture/volume-captures.ts';
import type { CopyResult } from './copy-records.ts';

/** A capture that nobody reads for this long is removed. If a volume was still missing, its refresh is not consistent. */
const idleMaxMs = 120_000;

/** What a sender tells the receiver. */
export interface CaptureDescription extends CopyResult {
  /** No local copy could be made, so the files can change during the transfer. */
  readonly isLive: boolean;
}

export function describeCapture({ consistency, method }: Capture): CaptureDescription {
  const isLive = method === 'Live';
  return consistency.isConsistent
    ? { isLive, isConsistent: !isLive }
    : { isLive, isConsistent: false, inconsistency: consistency.reason };
}

export interface RefreshCapturesOptions {
  readonly captures: Pick<VolumeCaptures, 'take'>;
  readonly timers: Timers;
  readonly random?: Random;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
}

export interface CaptureReader extends Disposable {
  /** Differs if the capture was lost and taken again, from which the servers see that the copies do not match. */
  readonly captureId: string;
  readonly capture: Promise<Capture>;
}

interface HeldCapture extends Omit<CaptureReader, keyof Disposable> {
  /** The directories for which another request is expected. */
  readonly unread: Set<string>;
  /** Stops the capture if it is still being taken. */
  readonly stop: AbortController;
  readers: number;
  expiry?: Disposable;
}

/** Keeps one capture for each refresh of standby copies, until all its volumes have been sent. */
export class RefreshCaptures {
  readonly #options: RefreshCapturesOptions;
  readonly #held = new Map<string, HeldCapture & { readonly directories: readonly string[] }>();
  /** A new capture waits for removals, because it may need their space. */
  #removals: Promise<unknown> = Promise.resolve();

  constructor(options: RefreshCapturesOptions) {
    this.#options = options;
    options.signal.addEventListener('abort', () => {
      for (const [id, held] of this.#held) this.#abandon(id, held);
    });
  }

  /** The capture is never removed while it has a reader, who would take the missing files for deleted ones. */
  read(request: agentV1.VolumeCapture, directory: string): CaptureReader {
    const held = this.#held.get(request.refreshId) ?? this.#take(request);
    held.expiry?.[Symbol.dispose]();
    held.readers += 1;
    if (request.isLast) held.unread.delete(directory);
    const leave = (): void => {
      held.readers -= 1;
      if (held.readers > 0) return;
      const abandon = () => this.#abandon(request.refreshId, held);
      if (held.unread.size === 0) abandon();
      else held.expiry = this.#options.timers.after(idleMaxMs, abandon);
    };
    return { captureId: held.captureId, capture: held.capture, [Symbol.dispose]: leave };
  }

  #take({ directories, pauseSeconds, refreshId }: agentV1.VolumeCapture): HeldCapture {
    const { captures, random = realWorld.random, signal } = this.#options;
    signal.throwIfAborted();
    for (const [id, earlier] of this.#held)
      if (earlier.directories.some((name) => directories.includes(name))) this.#abandon(id, earlier);
    const stop = new AbortController();
    const capture = this.#removals.then(() => captures.take({ directories, pauseSeconds, signal: stop.signal }));
    const held = { captureId: random.uuid(), capture, directories, unread: new Set(directories), stop, readers: 0 };
    this.#held.set(refreshId, held);
    return held;
  }

  #abandon(refreshId: string, held: HeldCapture): void {
    held.expiry?.[Symbol.dispose]();
    held.unread.clear();
    held.stop.abort(new Error('the refresh was replaced, or the agent is stopping'));
    if (held.readers > 0) return;
    this.#held.delete(refreshId);
    // The readers have reported a capture that failed.
    this.#removals = this.#removals
      .then(async () => (await held.capture)[Symbol.asyncDispose]())
      .catch(() => undefined);
  }
}
