import { tooManyRequests } from '@berth/api';

/** Each request runs restic. Further ones wait. */
const requestsPerNamespaceMax = 2;
const requestsMax = 8;
/** Further requests of a namespace get 429. */
export const waitingPerNamespaceMax = 16;

interface Request {
  readonly namespace: string;
  start(): void;
}

/** Limits the concurrent requests for backups. A page reads all of its targets at once, so the others wait in order. */
export class RequestSlots {
  readonly #active = new Set<Request>();
  readonly #waiting = new Set<Request>();

  /** Rejects without running `work` if the signal is aborted while it waits. */
  async run<T>(namespace: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    if (countOf(this.#waiting, namespace) >= waitingPerNamespaceMax)
      throw tooManyRequests('too many requests for backups are in progress: try again later', 5);
    const turn = Promise.withResolvers<void>();
    const request = { namespace, start: turn.resolve };
    const leave = (): void => turn.reject(signal.reason);
    signal.addEventListener('abort', leave);
    this.#waiting.add(request);
    this.#admit();
    try {
      await turn.promise;
      return await work();
    } finally {
      signal.removeEventListener('abort', leave);
      this.#waiting.delete(request);
      this.#active.delete(request);
      this.#admit();
    }
  }

  #admit(): void {
    for (const request of this.#waiting) {
      if (this.#active.size >= requestsMax) return;
      if (countOf(this.#active, request.namespace) >= requestsPerNamespaceMax) continue;
      this.#waiting.delete(request);
      this.#active.add(request);
      request.start();
    }
  }
}

function countOf(requests: ReadonlySet<Request>, namespace: string): number {
  return [...requests].filter((each) => each.namespace === namespace).length;
}
